//go:build integration

package sales_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// buy makes a reservation and an order for so many new users, in each bucket by turns.
func (b bench) buy(spec sales.Spec, users int) {
	b.t.Helper()

	scopes := spec.Scopes()
	for i := range users {
		user := fmt.Sprintf("%s-%d-%d", spec.SKUID, spec.Version, i)
		p := saletest.NewPurchase(scopes[i%len(scopes)], user, "click-"+user)

		p.Reserve(b.t, b.Redis.Writer(), time.Hour)
		b.consume(p)
	}
}

func TestRollMovesWhatIsLeft(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	second := b.second()
	if err := b.CreateAll(t.Context(), []sales.Spec{b.spec, second}, "test", nil); err != nil {
		t.Fatal(err)
	}
	b.buy(b.spec, 5)
	b.buy(second, 33)
	rolled, err := b.Roll(t.Context(), sales.Roll{ActivityID: b.spec.ActivityID}, "test", "wrong price")
	if err != nil {
		t.Fatal(err)
	}
	want := []sales.RolledSKU{
		{SKUID: b.spec.SKUID, From: 7, To: 8, Sold: 5, Left: 996, Buckets: 4, Open: true},
		{SKUID: second.SKUID, From: 7, To: 8, Sold: 33, Left: 7, Buckets: 1, Open: true}, // too few for two
	}
	if diff := cmp.Diff(want, rolled); diff != "" {
		t.Error(diff)
	}
	// A late order of the old version finds no stock.
	for _, c := range []struct {
		spec               sales.Spec
		version            int64
		wantTotal, wantSol int64
	}{{b.spec, 7, 5, 5}, {b.spec, 8, 996, 0}, {second, 7, 33, 33}, {second, 8, 7, 0}} {
		if total, sold := b.stock(c.spec, c.version); total != c.wantTotal || sold != c.wantSol {
			t.Errorf("shop.stock of %s version %d: total %d, sold %d; want %d, %d", c.spec.SKUID, c.version, total, sold, c.wantTotal, c.wantSol)
		}
	}
	if got := b.current(); got != "8" {
		t.Errorf("current version %q, want 8", got)
	}
	if reply := b.reserve(b.spec, "late"); reply.Code != lua.ReserveActivityNotActive {
		t.Errorf("the old version answers %s, want ACTIVITY_NOT_ACTIVE", reply.Code)
	}
	next := b.spec
	next.Version = 8
	if reply := b.reserve(next, "new"); reply.Code != lua.ReserveAccepted {
		t.Errorf("the new version answers %s, want ACCEPTED", reply.Code)
	}
	b.consume(purchase(next, "new"))
	// Rolling again makes another version.
	var notes []string
	again, err := b.Roll(t.Context(), sales.Roll{
		ActivityID: b.spec.ActivityID, To: 9, Buckets: 2, Note: func(text string) { notes = append(notes, text) },
	}, "test", "")
	if err != nil || again[0].To != 9 || again[0].Left != 995 || again[0].Buckets != 2 || again[1].Buckets != 1 {
		t.Errorf("rolled again: %+v, %v; want version 9 with 995 units in 2 buckets, and 7 in one", again, err)
	}
	if all := strings.Join(notes, "\n"); !strings.Contains(all, "the bucket count is 1, not 2, because each bucket needs 10 units (units left: 7)") {
		t.Errorf("notes: %s", all)
	}
}

