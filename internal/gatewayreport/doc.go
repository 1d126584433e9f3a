// Package gatewayreport defines what instances of the gateway service report about themselves, and when that is a problem.
//
//	instance ─▶ Report ─▶ Redis ─▶ Fleet ─▶ status, doctor, console
//	                                 └─▶ Watch ─▶ tasks
//
// Reports are advisory and untrusted: no decision about stock may depend on them. The package does no I/O and reads no clock.
//
// An instance is named by its host and port, and leaves the list five minutes after its last report. Redis keeps at most
// 256 reports, which hold no user id or secret. Their counts are calls, so a buyer who repeats a purchase counts again.
//
// The daemon checks every 20 seconds, so a task can open up to 45 seconds after its cause has lasted long enough. None opens for:
//
//   - a key change through gateway.new_keys, or keys that differ only for other sales. Only the daemon knows which versions
//     are on sale, so the alert SeckillGatewaysDiffer does not compare those;
//   - missing instances while no unit is available, undecided or resellable;
//   - an instance that reports but fails its check of Redis, although its failed calls count.
//
// A fault of Redis restarts the timers of the causes that it could explain. The others start over only after a long outage.
// A certificate that is issued for less than a week always warns.
package gatewayreport
