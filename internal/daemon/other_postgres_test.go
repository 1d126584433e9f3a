package daemon_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/devstack/saletest"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/internal/doctor"
	"github.com/seckill/reconciler/internal/pgauthority"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// inNewDatabase returns the same sale in a new database, which has the registry but no claims.
func (s *sale) inNewDatabase() *sale {
	s.t.Helper()
	moved, url := *s, stacktest.Database(s.t, s.stack)
	moved.config.Postgres.URL, moved.operatorStore = stacktest.LoginURL(s.t, s.stack, url, "seckill_daemon"), nil
	var err error
	if moved.db, err = pgxpool.New(s.t.Context(), url); err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(moved.db.Close)
	saletest.Register(s.t, url, s.scope, s.units)
	saletest.Stock(s.t, moved.db, s.scope, s.units)
	return &moved
}

// designate names the sale's PostgreSQL as the one that decides.
func (s *sale) designate(d *daemon.Daemon) {
	s.t.Helper()
	server, err := d.Postgres.ReadAuthorityRecords(s.t.Context(), d.Redis, nil)
	if err == nil {
		err = s.operator().Designate(s.t.Context(), d.Redis, server.Name, "test", "a move")
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

// decidesNothing runs passes, and checks that none touches the reservation or calls anything consistent.
func (s *sale) decidesNothing(d *daemon.Daemon, waiting string) {
	s.t.Helper()
	before := fmt.Sprint(s.hash(waiting), s.stock())
	v := s.passes(d, 2)
	for _, job := range v.Jobs {
		if !strings.Contains(job.Error, "is not authoritative") {
			s.t.Errorf("job %s: %q, want it refused", job.Job, job.Error)
		}
	}
	if v.Reconciliation == nil || v.Reconciliation.Verdict != "incomplete" {
		s.t.Errorf("the comparison: %+v, want it incomplete", v.Reconciliation)
	}
	if after := fmt.Sprint(s.hash(waiting), s.stock()); after != before || s.claim(waiting) != "" {
		s.t.Errorf("claim %q, and Redis went from %s to %s", s.claim(waiting), before, after)
	}
}

// changesOfPostgres returns the causes of all postgres_changed tasks, including resolved ones.
func (s *sale) changesOfPostgres() []string {
	s.t.Helper()
	rows, _ := s.db.Query(s.t.Context(), `SELECT cause FROM seckill.manual_task WHERE kind = 'postgres_changed' ORDER BY id`)
	causes, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		s.t.Fatal(err)
	}
	return causes
}

// doctorFinds checks that exactly one of doctor's rows about the deciding server is not OK.
func (s *sale) doctorFinds(d *daemon.Daemon, check string, state doctor.State, why string) {
	s.t.Helper()
	var found []doctor.Row
	for _, row := range doctor.Authority(d.Postgres.ExamineAuthority(s.t.Context(), d.Redis)) {
		if row.State != doctor.OK {
			found = append(found, row)
		}
	}
	if len(found) != 1 || found[0].Check != check || found[0].State != state || !strings.Contains(found[0].Why, why) {
		s.t.Errorf("doctor finds %+v, want %s %s with %q", found, check, state, why)
	}
}

func TestAfterAMoveOnlyTheDesignatedPostgresDecides(t *testing.T) {
	t.Parallel()
	old := newSale(t, stacktest.Shared(t))
	oldPod := old.open()
	released := old.releasedBy(oldPod, 1)[0]
	moved := old.inNewDatabase()
	newPod := moved.open()
	waiting := moved.expired("RELEASE_PENDING")
	moved.decidesNothing(newPod, waiting)
	halts, err := newPod.Postgres.Tasks.Halts(t.Context())
	if err != nil || len(halts) != 1 || halts[0].Cause != pgauthority.CauseOtherServer {
		t.Fatalf("halts %+v, %v", halts, err)
	}
	if err := moved.operator().Tasks.Resolve(t.Context(), halts[0].ID, "test", ""); !errors.Is(err, pgstore.ErrNotLiftedByHand) {
		t.Errorf("resolving the halt: %v", err)
	}
	// The daemon's first version resolves every such task once it has fenced again. The database must refuse that.
	_, err = newPod.Postgres.Pool().Exec(t.Context(), `UPDATE seckill.manual_task SET state = 'resolved' WHERE kind = 'postgres_changed'`)
	if err == nil || !strings.Contains(err.Error(), "postgres designate") {
		t.Errorf("an older daemon lifts the halt: %v, want a refusal", err)
	}

	moved.designate(newPod)
	moved.passesUntil(newPod, func(daemon.Verdict) error { return moved.is(reservation.StatusReleased, waiting) })
	if err := moved.order(released); !fencedOff(err) {
		t.Errorf("a late order of what the old server released: %v, want SK001", err)
	}

	sold := moved.expired("RELEASE_PENDING")
	moved.mustOrder(sold)
	if err := (stores.RepairGuard{Store: old.operator(), Witness: oldPod.Redis}).MayMoveStock(t.Context()); !errors.Is(err, pgauthority.ErrOtherServer) {
		t.Errorf("a repair from a shell with the old URL: %v", err)
	}
	old.decidesNothing(oldPod, sold)
	old.redis.Del(t.Context(), old.scope.PostgresKey()) // not even when Redis forgets
	old.decidesNothing(old.open(), sold)
	moved.passesUntil(newPod, func(v daemon.Verdict) error {
		return errors.Join(v.Err(), moved.is(reservation.StatusOrderCreated, sold))
	})
}

func TestAnAuthorityRecordThatExcludesTheServerHaltsUntilItIsDesignated(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*sale, *daemon.Daemon){
		"an earlier timeline": func(s *sale, d *daemon.Daemon) {
			record, _ := d.Redis.Records(s.t.Context(), []reservation.Scope{s.scope})[0].Record()
			record.Server.Timeline++
			s.redis.Set(s.t.Context(), s.scope.PostgresKey(), record.Encode(), patience)
		},
		"a copy from before the designation": func(s *sale, d *daemon.Daemon) {
			s.designate(d)
			s.exec(`DELETE FROM seckill.server_designation`)
		},
		"a key of another type": func(s *sale, _ *daemon.Daemon) {
			s.redis.Del(s.t.Context(), s.scope.PostgresKey())
			s.redis.HSet(s.t.Context(), s.scope.PostgresKey(), "a", "b")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSale(t, stacktest.Shared(t))
			d := s.open()
			d.Once(t.Context())
			change(s, d)
			waiting := s.expired("RELEASE_PENDING")
			s.decidesNothing(d, waiting)
			s.designate(d)
			s.passesUntil(d, func(daemon.Verdict) error { return s.is(reservation.StatusReleased, waiting) })
		})
	}
}

