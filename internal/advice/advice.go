// Package advice has the error type for problems of package client whose remedy depends on who runs it: a Go program
// sets an option, and an operator of the gateway service changes a setting.
package advice

// Error words one problem for both readers.
type Error struct {
	ForLibrary string
	ForService string
}

func (e *Error) Error() string { return e.ForLibrary }
