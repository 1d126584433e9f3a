package sales_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// backUpVersions returns a function that takes the registry and the shop's stock back to what they are now.
func (b bench) backUpVersions() (restore func()) {
	b.exec(`CREATE TABLE scopes AS TABLE seckill.scope; CREATE TABLE versions AS TABLE seckill.scope_allocation; CREATE TABLE stocks AS TABLE shop.stock`)

	return func() {
		b.exec(`DELETE FROM seckill.scope; DELETE FROM seckill.scope_allocation; DELETE FROM shop.stock;
			INSERT INTO seckill.scope_allocation TABLE versions; INSERT INTO seckill.scope TABLE scopes; INSERT INTO shop.stock TABLE stocks`)
		b.exec(restorePostgres)
	}
}

// registry describes all that an operator has said about the sales.
func (b bench) registry() string {
	return saletest.Value[string](b.t, b.owner, `
		SELECT coalesce(string_agg(concat_ws(' ', sku_id, activity_version, bucket_id, state, initial, starts_at, ends_at, retention_until, imported,
		       rescheduled, confirmed_at IS NOT NULL, a.total, buckets, typed_times, successor, kept, current_since IS NOT NULL, k.total), E'\n'
		       ORDER BY sku_id, activity_version, bucket_id), '')
		FROM seckill.scope JOIN seckill.scope_allocation AS a USING (activity_id, sku_id, activity_version)
		LEFT JOIN (SELECT activity_id COLLATE "C", sku_id COLLATE "C", activity_version, total FROM shop.stock) AS k USING (activity_id, sku_id, activity_version)`)
}

// catchUp does what the job refence does first.
func (b bench) catchUp() (registered []reservation.VersionID) {
	b.t.Helper()

	_, err := b.Authority.Check(b.t.Context(), nil)
	b.succeeds(err)
	registered, err = b.RegisterLostVersions(b.t.Context(), "test")
	b.succeeds(err)
	_, err = b.Repairer.RecordLostChanges(b.t.Context(), "test")
	b.succeeds(err)

	return registered
}

func rolls(b bench) {
	_, err := b.Roll(b.t.Context(), sales.Roll{ActivityID: b.spec.ActivityID}, "test", "")
	b.succeeds(err)
}

func TestVersionsThatPostgresHasLostAreRegisteredAgain(t *testing.T) {
	t.Parallel()

	createsAnotherSKU := func(b bench) {
		b.spec.SKUID += "b"
		b.create()
	}
	rollsAgain := func(b bench) {
		_, err := b.rollTo(9)
		b.succeeds(err)
	}
	prepares := func(b bench) {
		_, err := b.Roll(b.t.Context(), sales.Roll{ActivityID: b.spec.ActivityID, Prepare: true}, "test", "")
		b.succeeds(err)
	}
	replaces := func(b bench) {
		b.spec.Total = 500
		_, err := b.Replace(b.t.Context(), sales.CreateRequest{Specs: []sales.Spec{b.spec}, Force: true, Actor: "test"})
		b.succeeds(err)
	}
	postpones := func(b bench) {
		_, err := b.SetTimes(b.t.Context(), []reservation.VersionID{b.spec.ID()}, sales.RescheduleRequest{Times: sales.Times{LongerBy: time.Hour}, Actor: "ann"})
		b.succeeds(err)
	}

	for name, c := range map[string]struct{ kept, lost commands }{
		"a creation":                 {lost: commands{bench.create}},
		"a creation and its changes": {lost: commands{bench.create, pauses, postpones}},
		"another SKU":                {kept: commands{bench.create}, lost: commands{createsAnotherSKU}},
		"a roll":                     {kept: commands{bench.create}, lost: commands{rolls}},
		"two rolls":                  {kept: commands{bench.create}, lost: commands{rolls, rollsAgain}},
		"a prepared roll":            {kept: commands{bench.create}, lost: commands{prepares}},
		"the end of a roll":          {kept: commands{bench.create, prepares}, lost: commands{rolls}},
		"a replacement":              {kept: commands{bench.create}, lost: commands{replaces}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := newBench(t)
			b.spec.StartsAt = b.spec.StartsAt.Add(time.Hour)
			b.spec.EndsAt = b.spec.EndsAt.Add(time.Hour)
			b.spec.Retention = sales.DefaultRetention

			c.kept.run(b)
			failOver := b.backUpVersions()
			c.lost.run(b)
			want := b.registry()
			failOver()

			registered := b.catchUp()
			if got := b.registry(); got != want {
				t.Errorf("the registry has\n%s\nwant\n%s", got, want)
			}

			unknown, err := b.Postgres.UnknownQuotas(t.Context())
			if err != nil || len(unknown) != len(registered) {
				t.Errorf("the quotas of %v are unknown, %v; want those of %v", unknown, err, registered)
			}
			if again := b.catchUp(); len(again) > 0 {
				t.Errorf("%v were registered twice", again)
			}
		})
	}
}

