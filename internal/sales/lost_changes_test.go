package sales_test

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/servicetest"
	"github.com/seckill/reconciler/internal/repair/reconcilerun"
	"github.com/seckill/reconciler/internal/rules/salechange"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/services"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// repair runs `reconcile --repair`, and calls meanwhile between planning and repairing.
func (b bench) repair(meanwhile ...func()) *reconcile.Report {
	b.t.Helper()
	c := config.Default()
	c.Reconcile.Settle = time.Millisecond
	c.Postgres = saletest.Postgres(b.owner.Config().ConnString())
	repairer := servicetest.With(b.t, b.Redis, b.Postgres, services.Fixed(c)).Repairer
	out, err := repairer.Run(b.t.Context(), reconcilerun.NewRunner(b.Postgres, c, "test", slog.Default()), reconcilerun.Manual{
		Actor: "test", Repair: true, NoStore: true,
		Approve: func(int) bool {
			for _, do := range meanwhile {
				do()
			}
			return true
		},
	})
	b.succeeds(err)
	return out.Report
}

func (b bench) writeMeta(fields ...any) {
	for _, scope := range b.spec.Scopes() {
		b.succeeds(b.redis.HSet(b.t.Context(), reservation.DefaultKeyspace.Meta(scope), fields...).Err())
	}
}

func (b bench) changeTo(state lua.State) {
	b.t.Helper()
	b.succeeds(b.Change(b.t.Context(), b.spec.Scopes(), state, "ann", "wrong price"))
}

// wantObjection expects a task and that reason for it, or for "" a consistent sale without tasks.
func (b bench) wantObjection(report *reconcile.Report, why string) {
	b.t.Helper()
	named := slices.ContainsFunc(report.Findings, func(f reconcile.Finding) bool { return strings.Contains(f.Repair.Detail, why) })
	repaired := report.Verdict == reconcile.VerdictConsistent
	if !named || repaired != (why == "") || repaired != (len(report.Tasks(nil)) == 0) {
		b.t.Errorf("%s, want the objection %q: %+v %+v", report.Verdict, why, report.Findings, report.Incomplete)
	}
}

// restorePostgres leaves what a restore to another timeline does. Nothing has noticed it yet.
const restorePostgres = `
	INSERT INTO seckill.server_identity (system_identifier, timeline, wal_position, database_oid) VALUES (1, 9, '0/0', 1)
	ON CONFLICT (only_row) DO UPDATE SET timeline = 9`

func TestLostStates(t *testing.T) {
	t.Parallel()

	const (
		prepared = lua.StatePrepared
		active   = lua.StateActive
		paused   = lua.StatePaused
		closed   = lua.StateClosed
	)

	b := newBench(t)
	b.create()

	for _, c := range []struct {
		registered, inRedis lua.State
		since, objection    string
	}{
		{active, paused, "", "reopen"},
		{active, prepared, "", "reopen"},
		{paused, active, "", ""},
		{paused, prepared, "", "reopen"},
		{paused, closed, "", "reopen"},
		{paused, active, `UPDATE seckill.scope SET imported = true`, "imported"},
		{paused, active, `UPDATE seckill.scope SET held_at = now(), held_by = 'ann', held_reason = 'audit'`, "holds"},
		{active, active, `UPDATE seckill.scope SET state = 'PAUSED'`, "no record"},
		{paused, active, restorePostgres, "restored"},
		{paused, active, "", ""}, // paused after that restore
		{closed, active, `UPDATE seckill.scope SET imported = true`, "imported"},
		{closed, active, restorePostgres, ""},
		{closed, paused, "", ""},
		{closed, prepared, "", ""},
	} {
		t.Logf("%+v", c)
		b.exec(`UPDATE seckill.scope SET imported = false, held_at = NULL, held_by = NULL, held_reason = NULL`)
		b.writeMeta("state", string(active))
		b.changeTo(c.registered)
		b.writeMeta("state", string(c.inRedis))
		b.exec(c.since)

		b.wantObjection(b.repair(), c.objection)
		if c.objection == "" {
			b.wantState(b.spec, c.registered)
		} else {
			b.wantState(b.spec, c.inRedis)
		}
	}
}

