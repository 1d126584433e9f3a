package gatewayreport

import (
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// callsOf is what an instance gets between two reports.
var callsOf = map[byte]Counts{
	's': {Purchases: ByCode{"SOLD_OUT": 100}},
	'q': {Purchases: ByCode{"QUEUED": 1}},
	'F': {Purchases: ByCode{codeBusy: 50}},
	'f': {Lookups: ByCode{codeBusy: 5}},
	'L': {Refused: ByCode{CodeConnectionLimit: 11}},
	'l': {Refused: ByCode{CodeConnectionLimit: 10}},
	'U': {Refused: ByCode{"UNAUTHORIZED": 50}},
	'u': {Refused: ByCode{"UNAUTHORIZED": 1}},
	'P': {Refused: ByCode{"UNAUTHORIZED": 1}, Pages: 500},
	'b': {Refused: ByCode{codeInvalid: 2}, RefusedPages: ByCode{codeInvalid: 2}, Pages: 500},
	'T': {Refused: ByCode{codeHandshake: 20}},
	't': {Refused: ByCode{codeUnreadable: 20}, Purchases: ByCode{"QUEUED": 1}},
	'V': {Refused: ByCode{codeUnreadable: 20}, Pages: 1},
	'W': {Refused: ByCode{codeUnreadable: 20, "UNAUTHORIZED": 5}},
}

func TestWhenBuyersCannotBuy(t *testing.T) {
	// Each instance has phases of two minutes, whose letters repeat, one for each report. They are those of callsOf,
	// a dot for no calls, x for a dead process, and z for an orderly shutdown. An event ends in the number of its phase.
	for name, c := range map[string]struct{ fleet, want string }{
		"one of three refuses":                 {"s U U s|s s s s|s s s s", "+instance_fails/call_unauthorized:1 -instance_fails:3"},
		"one of three is busy, and is removed": {"s F z|s s s|s s s", "+instance_fails/call_busy:1 -instance_fails:2"},
		"all refuse":                           {"s U s|s U s", "+calls_fail/call_unauthorized:1 -calls_fail:2"},
		"a quiet sale refuses":                 {". u u q", "+calls_fail/call_unauthorized:1 -calls_fail:3"},
		"refusals add up across the fleet":     {". u.|. .u", "+calls_fail/call_unauthorized:1"},
		"refusals among product pages":         {". P", "+calls_fail/call_unauthorized:1"},
		"refusals beside a scanner":            {"s W", "+calls_fail/call_unauthorized:1"},
		"too many connections":                 {". L", "+calls_fail/call_over_limit:1"},
		"no handshake works":                   {"s T s", "+calls_fail/call_handshake_fails:1 -calls_fail:2"},
		"the only one keeps crashing":          {"s xx. xx.. s", "+keeps_restarting:1 -keeps_restarting:3"},
		"it crashes with a growing backoff":    {"s xx. xxxxxxxxxxx. x x x", "+keeps_restarting:1"},
		"the only one dies":                    {"s x .", "+not_reporting:1 -not_reporting:2"},
		"the busy one dies":                    {"s x x x x .|. . . . . .", "+instance_lost:1 -instance_lost:5"},
		"the busy one is shut down":            {"s z x|. . q", "+instance_lost:1 -instance_lost:2"},
		"the busy one keeps crashing":          {"s xx. xx.|. . .", "+instance_lost:1"},
		"the idle one served long ago":         {"q q x|q . .", "+instance_lost:2"},
		"the idle one restarts":                {"s x x x x x|. . x....................... . . .", "+instance_lost:1"},
		"a smoke test excuses no shutdown":     {"s s z x|q . . .", "+instance_lost:2"},

		"bad links to product pages":    {"b b", ""},
		"a few refusals":                {"u. u. u.", ""},
		"a few connections too many":    {"l l", ""},
		"a stuck buyer":                 {"f f|s s", ""},
		"brief failures take turns":     {"FFFFFFssssss FFFFFFssssss|ssssssFFFFFF ssssssFFFFFF", ""},
		"a scanner among buyers":        {"t t", ""},
		"a scanner among rare buyers":   {"tTTTTTTT tTTTTTTT", ""},
		"a scanner on the idle one":     {"T T|q q", ""},
		"a scanner among product pages": {"V V", ""},
		"crashes beside a healthy one":  {"s xxss xxss|s s s", ""},
		"another takes over":            {"s x x x x x|. s . . . .", ""},
		"another takes the last buyer":  {"s x x x x|. .q...................... . . .", ""},
		"the idle one dies":             {"s . .|. x x", ""},
		"a quiet one is replaced":       {"q x x x x|x . . . .|. . . . .", ""},
		"scaling down in a quiet hour":  {"q z x|. . .", ""},
	} {
		for offset := range 4 {
			if got := fleetEvents(strings.Split(c.fleet, "|"), offset); got != c.want {
				t.Errorf("%s, offset %d: %q, want %q", name, offset, got, c.want)
			}
		}
	}
}

// stagedProcess is one run of an instance.
type stagedProcess struct {
	slot    int
	history History
	totals  Counts
}

// stagedFleet plays instances whose clocks are an hour behind.
type stagedFleet struct {
	Reading

	running map[string]*stagedProcess
}

func (f *stagedFleet) play(name string, letter byte) {
	p := f.running[name]
	if letter == 'x' || letter == 'z' {
		if p != nil {
			f.Reports[p.slot].Stopped = letter == 'z'
		}

		delete(f.running, name)

		return
	}

	clock := f.Now.Add(-time.Hour)
	if p == nil {
		p = &stagedProcess{slot: len(f.Reports)}
		f.running[name] = p
		f.Reports = append(f.Reports, Stored{Name: name, StartedAt: clock})
	}

	stored := &f.Reports[p.slot]
	stored.At = f.Now
	p.totals = p.totals.plus(callsOf[letter])
	p.history.Update(&stored.Report, clock, p.totals)
}

// fleetEvents checks after every fourth report, and lists the tasks that open and close.
func fleetEvents(instances []string, offset int) string {
	const perPhase = int(2 * time.Minute / Interval)

	var (
		fleet  = stagedFleet{running: map[string]*stagedProcess{}}
		watch  Watch
		open   map[string]bool
		events []string
	)

	for i := range perPhase * len(strings.Fields(instances[0])) {
		fleet.Now = noon.Add(time.Duration(i) * Interval)
		for n, script := range instances {
			letters := strings.Fields(script)[i/perPhase]
			fleet.play(strconv.Itoa(n), letters[i%len(letters)])
		}

		if i%4 != offset {
			continue
		}

		phase := ":" + strconv.Itoa(i/perPhase)
		lasting := map[string]bool{}
		watch.Saw(fleet.Now, fleet.Reading)

		for _, found := range watch.Check(fleet.Now, fleet.Assess(nil, nil), open) {
			lasting[found.Cause] = found.Lasting
			if found.Lasting && !open[found.Cause] {
				events = append(events, "+"+path.Join(found.Cause, found.CallCause())+phase)
			}
		}

		_, down := watch.Since[CauseNotReporting]
		for _, cause := range slices.Sorted(maps.Keys(open)) {
			lasting[cause] = lasting[cause] || (down && open[cause]) // the daemon then closes no task
			if open[cause] && !lasting[cause] {
				events = append(events, "-"+cause+phase)
			}
		}

		open = lasting
	}

	return strings.Join(events, " ")
}
