// Package reconcile compares what Redis says of a flash sale's stock with what
// PostgreSQL says of its orders. It changes nothing, unless repairs
// are approved.
//
// # What is compared
//
// Level 1, the invariant: initial = available + reserved in each scope, and the
// initial stocks of all buckets sum up to what was allocated. Level 2, the
// count: reserved equals the reservations and orders that hold a unit. Package
// [counting] explains why this is exact even while the sale goes on.
//
// Level 3, the sets: every order against its reservation, and every reservation
// that the request shards or the indexes name against its claim. The member reader
// reads a reservation's hash, index entries, user key and request result, and
// then its claim and orders. The pure function judge finds the contradictions.
// Only suspects and 2 MiB of hashed names are kept, so memory does not grow with the sale.
//
// # Rounds
//
// A contradiction becomes a finding only if a later round, settle apart, sees it
// again. If every round sees a different one, the scope is incomplete. So is a
// scope that could not be read: it never counts as zero or empty.
//
// In a set pass a contradiction belongs to a member and has a cause, such as the
// pair of statuses. The rounds after the walk read exactly the suspicious
// members again, Redis and PostgreSQL. A reservation in motion has moved on by
// then: its statuses only go forward, so the same contradiction does not come
// back. A run without repairs does not wait if its only suspects are cancelled
// orders that hold a unit. It reports status_behind only a minute after the daemon
// should have updated the reservation.
//
// # Repairs
//
// A repair reads its member again, makes sure that it is the same finding, and
// runs one script that checks its reason again. Releases are finished before
// reservations are restored, so that there are units to take. Afterwards
// everything is read again, and the report shows that state.
//
// A scheduled run divides its time and its repairs equally among the SKUs with
// drift. Only a deep run fills in the order numbers that Redis lacks, with what the
// other repairs leave of its limit.
//
// # Incomplete runs
//
// A run is also incomplete if a replica responds instead of a master, an order's
// version is unknown, or one check suspects over 10,000 differences in a scope.
package reconcile
