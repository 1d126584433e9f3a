//go:build integration

package reconcile_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// names are the findings as "check subject".
func names(r *reconcile.Report) []string {
	var all []string
	for _, f := range r.Findings {
		all = append(all, f.Check+" "+f.Subject)
	}
	slices.Sort(all)
	return all
}

// looking counts the members that a run looks at.
func looking(o *reconcile.Options, most int64, stop context.CancelFunc) (looked *int64) {
	looked = new(int64)
	var first int64
	if o.Resume != nil {
		first = o.Resume.Progress.Looked
	}
	o.Progress = func(done, _ int64) {
		if *looked = done - first; *looked >= most && stop != nil {
			stop()
		}
	}
	return looked
}

// A deep pass is stopped and continued many times.
// It finds the same as an uninterrupted pass, and looks at each member about once in all.
func TestStoppedPassIsContinued(t *testing.T) {
	s := one(t, 2)
	all := s.reserve(900)
	s.order(all[:600]...)
	s.finish(all[:600]...)
	for _, i := range []int{0, 17, 300, 599} {
		s.lose(all[i], false)
	}
	for _, i := range []int{650, 899} {
		s.do("zrem", reservation.DefaultKeyspace.Index(all[i].scope, reservation.ReservationExpiry), all[i].id)
	}
	s.do("hset", reservation.DefaultKeyspace.Request(all[700].scope, "alien"), "alien", "nonsense")
	whole := s.deep()
	total := looking(&whole, 0, nil)
	want := s.run(whole)
	if want.Verdict != reconcile.VerdictDrift || len(want.Findings) < 7 {
		t.Fatalf("%s: %v", want.Verdict, names(want))
	}

	for _, most := range []int64{400, 700, 1400} {
		t.Run(fmt.Sprint("after ", most), func(t *testing.T) {
			s.continued(t, want, *total, most)
		})
	}
}

// continued stops a pass after every `most` members and resumes it.
// That number must exceed the size of an index, because an index is walked in one go.
func (s *sale) continued(t *testing.T, want *reconcile.Report, total, most int64) {
	t.Helper()
	var from *reconcile.Resume
	var sum int64
	started := time.Now()
	for stops := 0; ; stops++ {
		if stops > 10_000 {
			t.Fatal("it gets nowhere")
		}
		ctx, cancel := context.WithCancel(t.Context())
		o := s.deep()
		o.Resume = from
		var kept []byte
		o.Checkpoint = func(_ context.Context, p reconcile.Progress) {
			var err error
			if kept, err = json.Marshal(p); err != nil { // as it is stored
				t.Error(err)
			}
		}
		looked := looking(&o, most, cancel)
		r, err := s.reconciler().Run(ctx, o)
		stopped := ctx.Err() != nil && r != nil && r.Resumable()
		cancel()
		if err != nil {
			t.Fatal(err)
		}
		sum += *looked
		if !stopped {
			if diff := cmp.Diff(names(want), names(r)); diff != "" || r.Verdict != reconcile.VerdictDrift {
				t.Errorf("%s after %d stops (-one pass +continued):\n%s\n%+v", r.Verdict, stops, diff, r.Incomplete)
			}
			if from == nil || !r.StartedAt.Equal(from.StartedAt) || r.Complete() {
				t.Errorf("%d stops; started at %v, complete: %v", stops, r.StartedAt, r.Complete())
			}
			// A page that a stop cut off is read again.
			if pages := int64(stops+1) * 200; sum > total+pages {
				t.Errorf("%d members were looked at with %d stops, one pass looks at %d", sum, stops, total)
			}
			return
		}
		if r.Verdict != reconcile.VerdictIncomplete || slices.ContainsFunc(r.Findings, func(f reconcile.Finding) bool {
			return f.Check == reconcile.CheckLostReservation
		}) {
			t.Errorf("stopped: %s, %v", r.Verdict, names(r))
		}
		from = &reconcile.Resume{RunID: "the-run", StartedAt: started}
		if err := json.Unmarshal(kept, &from.Progress); err != nil {
			t.Fatal(err)
		}
		if stops == 0 {
			other := s.deep()
			other.Resume, other.Checks = from, []string{reconcile.CheckLostReservation}
			if _, err := s.reconciler().Run(t.Context(), other); !errors.Is(err, reconcile.ErrOtherSelection) {
				t.Errorf("with other checks: %v", err)
			}
		}
	}
}

// Groups of SKUs are walked concurrently, so a checkpoint catches each at a different point. A pass that continues
// from any checkpoint finds the same.
func TestEveryCheckpointOfManySKUsCanBeContinued(t *testing.T) {
	const skus, samples = 12, 10
	s := one(t, 2)
	for i := range skus {
		other := s.beside(func(scope *reservation.Scope) { scope.SKUID = fmt.Sprint("sku", i) })
		all := other.reserve(30)
		other.order(all[:25]...)
		other.finish(all[:25]...)
		other.lose(all[i], false)
		other.do("zrem", reservation.DefaultKeyspace.Index(all[29].scope, reservation.ReservationExpiry), all[29].id)
	}
	options := func() reconcile.Options {
		o := s.deep()
		o.Filter.ActivityID, o.Batch, o.Settle = s.scopes[0].ActivityID, 20, 0
		return o
	}
	var checkpoints [][]byte
	o := options()
	o.CheckpointEvery = time.Nanosecond
	o.Checkpoint = func(_ context.Context, p reconcile.Progress) {
		stored, err := json.Marshal(p)
		if err != nil {
			t.Error(err)
		}
		checkpoints = append(checkpoints, stored)
	}
	want := s.run(o)
	if want.Summary[reconcile.CheckLostReservation] != skus || want.Summary[reconcile.CheckUnindexedReservation] != skus || len(checkpoints) == 0 {
		t.Fatalf("%d checkpoints, and the findings %v", len(checkpoints), names(want))
	}
	for i := range samples {
		o, at := options(), i*len(checkpoints)/samples
		o.Resume = &reconcile.Resume{RunID: "the-run", StartedAt: time.Now()}
		if err := json.Unmarshal(checkpoints[at], &o.Resume.Progress); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(names(want), names(s.run(o))); diff != "" {
			t.Errorf("from checkpoint %d of %d (-one pass +continued):\n%s", at, len(checkpoints), diff)
		}
	}
}