// A roll that died can be continued from any point, and moves nothing twice.
func TestRollGoesOn(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.create()
	b.buy(b.spec, 5)
	r := sales.Roll{ActivityID: b.spec.ActivityID, Prepare: true}
	prepared, err := b.Roll(t.Context(), r, "test", "")
	if err != nil {
		t.Fatal(err)
	}
	if got := b.current(); got != "7" {
		t.Errorf("current version %q while the new one is prepared, want 7", got)
	}
	// As if it had died before a bucket was written.
	next := b.spec
	next.Version = 8
	lost := next.Scopes()[2]
	b.redis.Del(t.Context(), reservation.DefaultKeyspace.Meta(lost))
	b.redis.Del(t.Context(), reservation.DefaultKeyspace.Stock(lost))
	b.exec(`UPDATE seckill.scope SET confirmed_at = NULL WHERE activity_id = $1 AND activity_version = 8 AND bucket_id = 2`, b.spec.ActivityID)
	r.Prepare = false
	rolled, err := b.Roll(t.Context(), r, "test", "")
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(prepared, rolled, cmpopts.IgnoreFields(sales.RolledSKU{}, "Open")); diff != "" || prepared[0].Open || !rolled[0].Open {
		t.Errorf("what was prepared and what was rolled differ: %s", diff)
	}
	if total, _ := b.stock(b.spec, 8); total != 996 || b.current() != "8" {
		t.Errorf("new version: total %d, current version %q; want 996 and 8", total, b.current())
	}
}

// The remaining units are known only once every reservation is decided and none is lost.
func TestRollWaitsForAnAdoptersOrders(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.create()
	b.exec(`DELETE FROM seckill.reference_version; DROP VIEW seckill.stock_evidence`)
	if reply := b.reserve(b.spec, "buyer"); reply.Code != lua.ReserveAccepted {
		t.Fatalf("reserve: %s", reply.Code)
	}
	var told string
	r := sales.Roll{
		ActivityID: b.spec.ActivityID, Wait: time.Millisecond,
		Waiting: func(what texts.Text) { told = what.EN },
	}
	if _, err := b.Roll(t.Context(), r, "test", ""); !errors.Is(err, sales.ErrUndecided) || !strings.Contains(told, "2 in the indexes") {
		t.Errorf("with an undecided reservation: %v, told %q; want ErrUndecided and its 2 places", err, told)
	}
	scope := b.spec.Scopes()[0]
	batch := b.Redis.Writer().Batch()
	for _, target := range []reservation.Status{reservation.StatusEnqueued, reservation.StatusOrderCreated} {
		batch.Transition(scope, lua.TransitionArgs{ReservationID: "r-buyer", Target: target, MessageID: reservation.MessageID("r-buyer")})
	}
	if err := batch.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.Wait = time.Minute
	if _, err := b.Roll(t.Context(), r, "test", ""); !errors.Is(err, sales.ErrInconsistent) {
		t.Errorf("without its order: %v, want it refused", err)
	}
	b.succeeds(purchase(b.spec, "buyer").Sell(t.Context(), b.owner))
	rolled, err := b.Roll(t.Context(), r, "test", "")
	if err != nil || len(rolled) != 1 || rolled[0].Left != 1000 || rolled[0].Sold != 1 || rolled[0].Open {
		t.Fatalf("rolled %+v, %v; want 1000 left and 1 sold, and not open: there is no stock view", rolled, err)
	}
	if totals := rolled[0].Totals; totals == nil || *totals != (ledger.Totals{Old: 1, New: 1000}) {
		t.Errorf("the totals are %+v, want 1 and 1000", totals)
	}
	if rolled, err = b.Roll(t.Context(), r, "test", ""); err != nil || !rolled[0].Open || rolled[0].To != 8 {
		t.Errorf("when it is run again: %+v, %v", rolled, err)
	}
	b.wantAllStates(8, reservation.ScopeActive)
}

// Units of orders that the counter has missed would be sold again.
func TestRollBelievesNoCounterAlone(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.create()
	b.buy(b.spec, 5)
	b.exec(`UPDATE shop.stock SET sold = 3 WHERE activity_id = $1`, b.spec.ActivityID)
	if _, err := b.Roll(t.Context(), sales.Roll{ActivityID: b.spec.ActivityID}, "test", ""); !errors.Is(err, sales.ErrInconsistent) {
		t.Errorf("with a counter of 3 and 5 orders: %v", err)
	}
	if found, _ := b.Postgres.Registry.Scopes(t.Context(), pgstore.ScopeFilter{ActivityID: b.spec.ActivityID}); len(found) != 4 {
		t.Errorf("%d scopes are registered, want those of the old version alone", len(found))
	}
	b.wantStates("ACTIVE", "ACTIVE", "ACTIVE", "ACTIVE") // the sale survives
}

