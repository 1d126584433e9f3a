package gatewayreport

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

const (
	// Window is how far back the answers are counted, and how long an instance stays listed after its last report.
	Window        = windowMinutes * time.Minute
	windowMinutes = 5

	// latestPeriod is short, so that a burst of failures does not seem to last.
	latestPeriod = 3 * Interval

	maxCodes = 32
	maxCount = 1 << 40
)

// CodeConnectionLimit counts the connections that an instance closed at its limit, in [Counts].Refused.
const CodeConnectionLimit = "CONNECTION_LIMIT"

const (
	codeBusy       = "SYSTEM_BUSY"
	codeInvalid    = "INVALID_REQUEST"
	codeHandshake  = "TLS_HANDSHAKE"
	codeUnreadable = "UNREADABLE_REQUEST"
)

// Counts holds the calls of some period.
type Counts struct {
	Purchases ByCode `json:"purchases,omitempty"`
	Lookups   ByCode `json:"lookups,omitempty"`
	Pages     int64  `json:"product_pages,omitempty"`
	Refused   ByCode `json:"refused,omitempty"` // calls and connections that got no answer for the buyer

	RefusedPages ByCode `json:"refused_product_pages,omitempty"` // a part of Refused
}

// Total counts all calls.
func (c Counts) Total() int64 {
	return c.buyersAnswered() + c.Pages + c.Refused.total()
}

// Failed counts the calls that were refused or got SYSTEM_BUSY.
func (c Counts) Failed() int64 { return c.busy() + c.Refused.total() }

func (c Counts) busy() int64 { return c.Purchases[codeBusy] + c.Lookups[codeBusy] }

func (c Counts) buyersAnswered() int64 { return c.Purchases.total() + c.Lookups.total() }

// served counts the purchases and lookups that got a real answer.
func (c Counts) served() int64 { return c.buyersAnswered() - c.busy() }

func (c Counts) failures() ByCode { return c.Refused.combined(ByCode{codeBusy: c.busy()}, 1) }

func (c Counts) plus(other Counts) Counts { return c.combined(other, 1) }

func (c Counts) minus(other Counts) Counts { return c.combined(other, -1) }

func (c Counts) combined(other Counts, sign int64) Counts {
	return Counts{
		Purchases:    c.Purchases.combined(other.Purchases, sign),
		Lookups:      c.Lookups.combined(other.Lookups, sign),
		Pages:        c.Pages + sign*other.Pages,
		Refused:      c.Refused.combined(other.Refused, sign),
		RefusedPages: c.RefusedPages.combined(other.RefusedPages, sign),
	}
}

func (c Counts) sanitized() Counts {
	clean := Counts{Purchases: c.Purchases.sanitized(), Lookups: c.Lookups.sanitized(), Refused: c.Refused.sanitized(), RefusedPages: c.RefusedPages.sanitized()}
	if plausible(c.Pages) {
		clean.Pages = c.Pages
	}

	return clean
}

func plausible(count int64) bool { return count > 0 && count <= maxCount }

// ByCode counts calls by their code.
type ByCode map[string]int64

// Codes lists the codes, the most frequent first.
func (b ByCode) Codes() []string {
	codes := slices.SortedFunc(maps.Keys(b), func(x, y string) int { return cmp.Or(cmp.Compare(b[y], b[x]), cmp.Compare(x, y)) })

	return codes[:min(len(codes), maxCodes)]
}

// String returns a list such as "SOLD_OUT 90, QUEUED 10", or "0".
func (b ByCode) String() string {
	var parts []string
	for _, code := range b.Codes() {
		parts = append(parts, fmt.Sprint(code, " ", b[code]))
	}

	return cmp.Or(strings.Join(parts, ", "), "0")
}

func (b ByCode) total() (sum int64) {
	for _, n := range b {
		sum += n
	}

	return sum
}

func (b ByCode) combined(other ByCode, sign int64) ByCode {
	sum := ByCode{}
	maps.Copy(sum, b)

	for code, n := range other {
		sum[code] += sign * n
		if sum[code] == 0 {
			delete(sum, code)
		}
	}

	return sum
}

var validCode = regexp.MustCompile(`^[A-Z0-9_]{1,40}$`)

func (b ByCode) sanitized() ByCode {
	clean := ByCode{}
	for _, code := range b.Codes() {
		if validCode.MatchString(code) && plausible(b[code]) {
			clean[code] = b[code]
		}
	}

	return clean
}

// History turns an instance's running totals into the periods of its reports. The zero History is ready to use.
type History struct {
	samples []sample // oldest first
}

type sample struct {
	at     time.Time
	totals Counts
}

// Update brings a report's counts and times up to date, given the totals since the instance started.
func (h *History) Update(r *Report, now time.Time, totals Counts) {
	r.SentAt = now
	if totals.served() > h.totalsAt(now).served() {
		r.ServedAt = now
	}

	r.Latest, r.Minutes = h.add(now, totals)
}

func (h *History) add(now time.Time, totals Counts) (latest Counts, minutes []Counts) {
	for len(h.samples) > 1 && now.Sub(h.samples[1].at) >= Window {
		h.samples = h.samples[1:]
	}
	h.samples = append(h.samples, sample{now, totals})

	for ago := time.Duration(0); ago < Window; ago += time.Minute {
		end := now.Add(-ago)
		minutes = append(minutes, h.totalsAt(end).minus(h.totalsAt(end.Add(-time.Minute))))
	}

	return totals.minus(h.totalsAt(now.Add(-latestPeriod))), minutes
}

// totalsAt allows for samples that were taken a little late.
func (h *History) totalsAt(t time.Time) Counts {
	for _, s := range slices.Backward(h.samples) {
		if s.at.Sub(t) < Interval/2 {
			return s.totals
		}
	}

	return Counts{}
}
