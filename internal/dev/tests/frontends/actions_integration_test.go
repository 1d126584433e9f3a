//go:build integration

package frontends

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/seckill/reconciler/reservation"
)

// effect is what an action leaves behind. See [shop.effectOn] for the notation.
type effect struct {
	succeeded              bool
	redis, registry, audit string
}

// Each row runs on a sale of two buckets. Bucket 0 sells, or is paused before a resume. Bucket 1 has the row's state.
// A creation loads the sale's list again with a second SKU. A transfer goes from bucket 0 to bucket 1.
var table = []struct {
	action, state string
	want          effect
}{
	{"pause", "active", effect{true, "PAUSED PAUSED", "PAUSED PAUSED", "0:PAUSED 1:PAUSED"}},
	{"pause", "paused", effect{true, "PAUSED PAUSED", "PAUSED PAUSED", "0:PAUSED 1:PAUSED"}},
	{"pause", "closed", effect{true, "PAUSED CLOSED", "PAUSED CLOSED", "0:PAUSED"}},
	{"pause", "lost", effect{true, "PAUSED -", "PAUSED PAUSED", "0:PAUSED 1:PAUSED"}},
	{"pause", "abandoned", effect{true, "PAUSED -", "PAUSED CLOSED", "0:PAUSED"}},
	{"pause", "unreachable", effect{false, "PAUSED ACTIVE", "PAUSED ACTIVE", "0:PAUSED"}},
	{"pause", "unopened", effect{true, "PAUSED PREPARED", "PAUSED PREPARED", "0:PAUSED"}},
	{"pause", "reopened", effect{false, "PAUSED ACTIVE", "PAUSED CLOSED", "0:PAUSED"}},
	{"pause", "damaged", effect{false, "PAUSED -", "PAUSED ACTIVE", "0:PAUSED"}},

	{"resume", "active", effect{true, "ACTIVE ACTIVE", "ACTIVE ACTIVE", "0:ACTIVE 1:ACTIVE"}},
	{"resume", "paused", effect{true, "ACTIVE ACTIVE", "ACTIVE ACTIVE", "0:ACTIVE 1:ACTIVE"}},
	{"resume", "closed", effect{true, "ACTIVE CLOSED", "ACTIVE CLOSED", "0:ACTIVE"}},
	{"resume", "lost", effect{true, "ACTIVE -", "ACTIVE ACTIVE", "0:ACTIVE"}},
	{"resume", "paused and lost", effect{true, "ACTIVE -", "ACTIVE PAUSED", "0:ACTIVE"}},
	{"resume", "abandoned", effect{true, "ACTIVE -", "ACTIVE CLOSED", "0:ACTIVE"}},
	{"resume", "unreachable", effect{false, "PAUSED ACTIVE", "PAUSED ACTIVE", ""}},

	{"close", "active", effect{true, "CLOSED CLOSED", "CLOSED CLOSED", "0:CLOSED 1:CLOSED"}},
	{"close", "paused", effect{true, "CLOSED CLOSED", "CLOSED CLOSED", "0:CLOSED 1:CLOSED"}},
	{"close", "closed", effect{true, "CLOSED CLOSED", "CLOSED CLOSED", "0:CLOSED 1:CLOSED"}},
	{"close", "lost", effect{true, "CLOSED -", "CLOSED CLOSED", "0:CLOSED 1:CLOSED"}},
	{"close", "abandoned", effect{true, "CLOSED -", "CLOSED CLOSED", "0:CLOSED 1:CLOSED"}},
	{"close", "unreachable", effect{false, "ACTIVE ACTIVE", "ACTIVE ACTIVE", ""}},

	{"abandon", "lost", effect{true, "ACTIVE -", "ACTIVE CLOSED", "1:CLOSED"}},
	{"abandon", "unreachable beside lost", effect{true, "- ACTIVE", "CLOSED ACTIVE", "0:CLOSED"}},
	{"abandon", "unreachable", effect{false, "ACTIVE ACTIVE", "ACTIVE ACTIVE", ""}},

	{"reschedule", "active", effect{true, "ACTIVE+1h ACTIVE+1h", "ACTIVE+1h ACTIVE+1h", "version_times"}},
	{"reschedule", "paused", effect{true, "ACTIVE+1h PAUSED+1h", "ACTIVE+1h PAUSED+1h", "version_times"}},
	{"reschedule", "closed", effect{true, "ACTIVE+1h CLOSED", "ACTIVE+1h CLOSED+1h", "version_times"}},
	{"reschedule", "lost", effect{false, "ACTIVE -", "ACTIVE ACTIVE", ""}},
	{"reschedule", "abandoned", effect{true, "ACTIVE+1h -", "ACTIVE+1h CLOSED+1h", "version_times"}},
	{"reschedule", "unreachable", effect{false, "ACTIVE ACTIVE", "ACTIVE ACTIVE", ""}},

	{"create", "active", effect{true, "ACTIVE ACTIVE ACTIVE ACTIVE", "ACTIVE ACTIVE ACTIVE ACTIVE", created}},
	{"create", "paused", effect{true, "ACTIVE PAUSED ACTIVE ACTIVE", "ACTIVE PAUSED ACTIVE ACTIVE", created}},
	{"create", "closed", effect{true, "ACTIVE CLOSED ACTIVE ACTIVE", "ACTIVE CLOSED ACTIVE ACTIVE", created}},
	{"create", "lost", effect{false, "ACTIVE -", "ACTIVE ACTIVE", ""}},
	{"create", "abandoned", effect{false, "ACTIVE -", "ACTIVE CLOSED", ""}},
	{"create", "unreachable", effect{false, "ACTIVE ACTIVE", "ACTIVE ACTIVE", ""}},
	{"create", "second SKU unreachable", effect{false, "ACTIVE ACTIVE", "ACTIVE ACTIVE", ""}},

	{"cancel", "active", effect{true, "ACTIVE ACTIVE", "ACTIVE ACTIVE CANCELLED", "0:transfer_cancelled"}},
	{"cancel", "paused", effect{true, "ACTIVE PAUSED", "ACTIVE PAUSED CANCELLED", "0:transfer_cancelled"}},
	{"cancel", "closed", effect{true, "ACTIVE CLOSED", "ACTIVE CLOSED CANCELLED", "0:transfer_cancelled"}},
	{"cancel", "lost", effect{false, "ACTIVE -", "ACTIVE ACTIVE PLANNED", ""}},
	{"cancel", "abandoned", effect{true, "ACTIVE -", "ACTIVE CLOSED CANCELLED", "0:transfer_cancelled"}},
	{"cancel", "unreachable", effect{false, "ACTIVE ACTIVE", "ACTIVE ACTIVE PLANNED", ""}},
}