// A second roll of the activity is refused while one runs. No roll goes back to an earlier version.
func TestOneRollAtATime(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.create()
	unlock, err := b.Postgres.LockRoll(t.Context(), b.spec.ActivityID)
	if err != nil {
		t.Fatal(err)
	}
	// A roll reads the registry only after it has the lock, so it misses no change by the other roll.
	reading, err := b.owner.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := reading.Exec(t.Context(), `LOCK TABLE seckill.scope`); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if _, err := b.Roll(ctx, sales.Roll{ActivityID: b.spec.ActivityID}, "test", ""); !errors.Is(err, pgstore.ErrRolling) {
		t.Errorf("beside another roll: %v, want ErrRolling", err)
	}
	if err := reading.Rollback(t.Context()); err != nil {
		t.Fatal(err)
	}
	unlock()
	if _, err := b.Roll(t.Context(), sales.Roll{ActivityID: b.spec.ActivityID, To: 9}, "test", ""); err != nil {
		t.Fatal(err)
	}
	if _, err := b.Roll(t.Context(), sales.Roll{ActivityID: b.spec.ActivityID, To: 8}, "test", ""); err == nil || !strings.Contains(err.Error(), "newer than 8") {
		t.Errorf("back to 8 after 9: %v", err)
	}
}

// A roll has lost its lock, and another roll has run since it read the registry.
// It must not give the old version's units to a second successor.
func TestOneSuccessor(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.create()
	if _, err := b.Roll(t.Context(), sales.Roll{ActivityID: b.spec.ActivityID, To: 8}, "first", ""); err != nil {
		t.Fatal(err)
	}
	late := pgstore.RollStep{
		VersionID: b.spec.ID(), To: 9,
		Registration: func(left int64) (reservation.Version, []reservation.Bucket) {
			return reservation.Version{
				ActivityID: b.spec.ActivityID, SKUID: b.spec.SKUID, Version: 9, Total: left, Buckets: 1,
				StartsAt: b.spec.StartsAt, EndsAt: b.spec.EndsAt, RetentionUntil: b.spec.EndsAt.Add(time.Hour),
			}, []reservation.Bucket{{Initial: left}}
		},
	}
	if err := b.Postgres.Registry.BeginRoll(t.Context(), []pgstore.RollStep{late}); !errors.Is(err, pgstore.ErrRolledMeanwhile) {
		t.Errorf("noted: %v, want ErrRolledMeanwhile", err)
	}
	if _, err := b.Postgres.Registry.RegisterSuccessors(t.Context(), []pgstore.RollStep{late}, "late", ""); !errors.Is(err, pgstore.ErrRolledMeanwhile) {
		t.Errorf("registered: %v, want ErrRolledMeanwhile", err)
	}
	found, err := b.Postgres.Registry.Scopes(t.Context(), pgstore.ScopeFilter{ActivityID: b.spec.ActivityID, Version: new(int64(9))})
	if err != nil || len(found) != 0 {
		t.Errorf("version 9: %v, %v", found, err)
	}
}

