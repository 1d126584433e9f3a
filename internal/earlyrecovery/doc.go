// Package earlyrecovery acts on reservations before they expire, while their buyers are still there. It marks an
// order, releases a rejected unit, or resends a message once. It never fences: that is the fencer's work, at the expiry.
//
// [reservation.PlanEarly] decides what is done and when. One actor (actor.go) reads the evidence, asks that function,
// and acts. Two feeds bring it reservations:
//
//   - The [Walk] reads every undecided reservation, so it cannot run often. It also finds out what each buyer waits
//     for, which the alarms need.
//   - The [Hints] follow only what is new, so they run every second. Whatever they miss or hold back is left to the walk.
//
// Neither feed's memory is needed for safety, because each decision rests on a fresh read.
package earlyrecovery
