// Package gatewayreport defines what instances of the gateway service report about themselves, and when that is a problem.
//
//	instance ─▶ Report ─▶ Redis ─▶ Fleet ─▶ status, doctor, console
//	                                 └─▶ Watch ─▶ tasks
//
// Reports are advisory and untrusted: no decision about stock may depend on them. The package does no I/O and reads no clock.
package gatewayreport