// A refused roll closes nothing.
func TestRollRefuses(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.create()
	past := sales.Instant{At: time.Now().Add(-time.Hour)}
	for want, r := range map[string]sales.Roll{
		"no registered scope":    {ActivityID: "nobody"},
		"activity: ":             {},
		"is not after the start": {ActivityID: b.spec.ActivityID, Ends: &past},
		"buckets: -1 is not in":  {ActivityID: b.spec.ActivityID, Buckets: -1},
		`no SKU "another"`:       {ActivityID: b.spec.ActivityID, Reopen: []string{"another"}},
		"no SKU has a version":   {ActivityID: b.spec.ActivityID, To: 7},
	} {
		if _, err := b.Roll(t.Context(), r, "test", ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", r, err, want)
		}
	}
	b.exec(`DELETE FROM shop.stock WHERE activity_id = $1`, b.spec.ActivityID)
	if _, err := b.Roll(t.Context(), sales.Roll{ActivityID: b.spec.ActivityID}, "test", ""); !errors.Is(err, pgstore.ErrNoStockRow) {
		t.Errorf("without a row in shop.stock: %v", err)
	}
	b.wantStates("ACTIVE", "ACTIVE", "ACTIVE", "ACTIVE")
	if reply := b.reserve(b.spec, "buyer"); reply.Code != lua.ReserveAccepted {
		t.Errorf("after refused rolls the sale answers %s", reply.Code)
	}
}

// A version made by `sale create` has its own units.
// A roll must not mistake it for a version that it began, and must leave the old one alone.
func TestRollToACreatedVersion(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.create()
	newer := b.spec
	newer.Version = 8
	if err := b.createOnly(newer); err != nil {
		t.Fatal(err)
	}
	for to, want := range map[int64]string{8: "was not created by a roll", 0: "close it first"} {
		if _, err := b.Roll(t.Context(), sales.Roll{ActivityID: b.spec.ActivityID, To: to}, "test", ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("to version %d: %v, want %q", to, err, want)
		}
	}
	b.wantAllStates(7, reservation.ScopeActive)
	b.wantAllStates(8, reservation.ScopeActive)
	if err := b.Change(t.Context(), b.spec.Scopes(), lua.StateClosed, "test", ""); err != nil {
		t.Fatal(err)
	}
	if rolled, err := b.Roll(t.Context(), sales.Roll{ActivityID: b.spec.ActivityID}, "test", ""); err != nil || rolled[0].From != 8 || rolled[0].To != 9 {
		t.Errorf("once the older one is closed: %+v, %v; want from 8 to 9", rolled, err)
	}
}

// A roll for one SKU does not reopen another SKU that an operator stopped or whose sale is over. It opens no sale early.
func TestRollLeavesOutWhatWasStopped(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.spec.StartsAt = b.spec.EndsAt.Add(-time.Minute).Truncate(time.Millisecond)
	second, over := b.second(), b.second()
	over.SKUID += "-over"
	over.StartsAt, over.EndsAt = time.Now().Add(-2*time.Hour), time.Now().Add(-time.Minute)
	if err := b.CreateAll(t.Context(), []sales.Spec{b.spec, second, over}, "test", nil); err != nil {
		t.Fatal(err)
	}
	set := func(target lua.State) {
		t.Helper()
		if err := b.Change(t.Context(), second.Scopes(), target, "test", "wrong price"); err != nil {
			t.Fatal(err)
		}
	}
	var notes []string
	r := sales.Roll{ActivityID: b.spec.ActivityID, Note: func(text string) { notes = append(notes, text) }}
	set(lua.StatePaused)
	if _, err := b.Roll(t.Context(), r, "test", ""); err == nil || !strings.Contains(err.Error(), "is paused") {
		t.Errorf("beside a paused SKU: %v", err)
	}
	set(lua.StateClosed)
	rolled, err := b.Roll(t.Context(), r, "test", "")
	if err != nil || len(rolled) != 1 || rolled[0].SKUID != b.spec.SKUID {
		t.Fatalf("rolled %+v, %v; want the first SKU alone", rolled, err)
	}
	if all := strings.Join(notes, "\n"); !strings.Contains(all, "version 7 is closed") || !strings.Contains(all, "version 7 has ended") {
		t.Errorf("notes: %s", all)
	}
	next, err := b.Postgres.Registry.Scopes(t.Context(), pgstore.ScopeFilter{ActivityID: b.spec.ActivityID, Version: new(int64(8))})
	if err != nil || !next[0].StartsAt.Equal(b.spec.StartsAt) {
		t.Errorf("the new version starts at %s, want as before at %s", next[0].StartsAt, b.spec.StartsAt)
	}
	r.Reopen = []string{second.SKUID}
	r.To = 9
	if rolled, err = b.Roll(t.Context(), r, "test", ""); err != nil || len(rolled) != 2 || rolled[1].From != 7 || rolled[1].To != 9 || rolled[1].Left != 40 {
		t.Errorf("with --reopen: %+v, %v; want the second SKU's 40 units in version 9", rolled, err)
	}
}