func TestOnlyAWholeVersionWithOurMarkIsRegisteredAgain(t *testing.T) {
	t.Parallel()

	keys := reservation.DefaultKeyspace

	for name, spoil := range map[string]func(bench){
		"no mark":               func(b bench) { b.writeMeta("registered_in", "") },
		"another server's mark": func(b bench) { b.writeMeta("registered_in", "1/1/1/ 0 ") },
		"a damaged allocation":  func(b bench) { b.writeMeta("allocation", "many") },
		"a lost bucket": func(b bench) {
			b.redis.Del(b.t.Context(), keys.Meta(b.spec.Scopes()[3]), keys.Stock(b.spec.Scopes()[3]))
		},
		"a damaged stock": func(b bench) { b.redis.Set(b.t.Context(), keys.Stock(b.spec.Scopes()[1]), "none", time.Hour) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := newBench(t)
			failOver := b.backUpVersions()
			b.create()
			failOver()
			spoil(b)

			if registered := b.catchUp(); len(registered) > 0 || b.registry() != "" {
				t.Errorf("%v were registered", registered)
			}
		})
	}
}

func TestAVersionThatTheRegistryLacksCanBePaused(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct {
		kept, lost commands
		version    int64
		named      bool
	}{
		"a creation":        {lost: commands{bench.create}, version: 7},
		"a roll":            {kept: commands{bench.create}, lost: commands{rolls}, version: 8},
		"one SKU of a roll": {kept: commands{bench.create}, lost: commands{rolls}, version: 8, named: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := newBench(t)
			c.kept.run(b)
			failOver := b.backUpVersions()
			c.lost.run(b)
			failOver()

			request := sales.StateRequest{ActivityID: b.spec.ActivityID, Version: new(int64(99)), Actor: "ann"}
			if _, err := b.Pause(t.Context(), request); !errors.Is(err, pgstore.ErrNotFound) {
				t.Errorf("a version that exists nowhere: %v", err)
			}

			request.Version = nil
			if c.named {
				request.SKUs = []string{b.spec.SKUID}
			}
			change, err := b.Pause(t.Context(), request)
			if err != nil || !strings.Contains(fmt.Sprint(change.Warnings), "not registered") {
				t.Fatalf("warnings %q, %v", change.Warnings, err)
			}

			b.catchUp()
			b.spec.Version = c.version
			b.wantState(b.spec, lua.StatePaused)
			if report := b.repair(); len(report.Findings) > 0 {
				t.Errorf("the stores disagree: %+v", report.Findings)
			}
		})
	}
}

func TestThePauseOfAnActivityReachesASKUThatTheRegistryLacks(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct {
		named, dryRun bool
		want          lua.State
	}{
		"the activity":  {want: lua.StatePaused},
		"a dry run":     {dryRun: true, want: lua.StateActive},
		"the other SKU": {named: true, want: lua.StateActive},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := newBench(t)
			b.create()
			failOver := b.backUpVersions()
			lost := b
			lost.spec.SKUID += "b"
			lost.create()
			failOver()

			request := sales.StateRequest{ActivityID: b.spec.ActivityID, Actor: "ann", DryRun: c.dryRun}
			if c.named {
				request.SKUs = []string{b.spec.SKUID}
			}

			change, err := b.Pause(t.Context(), request)
			warned := strings.Contains(fmt.Sprint(change.Warnings), lost.spec.SKUID)
			if err != nil || warned != (c.want == lua.StatePaused) {
				t.Errorf("warnings %q, %v", change.Warnings, err)
			}

			b.catchUp()
			lost.wantState(lost.spec, c.want)
		})
	}
}
