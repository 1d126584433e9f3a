// Package histories tests the guarantees of docs/learn/promises.md on random mixtures of faults.
// It has only tests.
//
// A history is a text with one step in each line:
//
//	sale buckets=1 units=2
//	reserve r1 user=1 version=1 send=forgotten
//	clock 1h
//	pass fencer by=A stalls=finish
//	failover v1b0 before=reserve:r1
//	resume A
//
// The steps are played on a real Redis and a real PostgreSQL, by the real client library
// and real daemons. RocketMQ is a model. Only one process runs at a time, and the clock of
// Redis moves only when a step says so. So nothing sleeps, and a history can be replayed.
// Races are steps too: a process stalls at a call, and a later step resumes it.
//
// After the last step the faults end, the system comes to rest, and the guarantees are
// counted from the keys and tables alone. A history that breaks one is shrunk to the steps
// that matter and printed. Save it under testdata, and it is a regression test.
//
// To read the code, begin with the list of steps in steps_test.go, then count_test.go.
//
//	go test ./internal/dev/tests/histories -v -tags slow -run 'TestSlowRegressions/NAME'            replays a file, with what each step did
//	go test ./internal/dev/tests/histories -v -tags slow -run RandomHistories -seed 7 -histories 1 -shrink 3m   plays one seed
//
// # Simulations
//
// A history counts only at rest. A simulation is a history of a shop that is never at rest:
//
//	sale units=30 buckets=1 returns=on unpaid=3 consumer=unchanged
//	wait 50s
//	pay n=3
//	consumer for=200s
//
// The options of the first step are the variants in shop_test.go. A buyer comes each second, and one daemon runs its own
// schedule on a simulated clock. An operator follows the advice of the status summary. Every five seconds the test counts keys and
// tables against a ledger of what operators have put on sale, and judges all that the daemon says by that count.
//
// To read the code, begin with the events in simulation_events_slow_test.go, then simulation_count_slow_test.go and simulation_rules_slow_test.go.
// Jobs that are due at the same instant run one by one, in an order that the first step's option "order" seeds.
//
//	go test ./internal/dev/tests/histories -v -tags slow -run 'TestSlowSimulations/NAME'            plays a file, with its diary
//	go test ./internal/dev/tests/histories -v -tags slow -run RandomSimulations -seed 7 -days 1 -shrink 3m   plays one seed
//
// Each buyer has an app whose answers are checked at the end: see buyers_slow_test.go.
//
// A simulation whose first step is "campaign" has two activities and many SKUs. Its steps and rules are in campaign_slow_test.go.
package histories