// A bucket that Redis has lost stops the roll before anything is closed, until an operator gives it up.
func TestRollWithALostBucket(t *testing.T) {
	t.Parallel()
	const left = 751
	for _, name := range []string{"shop.stock", "an adopter's"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBench(t)
			b.create()
			if name != "shop.stock" {
				b.exec(`DELETE FROM seckill.reference_version; DROP VIEW seckill.stock_evidence`)
			}
			lost := b.spec.Scopes()[1]
			b.redis.Del(t.Context(), reservation.DefaultKeyspace.Meta(lost))
			b.redis.Del(t.Context(), reservation.DefaultKeyspace.Stock(lost))
			r := sales.Roll{ActivityID: b.spec.ActivityID}
			if _, err := b.Roll(t.Context(), r, "test", ""); !errors.As(err, new(*sales.ConfigMissingError)) {
				t.Errorf("with a lost bucket: %v, want ConfigMissingError", err)
			}
			b.wantStatesApart([]lua.State{"ACTIVE", "", "ACTIVE", "ACTIVE"}, "ACTIVE", "ACTIVE", "ACTIVE", "ACTIVE")
			if _, err := b.CloseBuckets(t.Context(), []reservation.Scope{lost}, "test", "the server is gone"); err != nil {
				t.Fatal(err)
			}
			b.leak(b.spec, 1) // the other buckets are still reconciled
			if _, err := b.roll(); !errors.Is(err, sales.ErrInconsistent) {
				t.Errorf("with drift in a remaining bucket: %v", err)
			}
			b.leak(b.spec, -1)
			if rolled, err := b.Roll(t.Context(), r, "test", ""); err != nil || rolled[0].Left != left {
				t.Errorf("once it is given up: %+v, %v; want %d units", rolled, err, left)
			}
		})
	}
}

// An interrupted roll has paused its versions itself. If Redis loses a bucket then, no operator has given it up yet.
// A SKU whose sale ends meanwhile does not hold up the others.
func TestRollGoesOnAfterItsOwnPause(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	second := b.second()
	if err := b.CreateAll(t.Context(), []sales.Spec{b.spec, second}, "test", nil); err != nil {
		t.Fatal(err)
	}
	b.exec(`DELETE FROM seckill.reference_version; DROP VIEW seckill.stock_evidence`)
	lost := b.spec.Scopes()[1]
	if reply := b.reserve(b.spec, "buyer"); reply.Code != lua.ReserveAccepted {
		t.Fatalf("reserve: %s", reply.Code)
	}
	r := sales.Roll{
		ActivityID: b.spec.ActivityID, Wait: time.Millisecond,
	}
	if _, err := b.Roll(t.Context(), r, "test", ""); !errors.Is(err, sales.ErrUndecided) {
		t.Fatalf("with an undecided reservation: %v, want ErrUndecided", err)
	}
	b.redis.Del(t.Context(), reservation.DefaultKeyspace.Meta(lost), reservation.DefaultKeyspace.Stock(lost))
	b.consume(purchase(b.spec, "buyer"))
	b.exec(`UPDATE seckill.scope SET starts_at = now() - interval '2 hours', ends_at = now() - interval '1 hour' WHERE sku_id = $1`, second.SKUID)
	if _, err := b.Roll(t.Context(), r, "test", ""); !errors.As(err, new(*sales.ConfigMissingError)) || !strings.Contains(err.Error(), "--leave-lost") {
		t.Errorf("with a bucket that was lost since: %v, want ConfigMissingError", err)
	}
	r.LeaveLost = true
	rolled, err := b.Roll(t.Context(), r, "test", "")
	if err != nil || len(rolled) != 1 || rolled[0].SKUID != b.spec.SKUID || rolled[0].Left != 750 {
		t.Errorf("once it is given up: %+v, %v; want the first SKU alone, with 750 units", rolled, err)
	}
}