func TestABucketWithoutAnAuthorityRecordIsFencedAgainIfItHasReleased(t *testing.T) {
	t.Parallel()
	s := newSale(t, stacktest.Shared(t))
	s.open(func(o *daemon.Options) { o.DryRun = true }).Once(t.Context())
	if s.redis.Exists(t.Context(), s.scope.PostgresKey()).Val() != 0 {
		t.Error("a dry run wrote a note")
	}
	released := s.releasedBy(s.open(), 1)[0]
	if causes := s.changesOfPostgres(); len(causes) != 0 {
		t.Errorf("a scope that had released nothing was halted: %v", causes)
	}
	s.redis.Del(t.Context(), s.scope.PostgresKey())
	fresh := s.inNewDatabase()
	fresh.releasedBy(fresh.open(), 1)
	if err := fresh.order(released); !fencedOff(err) {
		t.Errorf("a late order: %v, want SK001", err)
	}
	if causes := fresh.changesOfPostgres(); len(causes) != 0 {
		t.Errorf("a first start was taken for a restore: %v", causes)
	}

	// A repair by hand restores the fences too, without a running daemon.
	s.redis.Del(t.Context(), s.scope.PostgresKey())
	byHand := s.inNewDatabase()
	d := byHand.open()
	if err := (stores.RepairGuard{Store: d.Postgres, Witness: d.Redis}).MayMoveStock(t.Context()); err != nil {
		t.Error(err)
	}
	if err := byHand.order(released); !fencedOff(err) {
		t.Errorf("a late order after a repair was allowed: %v, want SK001", err)
	}
}