// A continued pass must not skip scopes that are new to it, such as a bucket registered meanwhile.
// It walks that SKU's orders again.
func TestContinuedPassLooksAtNewScopes(t *testing.T) {
	s := one(t, 2)
	all := s.reserve(40)
	s.order(all...)
	s.finish(all...)
	at := slices.IndexFunc(all, func(b booking) bool { return b.scope.Bucket == 1 })
	s.lose(all[at], false)
	old := reconcile.Scope{ActivityID: s.scopes[0].ActivityID, SKUID: s.scopes[0].SKUID, Version: s.scopes[0].Version}
	o := s.deep()
	checks := func() (ids []string) {
		for _, c := range reconcile.Checks() {
			if c.ID != reconcile.CheckEnvironment { // the test's servers are not set up for it
				ids = append(ids, c.ID)
			}
		}
		slices.Sort(ids)
		return ids
	}()
	o.Resume = &reconcile.Resume{RunID: "the-run", StartedAt: time.Now(), Progress: s.through(checks, old)}
	if r := s.run(o); r.Summary[reconcile.CheckLostReservation] != 1 {
		t.Errorf("%s: %v %+v", r.Verdict, names(r), r.Incomplete)
	}
}

// through returns the progress of a deep pass that has finished the scopes. They must belong to one SKU.
func (s *sale) through(checks []string, scopes ...reconcile.Scope) reconcile.Progress {
	s.t.Helper()
	p := reconcile.Progress{
		Selection: reconcile.Selection{Checks: checks, Deep: true},
		SKUs:      []reconcile.SKUProgress{{ActivityID: scopes[0].ActivityID, SKUID: scopes[0].SKUID, Scopes: scopes, Done: true}},
	}
	for _, scope := range scopes {
		first := s.stocks.ExpiryPages(s.t.Context(), []stockcount.PageRequest{{Scope: scope.Reservation(), Limit: 1}})[0]
		if first.Err != nil || first.Cursor.Server == "" {
			s.t.Fatalf("%+v", first)
		}
		p.Scopes = append(p.Scopes, reconcile.ScopeProgress{
			Scope: scope, Server: first.Cursor.Server, Shard: reservation.RequestShards,
			Indexes: []reservation.Index{reservation.ReservationExpiry, reservation.SendPending},
		})
	}
	return p
}

// A continued pass repeats a scope that was compared on another server, since the failover may have lost data.
// On the same server, nothing is compared twice.
func TestContinuedPassOnAnotherServer(t *testing.T) {
	s := one(t, 1)
	all := s.reserve(40)
	s.order(all[:30]...)
	s.finish(all[:30]...)
	s.lose(all[0], false)
	s.do("zrem", reservation.DefaultKeyspace.Index(all[35].scope, reservation.ReservationExpiry), all[35].id)
	scope := s.scopes[0]
	o := s.deep()
	o.Checks = []string{reconcile.CheckLostReservation, reconcile.CheckUnindexedReservation}
	for server, want := range map[string]int{"": 0, "the process of before": 2} {
		from := s.through(o.Checks, reconcile.Scope{ActivityID: scope.ActivityID, SKUID: scope.SKUID, Version: scope.Version, Bucket: scope.Bucket})
		if server != "" {
			from.Scopes[0].Server = server
		}
		o.Resume = &reconcile.Resume{RunID: "the-run", StartedAt: time.Now(), Progress: from}
		if r := s.run(o); len(r.Findings) != want || len(r.Incomplete) > 0 {
			t.Errorf("on server %q: %s: %v %+v", server, r.Verdict, names(r), r.Incomplete)
		}
	}
}

// The rate bounds how many members a second are looked at.
func TestSetPassKeepsItsRate(t *testing.T) {
	const rate = 1000
	s := one(t, 1)
	s.reserve(600)
	o := s.deep()
	o.Rate, o.Batch = rate, 50
	looked := looking(&o, 0, nil)
	began := time.Now()
	r := s.run(o)
	took := time.Since(began)
	burst := int64(rate / 10)
	least := time.Duration(*looked-burst) * time.Second / rate
	if r.Verdict != reconcile.VerdictConsistent || *looked < 1200 || took < least {
		t.Errorf("%s: %d members in %v, want at least %v", r.Verdict, *looked, took, least)
	}
	t.Logf("%d members in %v: %.0f a second", *looked, took.Round(time.Millisecond), float64(*looked)/took.Seconds())
}
