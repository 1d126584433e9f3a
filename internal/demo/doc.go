// Package demo runs a whole flash sale on real services, breaks it in every way
// that package shop knows, lets the daemon repair it, and checks by itself
// what became of it.
//
// The daemon is a process of its own, started from the same binary as anybody
// would start it, and killed once in the middle. One bucket goes back to an
// earlier write, as a failover does that loses the newest ones, and is repaired
// by `reconcile --repair` when the rush is over.
//
// The crowd is uneven: users keep their bucket, and half of the buckets have fewer
// users than units. What is left there at the end the daemon's rebalancing moves
// to the sold-out buckets, whose users ask again, until everything is sold. The
// daemon is killed while it does so, and a failover undoes what one bucket gave.
//
// The check ([Look] and [State.Check]) reads Redis and PostgreSQL directly and
// shares no code with the daemon beyond the names of keys: it would find the
// daemon out.
package demo
