package texts

import (
	"errors"
	"slices"
	"strings"
)

// Explainer is an error that gives its one cause, its numbers and its way forward in both languages. Its own text
// contains the English.
type Explainer interface {
	Explanation() Text
}

// wrapsOne and wrapsSeveral are the two ways in which package errors lets an error contain others.
type (
	wrapsOne     interface{ Unwrap() error }
	wrapsSeveral interface{ Unwrap() []error }
)

var (
	_ Explainer    = (*refusedError)(nil)
	_ wrapsOne     = (*refusedError)(nil)
	_ wrapsSeveral = errors.Join(errors.ErrUnsupported).(wrapsSeveral) //nolint:errcheck // Its type is private, so this is checked at startup.
)

// Refuse returns an [Explainer] that is also the error kind, unless that is nil.
func Refuse(kind error, why ...Text) error { return &refusedError{kind, Sentences(why...)} }

type refusedError struct {
	kind error
	why  Text
}

func (e *refusedError) Error() string { return e.why.EN }

func (e *refusedError) Unwrap() error { return e.kind }

func (e *refusedError) Explanation() Text { return e.why }

// Explain returns the explanations within an error, the outermost first. rest is what the error says after them, such
// as a server's own message.
func Explain(err error) (all []Text, rest string) {
	all = slices.Compact(explanations(err))

	rest = err.Error()
	for _, text := range all {
		if _, after, found := strings.CutLast(rest, text.EN); found {
			rest = strings.TrimLeft(after, ":; \n")
		}
	}

	return all, rest
}

func explanations(err error) (all []Text) {
	switch err := err.(type) { //nolint:errorlint // it walks the tree itself, to find every one
	case Explainer:
		return []Text{err.Explanation()}
	case wrapsOne:
		return explanations(err.Unwrap())
	case wrapsSeveral:
		for _, part := range err.Unwrap() {
			all = append(all, explanations(part)...)
		}
	}

	return all
}
