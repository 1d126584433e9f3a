// Package lua holds the Redis scripts of docs/reference/contract.md and runs them with typed arguments, replies and errors.
// Each .lua file is complete, so a program in another language can load it as it is.
//
// A [Runner] promises:
//
//   - The calls of a [Batch] are pipelined, and nodes are served in parallel. A stalled node delays no other.
//   - A call is executed at most once. If its reply is lost, or is an error that Redis is not known to give before it
//     runs a script, it fails with [ErrOutcomeUnknown], and the caller asks again with the same ids. Only calls that
//     certainly did not run (NOSCRIPT, MOVED, ASK) are sent again.
//   - A failed call does not affect the others.
//
// Calls of one scope run in the order in which they were added, unless one has to be sent again. That is harmless,
// because every script checks the state that it starts from.
//
// Times are milliseconds since 1970 on the clock of the scope's node. Leave NowMS 0 to use that clock; other
// values are for tests.
package lua

//go:generate go run ./internal/helpers