// A SKU that joined the version on sale does not make a roll of the others look
// unfinished.
func TestRollAfterAnotherSKUJoined(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.create()
	if _, err := b.Roll(t.Context(), sales.Roll{ActivityID: b.spec.ActivityID}, "test", ""); err != nil {
		t.Fatal(err)
	}
	joined := b.second()
	joined.Version = 8
	if err := b.createOnly(joined); err != nil {
		t.Fatal(err)
	}
	b.exec(`UPDATE seckill.scope_allocation SET current_since = NULL WHERE sku_id = $1`, joined.SKUID) // as after an import
	b.exec(`UPDATE seckill.scope_allocation SET current_since = current_since - interval '11 minutes'`)
	if rolled, err := b.Roll(t.Context(), sales.Roll{ActivityID: b.spec.ActivityID}, "test", ""); err != nil || len(rolled) != 2 || rolled[0].To != 9 {
		t.Errorf("rolled %+v, %v; want both SKUs to version 9", rolled, err)
	}
}

func TestCreateAll(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	second := b.second()
	wrong := second
	wrong.Total = -1
	if err := b.CreateAll(t.Context(), []sales.Spec{b.spec, wrong}, "test", nil); err == nil {
		t.Error("a wrong description among them was accepted")
	}
	if found, _ := b.Postgres.Registry.Scopes(t.Context(), pgstore.ScopeFilter{ActivityID: b.spec.ActivityID}); len(found) != 0 {
		t.Errorf("%d scopes were registered beside a wrong description", len(found))
	}
	if err := b.CreateAll(t.Context(), []sales.Spec{b.spec, b.spec}, "test", nil); err == nil {
		t.Error("a version that is described twice was accepted")
	}
	// One activity that fails holds up no other, and its current version stays.
	taken := sales.Spec{
		ActivityID: b.spec.ActivityID + "-b", SKUID: "s", Version: 1, Total: 5, Buckets: 1,
		StartsAt: b.spec.StartsAt, EndsAt: b.spec.EndsAt, Retention: time.Hour,
	}
	if err := b.redis.HSet(t.Context(), reservation.DefaultKeyspace.Stock(taken.Scopes()[0]), "initial", "5").Err(); err != nil {
		t.Fatal(err)
	}
	var done []string
	err := b.CreateAll(t.Context(), []sales.Spec{taken, b.spec, second}, "test", func(s sales.Spec) { done = append(done, s.SKUID) })
	if err == nil || !strings.Contains(err.Error(), taken.ActivityID) {
		t.Errorf("keys that somebody else made: %v, want an error that names the activity", err)
	}
	if diff := cmp.Diff([]string{b.spec.SKUID, second.SKUID}, done); diff != "" {
		t.Error(diff)
	}
	if got := b.redis.Exists(t.Context(), reservation.DefaultKeyspace.CurrentVersion(taken.ActivityID)).Val(); got != 0 || b.current() != "7" {
		t.Errorf("current versions: of the failed activity %d, of the other %q; want none and 7", got, b.current())
	}
}