func TestLostTimes(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.spec.Retention = sales.DefaultRetention
	b.create()

	now := time.Now()
	at := func(hours int) time.Time { return now.Add(time.Duration(hours) * time.Hour) }
	type window struct{ starts, ends int } // in hours from now

	for _, c := range []struct {
		registered, inRedis window
		since, objection    string
	}{
		{window{-2, -1}, window{-2, 1}, "", ""},
		{window{2, 3}, window{-2, 1}, "", ""},
		{window{-2, 3}, window{-2, 1}, "", ""},
		{window{1, 3}, window{2, 3}, "", ""},
		{window{-2, 3}, window{-2, -1}, "", "reopen"},
		{window{2, 3}, window{-2, -1}, "", "reopen"},
		{window{-2, 3}, window{2, 3}, "", "reopen"},
		{window{-2, -1}, window{-2, 1}, restorePostgres, "restored"},
		{window{2, 3}, window{-2, 1}, `UPDATE seckill.scope SET imported = true`, "imported"},
	} {
		t.Logf("%+v", c)
		times := sales.Times{Starts: &sales.Instant{At: at(c.registered.starts)}, Ends: &sales.Instant{At: at(c.registered.ends)}}
		_, err := b.SetTimes(t.Context(), []reservation.VersionID{b.spec.Scopes()[0].VersionID()}, sales.RescheduleRequest{Times: times, Actor: "ann"})
		b.succeeds(err)

		b.writeMeta("starts_at_ms", at(c.inRedis.starts).UnixMilli(), "ends_at_ms", at(c.inRedis.ends).UnixMilli())
		b.exec(c.since)
		b.wantObjection(b.repair(), c.objection)
	}
}

func TestAResumeOutlastsARepair(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.create()
	losePause := func() {
		b.changeTo(lua.StatePaused)
		b.writeMeta("state", "ACTIVE")
	}

	t.Log("the resume overtakes a planned repair")
	losePause()
	b.repair(func() { b.changeTo(lua.StateActive) })
	b.wantState(b.spec, lua.StateActive)

	t.Log("the resume stalls between Redis and the registry")
	losePause()
	b.succeeds(b.Postgres.Registry.ResumeScopes(t.Context(), b.spec.Scopes(), "ann", "", func(salechange.ID) error {
		b.wantObjection(b.repair(), "another process")
		return nil
	}))
	b.wantState(b.spec, lua.StateActive)
}

// backUpMetas returns a function that takes the buckets' meta back to what it is now, as a failover does.
func (b bench) backUpMetas() (restore func()) {
	saved := map[string]map[string]string{}
	for _, scope := range b.spec.Scopes() {
		key := reservation.DefaultKeyspace.Meta(scope)
		saved[key] = b.redis.HGetAll(b.t.Context(), key).Val()
	}

	return func() {
		for key, fields := range saved {
			b.succeeds(b.redis.HDel(b.t.Context(), key, "state_change", "times_change").Err())
			b.succeeds(b.redis.HSet(b.t.Context(), key, fields).Err())
		}
	}
}

// backUpRegistry is [bench.backUpMetas] for the buckets' rows.
func (b bench) backUpRegistry() (restore func()) {
	b.exec(`CREATE TABLE backup AS TABLE seckill.scope`)

	return func() {
		b.exec(`DELETE FROM seckill.scope; INSERT INTO seckill.scope TABLE backup`)
		b.exec(restorePostgres)
	}
}

func (b bench) endIn(d time.Duration) {
	b.t.Helper()

	_, err := b.SetTimes(b.t.Context(), []reservation.VersionID{b.spec.ID()}, sales.RescheduleRequest{Times: sales.Times{Ends: &sales.Instant{At: time.Now().Add(d)}}, Actor: "ann"})
	b.succeeds(err)
}

// wantSelling compares what the buyers meet in every bucket.
func (b bench) wantSelling(want bool) {
	b.t.Helper()

	for i, meta := range b.Redis.Metas(b.t.Context(), b.spec.Scopes()) {
		if sells := meta.State == reservation.ScopeActive && meta.EndsMS > time.Now().UnixMilli(); sells != want {
			b.t.Errorf("bucket %d is %+v; want it to sell: %t", i, meta, want)
		}
	}
}

// newRunningBench has a sale that began an hour ago.
func newRunningBench(t *testing.T) bench {
	t.Helper()

	b := newBench(t)
	b.spec.StartsAt = b.spec.StartsAt.Add(-time.Hour)
	b.spec.Retention = sales.DefaultRetention
	b.create()

	return b
}

func pauses(b bench)   { b.changeTo(lua.StatePaused) }
func resumes(b bench)  { b.changeTo(lua.StateActive) }
func closes(b bench)   { b.changeTo(lua.StateClosed) }
func endsNow(b bench)  { b.endIn(-time.Minute) }
func extends(b bench)  { b.endIn(2 * time.Hour) }
func restored(b bench) { b.exec(restorePostgres) }

type commands []func(bench)

func (all commands) run(b bench) {
	for _, command := range all {
		command(b)
	}
}

