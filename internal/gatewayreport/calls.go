package gatewayreport

import (
	"maps"
	"regexp"
	"time"
)

const (
	// minRefusals is how many HTTP refusals a minute are a problem. Apps do not repeat those calls, so each is a buyer.
	minRefusals = 10
	// trickle is the other failures per second that a few stuck buyers or a port scanner can cause.
	trickle = 2
	// convincing is how many served calls end a problem although others still fail. Fewer could be a majority by chance.
	convincing = 10
)

// traffic is the recent calls of an instance, or of the fleet.
type traffic struct {
	latest     Counts // of the processes that are reporting
	lastMinute Counts // also of those that have just ended
}

func (t traffic) with(process Instance) traffic {
	if process.State == Reporting {
		t.latest = t.latest.plus(process.Latest.withoutBadLinks())
	}

	if process.age < time.Minute && len(process.Minutes) > 0 {
		t.lastMinute = t.lastMinute.plus(process.Minutes[0].withoutBadLinks())
	}

	return t
}

// withoutBadLinks drops the refused product pages, as long as most pages are answered.
func (c Counts) withoutBadLinks() Counts {
	if c.RefusedPages.total() <= c.Pages {
		c.Refused = c.Refused.combined(c.RefusedPages, -1).sanitized()
		c.RefusedPages = nil
	}

	return c
}

// callState says whether most buyers' calls fail.
type callState int

const (
	callsWork callState = iota
	callsLull           // too few arrive just now, which neither ends the problem nor opens a task
	callsFail
)

// judgeCalls returns the state of some traffic, and its failures. A known problem lasts however few calls fail.
// Calls that never became a request may be a scanner's, so they count only while the whole fleet answers nobody.
func (f Fleet) judgeCalls(t traffic, known bool) (callState, ByCode) {
	state, failures := traffic{t.latest.withoutUnreadable(), t.lastMinute.withoutUnreadable()}.judge(known)
	if state == callsFail || f.traffic.latest.anyAnswered() {
		return state, failures
	}

	state, failures = t.judge(known)
	if f.traffic.lastMinute.anyAnswered() {
		state = min(state, callsLull)
	}

	return state, failures
}

// judge goes by the last minute in a lull, because only calls that succeed show that the problem is over.
func (t traffic) judge(known bool) (callState, ByCode) {
	latest := t.latest
	minute := t.lastMinute
	refusing := latest.httpRefusals() > 0 && max(latest.httpRefusals(), minute.httpRefusals()) >= minRefusals

	switch {
	case latest.mostlyFailed() && (refusing || latest.beyondTrickle(latestPeriod)):
		return callsFail, latest.failures()
	case latest.showsRecovery():
		return callsWork, nil
	case minute.mostlyFailed() && (known || minute.failsOften(time.Minute)):
		return callsLull, minute.failures()
	case latest.mostlyFailed() && latest.failsOften(latestPeriod): // the first refusals of a quiet sale
		return callsLull, latest.failures()
	default:
		return callsWork, nil
	}
}

// noPurchaseWorks reports whether purchases fail, and none has been served lately.
func (t traffic) noPurchaseWorks() bool {
	all := t.latest.plus(t.lastMinute)
	busy := all.Purchases[codeBusy]

	return all.Purchases.total() == busy && busy+all.Refused.total() > all.RefusedPages.total()
}

// mostlyFailed leaves out product pages, which can outnumber buyers' calls and are answered even while nobody can buy.
func (c Counts) mostlyFailed() bool { return c.Failed() > c.served() }

func (c Counts) showsRecovery() bool {
	return !c.mostlyFailed() && (c.served() >= convincing || (c.served() > 0 && c.Failed() == 0))
}

func (c Counts) anyAnswered() bool { return c.served()+c.Pages > 0 }

func (c Counts) failsOften(period time.Duration) bool {
	return c.beyondTrickle(period) || c.httpRefusals() >= int64(minRefusals*period/time.Minute)
}

func (c Counts) beyondTrickle(period time.Duration) bool {
	return c.Failed() > trickle*int64(period/time.Second)
}

func (c Counts) httpRefusals() int64 {
	return c.Refused.total() - c.Refused[CodeConnectionLimit] - c.Refused[codeHandshake] - c.Refused[codeUnreadable]
}

func (c Counts) withoutUnreadable() Counts {
	c.Refused = maps.Clone(c.Refused)
	delete(c.Refused, codeHandshake)
	delete(c.Refused, codeUnreadable)

	return c
}

// causeOfCode names the entry in the catalogue of causes that has the remedy for a code.
var causeOfCode = map[string]string{
	codeBusy:             "call_busy",
	CodeConnectionLimit:  "call_over_limit",
	codeHandshake:        "call_handshake_fails",
	codeUnreadable:       "call_unreadable",
	"UNAUTHORIZED":       "call_unauthorized",
	codeInvalid:          "call_invalid",
	"REQUEST_TOO_LARGE":  "call_invalid",
	"UNKNOWN_ROUTE":      "call_misdirected",
	"METHOD_NOT_ALLOWED": "call_misdirected",
	"REQUEST_TIMEOUT":    "call_incomplete",
}

var countedCode = regexp.MustCompile(`([A-Z0-9_]+) \d`)

// CallCause names the cause of the code that most callers got. It is empty unless the problem is about failing calls.
func (p Problem) CallCause() string {
	first := countedCode.FindStringSubmatch(p.Detail)
	if first == nil || (p.Cause != CauseCallsFail && p.Cause != CauseInstanceFails) {
		return ""
	}

	return causeOfCode[first[1]]
}