const created = "0:ACTIVE 1:ACTIVE version_registered"

// A resume or close of a whole activity does not wait for an unreachable bucket, unlike that of one sale.
var wantOfActivity = map[string]effect{
	"resume/unreachable": {false, "ACTIVE ACTIVE", "ACTIVE ACTIVE", "0:ACTIVE"},
	"close/unreachable":  {false, "CLOSED ACTIVE", "CLOSED ACTIVE", "0:CLOSED"},
}

// These commands have the same effect as the API, but their exit status tells a script to run them again.
var incompleteCommands = map[string]string{
	"resume/lost":                     "sale resume" + saleFlags,
	"resume/paused and lost":          "sale resume" + saleFlags,
	"abandon/unreachable beside lost": "sale close --activity $A --lost --yes",
}

func TestEveryFrontEndHasTheSameEffect(t *testing.T) {
	t.Parallel()

	s := openShop(t, "observe")

	for _, row := range table {
		for _, way := range s.frontEnds(row.action) {
			name := row.action + "/" + row.state

			want := row.want
			if other, differs := wantOfActivity[name]; differs && way.wholeActivity {
				want = other
			}
			if incompleteCommands[name] == way.name {
				want.succeeded = false
			}

			sale := s.newSale()
			switch row.action {
			case "resume":
				s.setState(sale.Scope(0), "paused")
			case "cancel":
				s.planTransfer(sale)
			}
			s.setState(sale.Scope(1), row.state)

			err := way.run(sale)
			if got := s.effectOn(sale, err); got != want {
				t.Errorf("%s by %s:\n got %+v\nwant %+v\n%.600v", name, way.name, got, want, err)
			}
			s.retire(sale)
		}
	}

	// The plain shop's orders name no version, so a new version first writes the old one into their claims. That the
	// daemon only observes must not stop an operator halfway.
	for _, way := range s.creations(sku, "2") {
		sale := s.newSale()
		s.sellOneUnit(sale)

		if err := way.run(sale); err != nil {
			t.Errorf("a second version by %s: %.600v", way.name, err)
		}
	}
}