func TestWarnings(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.create()
	warn := func(change func(*sales.Spec)) string {
		spec := b.spec
		change(&spec)
		warnings, err := b.Warnings(t.Context(), []sales.Spec{spec})
		if err != nil {
			t.Fatal(err)
		}
		return texts.Sentences(warnings...).EN
	}
	fine := func(s *sales.Spec) { s.Retention = 7 * 24 * time.Hour }
	if got := warn(fine); got != "" {
		t.Errorf("warned of a usual choice: %s", got)
	}
	for want, change := range map[string]func(*sales.Spec){
		"the last reservations of the sale are refused": func(s *sales.Spec) { s.Retention = 5 * time.Minute },
		"can no longer be repaired":                     func(s *sales.Spec) { s.Retention = time.Hour },
		"it ended already":                              func(s *sales.Spec) { s.EndsAt = time.Now().Add(-time.Minute) },
		"10 units in 2 buckets":                         func(s *sales.Spec) { s.Total, s.Buckets = 10, 2 },
		"128 buckets":                                   func(s *sales.Spec) { s.Total, s.Buckets = 1_000_000, 128 },
		"it has no units":                               func(s *sales.Spec) { s.Total, s.Buckets = 0, 1 },
		"whose units are not taken from":                func(s *sales.Spec) { s.Version = 8 },
		"takes all SKUs to one version":                 func(s *sales.Spec) { s.Version, s.SKUID = 8, "another" },
	} {
		if got := warn(change); !strings.Contains(got, want) {
			t.Errorf("got %q, want a warning with %q", got, want)
		}
	}

	saletest.Exec(t, b.owner, `UPDATE seckill.scope SET starts_at = now() - interval '2 hours', ends_at = now() - interval '1 hour'`)
	for _, sku := range []string{b.spec.SKUID, "another"} {
		secondRound := func(s *sales.Spec) {
			fine(s)
			s.Version = 8
			s.SKUID = sku
		}
		if got := warn(secondRound); got != "" {
			t.Errorf("warned of a version that has ended: %s", got)
		}
	}
}

func TestAwaitDurability(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.create()
	nodes := map[string]bool{}
	for _, d := range b.Redis.AwaitDurability(t.Context(), b.spec.Scopes(), 1, false, stacktest.Patience) {
		if d.Err != nil || d.Replicas < 1 {
			t.Errorf("%s: %d replicas, %v; each master of the test cluster has one", d.Node, d.Replicas, d.Err)
		}
		nodes[d.Node] = true
	}
	if len(nodes) < 2 {
		t.Errorf("asked %v: four buckets are on several masters, each asked once", nodes)
	}
	// The master that holds current_version is asked, even if another one holds the bucket.
	cluster, ok := b.redis.(*redis.ClusterClient)
	if !ok {
		t.Fatalf("%T is no cluster", b.redis)
	}
	holder, err := cluster.MasterForKey(t.Context(), reservation.DefaultKeyspace.CurrentVersion(b.spec.ActivityID))
	if err != nil {
		t.Fatal(err)
	}
	for _, scope := range b.spec.Scopes() {
		asked := b.Redis.AwaitDurability(t.Context(), []reservation.Scope{scope}, 1, false, stacktest.Patience)
		if !slices.ContainsFunc(asked, func(d redisstore.Durability) bool { return d.Node == holder.Options().Addr }) {
			t.Errorf("asked %+v, want %s among them", asked, holder.Options().Addr)
		}
	}
	until := b.redis.PExpireTime(t.Context(), reservation.DefaultKeyspace.Meta(b.spec.Scopes()[0])).Val()
	if want := b.spec.EndsAt.Add(b.spec.Retention).UnixMilli(); until.Milliseconds() != want {
		t.Errorf("meta expires at %d, want %d still", until.Milliseconds(), want)
	}
	for _, d := range b.Redis.AwaitDurability(t.Context(), b.spec.Scopes()[:1], 9, false, 50*time.Millisecond) {
		if d.Err != nil || d.Replicas >= 9 {
			t.Errorf("of nine replicas %d confirmed, %v; want what there is, and no error", d.Replicas, d.Err)
		}
	}
}