// This loss is hard to see: the identity row is unchanged, and none of the lost claims was FENCED.
func TestAnEmptiedTableOfClaimsIsNoticed(t *testing.T) {
	t.Parallel()
	s := newSale(t, stacktest.Shared(t))
	d, rejected := s.open(), s.expired("ENQUEUED")
	s.exec(`SELECT seckill.reject_reservation($1, 'no stock')`, rejected)
	s.passesUntil(d, func(daemon.Verdict) error { return s.is(reservation.StatusReleased, rejected) })
	s.exec(`ALTER TABLE seckill.reservation_claim DISABLE TRIGGER guard_truncate; TRUNCATE seckill.reservation_claim`)
	s.doctorFinds(d, "decides", doctor.Warning, "may be missing")
	s.releasedBy(d, 1)
	if err := s.order(rejected); !fencedOff(err) {
		t.Errorf("a late order: %v, want SK001", err)
	}
	if causes := s.changesOfPostgres(); !slices.Equal(causes, []string{pgauthority.CauseClaimsLost}) {
		t.Errorf("halts: %v", causes)
	}
}

// The database answers as Aurora does below wal_level logical.
func TestWithoutWALFunctionsACounterShowsARestore(t *testing.T) {
	t.Parallel()
	s := newSale(t, stacktest.Shared(t))
	s.exec(`ALTER FUNCTION pg_catalog.pg_current_wal_lsn() RENAME TO real_wal_lsn;
		CREATE FUNCTION pg_catalog.pg_current_wal_lsn() RETURNS pg_lsn LANGUAGE plpgsql AS
		$$ BEGIN RAISE 'wal_level must be set to ''logical''' USING ERRCODE = '55000'; END $$`)
	goesOn := func(want ...string) {
		t.Helper()
		s.releasedBy(s.open(), 1)
		if causes := s.changesOfPostgres(); !slices.Equal(causes, want) {
			t.Fatalf("halts %v, want %v", causes, want)
		}
	}
	goesOn()
	s.doctorFinds(s.open(), "wal-functions", doctor.Warning, "wal_level")
	s.exec(`UPDATE seckill.server_identity SET wal_position = wal_position - 1`)
	goesOn("row_went_back")
	s.exec(`DROP FUNCTION pg_catalog.pg_current_wal_lsn(); ALTER FUNCTION pg_catalog.real_wal_lsn() RENAME TO pg_current_wal_lsn`)
	goesOn("row_went_back", "timeline_changed")
}

func TestAReadOnlyPostgresIsNoStandby(t *testing.T) {
	t.Parallel()
	s := newSale(t, stacktest.Shared(t))
	waiting := s.expired("RELEASE_PENDING")
	s.exec(`ALTER DATABASE ` + s.db.Config().ConnConfig.Database + ` SET default_transaction_read_only = on`)
	d := s.open()
	s.doctorFinds(d, "writable", doctor.Broken, "read-only")
	if next := d.StatusSummary(t.Context()).Next.Detail.EN; !strings.Contains(next, "default_transaction_read_only") {
		t.Errorf("the next step: %s", next)
	}
	err := s.passes(d, 1).Err()
	if err == nil || !strings.Contains(err.Error(), pgstore.ErrReadOnly.Error()) || strings.Contains(err.Error(), "standby") {
		t.Errorf("the pass: %v", err)
	}
	if err := s.is(reservation.StatusReleasePending, waiting); err != nil {
		t.Error(err)
	}
}

var errRecordRefused = errors.New("NOREPLICAS")

// refusingRecords is a cluster in which only the node of the scopes refuses writes.
type refusingRecords struct{ pgauthority.Redis }

func (refusingRecords) RenewRecords(_ context.Context, changes []pgauthority.Change) []error {
	return slices.Repeat([]error{errRecordRefused}, len(changes))
}

func TestARefusedAuthorityRecordIsAnErrorIfItKeepsReleasesHalted(t *testing.T) {
	t.Parallel()
	s := newSale(t, stacktest.Shared(t))
	d, scopes := s.open(), []reservation.Scope{s.scope}
	s.releasedBy(d, 1)
	record, _ := d.Redis.Records(t.Context(), scopes)[0].Record()
	checkWith := func(lastFence string) (pgauthority.IdentityCheck, error) {
		record.LastFence = lastFence
		s.redis.Set(t.Context(), s.scope.PostgresKey(), record.Encode(), patience)
		return pgauthority.New(d.Postgres, refusingRecords{d.Redis}).Check(t.Context(), scopes)
	}
	if check, err := checkWith(""); err != nil || check.Halted {
		t.Errorf("a note that is merely behind: %+v, %v", check, err)
	}
	if check, err := checkWith("lost"); !errors.Is(err, errRecordRefused) || !check.Halted {
		t.Errorf("a note that names a lost fence: %+v, %v; want a halt and the refusal", check, err)
	}
	s.releasedBy(d, 1)
}