func TestChangesThatRedisHasLost(t *testing.T) {
	t.Parallel()

	sql := func(statement string) func(bench) { return func(b bench) { b.exec(statement) } }
	pausesInRedis := func(b bench) { b.writeMeta("state", "PAUSED") }
	failsToExtend := func(b bench) {
		extends(b)
		b.exec(`UPDATE seckill.scope SET times_changes = jsonb_set(times_changes, '{-1,succeeded}', 'false')`)
	}
	failsToResume := func(b bench) {
		b.writeMeta("state", "ACTIVE", "state_change", string(salechange.New("ACTIVE", "")))
	}

	for name, c := range map[string]struct {
		kept, lost, afterwards commands
		sells                  bool
		objection              string
	}{
		"a resume":                        {kept: commands{pauses}, lost: commands{resumes}, sells: true},
		"a later end":                     {kept: commands{endsNow}, lost: commands{extends}, sells: true},
		"both":                            {kept: commands{pauses, endsNow}, lost: commands{resumes, extends}, sells: true},
		"several changes":                 {kept: commands{pauses}, lost: commands{resumes, pauses, resumes}, sells: true},
		"a resume, before a reschedule":   {kept: commands{pauses}, lost: commands{resumes}, afterwards: commands{extends}, sells: true},
		"a resume, before another pause":  {kept: commands{pauses}, lost: commands{resumes}, afterwards: commands{pauses}},
		"a pause after a failed resume":   {kept: commands{pauses, failsToResume}, lost: commands{pauses}},
		"a resume, before a restore":      {kept: commands{pauses}, lost: commands{resumes}, afterwards: commands{restored}, objection: "restored"},
		"a later end, before a restore":   {kept: commands{endsNow}, lost: commands{extends}, afterwards: commands{restored}, objection: "restored"},
		"a later end that failed":         {kept: commands{endsNow}, lost: commands{failsToExtend}, objection: "did not succeed"},
		"a resume, before a direct pause": {lost: commands{pauses, resumes}, afterwards: commands{pausesInRedis}, objection: "reopen"},
		"an older release's resume": {
			kept: commands{pauses}, lost: commands{sql(`UPDATE seckill.scope SET state = 'ACTIVE'`)}, objection: "reopen",
		},
		"an older release's pause": {
			lost: commands{pauses, sql(`UPDATE seckill.scope SET state_changes = state_changes - -1`)},
		},
		"an imported sale's resume": {
			kept: commands{pauses}, lost: commands{resumes}, afterwards: commands{sql(`UPDATE seckill.scope SET imported = true`)}, objection: "imported",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := newRunningBench(t)
			c.kept.run(b)
			failOver := b.backUpMetas()
			c.lost.run(b)
			failOver()
			c.afterwards.run(b)

			if report := b.repair(); len(report.Findings) > 0 || c.objection != "" {
				b.wantObjection(report, c.objection)
			}
			b.wantSelling(c.sells)
		})
	}
}

func TestAPauseThatReachesOnlyRedisOutlastsALostResume(t *testing.T) {
	t.Parallel()

	b := newRunningBench(t)
	pauses(b)
	failOver := b.backUpMetas()
	resumes(b)
	failOver()

	b.exec(`ALTER TABLE seckill.scope ADD CONSTRAINT read_only CHECK (false) NOT VALID`)
	if err := b.Change(t.Context(), b.spec.Scopes(), lua.StatePaused, "ann", "wrong price"); err == nil {
		t.Fatal("the registry took the pause")
	}
	b.exec(`ALTER TABLE seckill.scope DROP CONSTRAINT read_only`)

	b.wantObjection(b.repair(), "")
	b.wantStates(slices.Repeat([]lua.State{lua.StatePaused}, int(b.spec.Buckets))...)
}

func TestChangesThatPostgresHasLost(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct {
		kept, lost commands
		sells      bool
	}{
		"a pause":        {lost: commands{pauses}},
		"a close":        {lost: commands{pauses, closes}},
		"an earlier end": {lost: commands{endsNow}},
		"a resume":       {kept: commands{pauses}, lost: commands{resumes}, sells: true},
		"a later end":    {kept: commands{endsNow}, lost: commands{extends}, sells: true},
		"both":           {kept: commands{pauses}, lost: commands{extends, resumes}, sells: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := newRunningBench(t)
			registry := func() string {
				return saletest.Value[string](t, b.owner, `SELECT string_agg(concat_ws(' ', state, starts_at, ends_at), ', ' ORDER BY bucket_id) FROM seckill.scope`)
			}

			c.kept.run(b)
			failOver := b.backUpRegistry()
			c.lost.run(b)
			want := registry()
			failOver()

			_, err := b.Authority.Check(t.Context(), b.spec.Scopes())
			b.succeeds(err)
			_, err = b.Repairer.RecordLostChanges(t.Context(), "test")
			b.succeeds(err)

			if got := registry(); got != want {
				t.Errorf("the registry has %s, want %s", got, want)
			}
			b.wantSelling(c.sells)
		})
	}
}

func TestARecordedPauseKeepsItsOrigin(t *testing.T) {
	t.Parallel()

	b := newRunningBench(t)
	request := sales.StateRequest{ActivityID: b.spec.ActivityID, Actor: "ann"}

	failOver := b.backUpRegistry()
	_, err := b.Pause(t.Context(), request)
	b.succeeds(err)
	failOver()
	_, err = b.Repairer.RecordLostChanges(t.Context(), "test")
	b.succeeds(err)

	_, err = b.Resume(t.Context(), request)
	b.succeeds(err)
	b.wantSelling(true)
}
