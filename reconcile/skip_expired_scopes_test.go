package reconcile

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// clocked is a world whose nodes report the time. A scope that has no stock in the world has lost its keys.
type clocked struct {
	*world
	nowMS       int64
	retentionMS int64 // in meta
	down        bool
}

func (c *clocked) Stocks(ctx context.Context, scopes []reservation.Scope) []stockcount.StockReply {
	replies := make([]stockcount.StockReply, len(scopes))
	for i, s := range scopes {
		switch {
		case c.down:
			replies[i].Err = errors.New("connection refused")
			continue
		case c.stock[s] == nil:
			replies[i].Stock = stockcount.Stock{Initial: stockcount.Missing, Available: stockcount.Missing, Reserved: stockcount.Missing, ReleasedTotal: stockcount.Missing}
		default:
			replies[i] = c.world.Stocks(ctx, []reservation.Scope{s})[0]
			replies[i].RetentionMS, replies[i].State = c.retentionMS, "ACTIVE"
		}
		replies[i].NowMS = c.nowMS
	}
	return replies
}

func (c *clocked) MissingFields(_ context.Context, scopes []reservation.Scope) []stockcount.FieldsReply {
	replies := make([]stockcount.FieldsReply, len(scopes))
	for i, s := range scopes {
		if c.stock[s] == nil {
			replies[i].Missing = []string{"meta", "stock"}
		}
	}
	return replies
}

func (c *clocked) run(t *testing.T, o Options) (*Report, error) {
	t.Helper()
	return (&Reconciler{Registry: c, Stocks: c, Orders: c}).Run(t.Context(), o)
}

// By PostgreSQL's clock every scope is past its retention. That clock alone must not decide.
func TestScopesThatPostgresCallsOver(t *testing.T) {
	t.Parallel()
	const ends = int64(1_000_000_000)
	day := (24 * time.Hour).Milliseconds()
	for name, c := range map[string]struct {
		nowMS   int64
		gone    bool // Redis has nothing of it
		down    bool
		verdict Verdict
		scopes  int
		found   string
		says    string // part of the reason why the run is incomplete
		notMade bool
	}{
		"the node agrees":                   {nowMS: ends + day, gone: true, verdict: VerdictConsistent, notMade: true},
		"the node agrees within the margin": {nowMS: ends - 1000, verdict: VerdictConsistent, notMade: true},
		"the node does not, and sells":      {nowMS: ends - day, verdict: VerdictDrift, scopes: 1, found: CheckCountDrift},
		"the node does not, and lost it":    {nowMS: ends - day, gone: true, verdict: VerdictIncomplete, scopes: 1, found: CheckConfigMissing, says: "missing"},
		"the node is away":                  {down: true, verdict: VerdictIncomplete, says: "1 scopes are past their retention by PostgreSQL's clock"},
	} {
		t.Run(name, func(t *testing.T) {
			w := &clocked{world: newWorld(1, 1, 100), nowMS: c.nowMS, retentionMS: ends, down: c.down}
			b := &w.sku.Versions[0].Buckets[0]
			b.Expired, b.RetentionMS = true, ends
			leak(w.world, 0, 3)
			if c.gone {
				delete(w.stock, w.scope(0))
			}
			r, err := w.run(t, Options{})
			if err != nil {
				t.Fatal(err)
			}
			if r.Verdict != c.verdict || len(r.Scopes) != c.scopes {
				t.Errorf("%s over %d scopes, want %s over %d: %+v", r.Verdict, len(r.Scopes), c.verdict, c.scopes, r.Incomplete)
			}
			if c.found != "" && r.Summary[c.found] != 1 {
				t.Errorf("summary %v, want %s", r.Summary, c.found)
			}
			if c.says != "" && (len(r.Incomplete) != 1 || !strings.Contains(r.Incomplete[0].Reason, c.says)) {
				t.Errorf("incomplete %+v, want %q", r.Incomplete, c.says)
			}
			if why := r.NotMade[CheckCountDrift]; (why != "") != c.notMade {
				t.Errorf("count_drift was not made: %q, want a reason: %t", why, c.notMade)
			}
			if r.Disproves(CheckUnregisteredScope, w.scope(0)) != (c.verdict == VerdictDrift) {
				t.Errorf("it disproves an unregistered scope: %t", r.Disproves(CheckUnregisteredScope, w.scope(0)))
			}
			if r.Disproves(CheckCountDrift, w.scope(0)) != (c.verdict == VerdictDrift) {
				t.Errorf("it disproves a count drift: %t", r.Disproves(CheckCountDrift, w.scope(0)))
			}
			_, err = w.run(t, Options{Filter: reservation.Selection{ActivityID: "act"}})
			if errors.Is(err, ErrNoScope) != c.notMade {
				t.Errorf("of that activity alone: %v", err)
			}
		})
	}
}

// A version past its retention has no keys by design; its orders stay.
func TestVersionPastItsRetention(t *testing.T) {
	t.Parallel()
	w := &clocked{world: newWorld(1, 1, 100), nowMS: 2_000_000, retentionMS: 9_000_000}
	w.sku.Versions[0].Buckets[0].State = "ACTIVE"
	w.sku.Versions = append(w.sku.Versions, stockcount.Version{
		Number: 2, Allocated: 50, Count: 1, Buckets: []reservation.Bucket{{ID: 0, Initial: 50, Confirmed: true, Expired: true, RetentionMS: 1_000_000}},
	})
	w.all["old"] = &booking{ordered: true, order: stockcount.Order{
		ReservationID: "old", ActivityID: "act", SKUID: "sku", Version: 2, UserID: "u", Status: stockcount.OrderActive,
	}}
	r, err := w.run(t, Options{})
	if err != nil {
		t.Fatal(err)
	}
	want(t, r, "consistent")
	if len(r.Scopes) != 1 || len(r.NotMade) > 3 { // those that need the shop's counter
		t.Errorf("%d scopes, want 1; not made: %v", len(r.Scopes), cmp.Diff(map[string]string{}, r.NotMade))
	}
}