func TestChangingAVersionThatIsNotOnSaleWarns(t *testing.T) {
	t.Parallel()

	s := openShop(t, "observe")
	sale := s.newSale()
	s.must(s.creations(sku, "2")[0].run(sale))

	check := func(answer string, err error) {
		t.Helper()

		if err != nil || !strings.Contains(answer, "current version is 2, not 1") {
			t.Errorf("no warning in %.600s: %v", answer, err)
		}
	}

	for _, action := range []string{"/pause", "/resume", "/close"} {
		check(s.send(s.browser, http.MethodGet, fill(salePath+action, sale), nil, ""))
		check(s.post(activityPath+action, fields{"reason": reason, "version": "1"}, sale))
	}
}

func TestEveryFrontEndWaitsForReplicas(t *testing.T) {
	t.Parallel()

	s := openShop(t, "observe")
	s.replyToWait.Store(new("-NOPERM this user has no permissions to run the 'wait' command\r\n"))

	for _, action := range []string{"pause", "resume", "close", "reschedule", "create"} {
		for _, way := range s.frontEnds(action) {
			sale := s.newSale()
			if action == "resume" {
				s.setState(sale.Scope(0), "paused")
			}

			s.waits.Store(0)
			if err := way.run(sale); err != nil || s.waits.Load() != 1 {
				t.Errorf("%s by %s: %d waits, want 1 whose refusal is no failure: %.600v", action, way.name, s.waits.Load(), err)
			}
			s.retire(sale)
		}
	}
}

func TestAChangeThatAReplicaLacksWarns(t *testing.T) {
	t.Parallel()

	s := openShop(t, "act")
	form := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	page := func(path, body string) func(reservation.VersionID) (string, error) {
		return func(sale reservation.VersionID) (string, error) {
			return s.send(s.browser, http.MethodPost, fill(path, sale), form, body+"&reason=why&form_token="+url.QueryEscape(s.formToken))
		}
	}
	api := func(path string, body fields) func(reservation.VersionID) (string, error) {
		body["reason"] = reason
		return func(sale reservation.VersionID) (string, error) { return s.post(path, body, sale) }
	}

	for name, change := range map[string]func(reservation.VersionID) (string, error){
		"pause page":      page(activityPath+"/pause", ""),
		"pause button":    page(salePath, "action=pause"),
		"withdrawal page": page(salePath+"/supply", "action=withdraw&units=1"),
		"pause API":       api(salePath, fields{"action": "pause"}),
		"close API":       api(salePath+"/close", fields{}),
		"reschedule API":  api(salePath+"/reschedule", fields{"longer_by": "1h"}),
		"withdrawal API":  api(salePath+"/supply", fields{"action": "withdraw", "units": "1"}),
	} {
		for reply, warns := range map[string]bool{":0\r\n": true, ":1\r\n": false} {
			sale := s.newSale()
			s.replyToWait.Store(&reply)

			if answer, err := change(sale); err != nil || strings.Contains(answer, "a Redis failover now may lose it") != warns {
				t.Errorf("%s, with the reply %q: %v, %.600s", name, reply, err, answer)
			}
			s.retire(sale)
		}
	}
}
