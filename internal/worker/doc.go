// Package worker holds what all workers share: the bounded, fair walk over due members, the code that
// carries out decisions, and the tally of what was decided and done.
package worker
