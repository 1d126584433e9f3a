//go:build integration

package sales_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/reservation"
)

// interruptSQL fails every transaction that writes the registry, once the sequence has counted up to 0.
const interruptSQL = `
	CREATE SEQUENCE public.changes MINVALUE -1000 START -1000;
	CREATE FUNCTION public.interrupt() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$ BEGIN
		IF current_setting('test.counted', true) IS DISTINCT FROM 'yes' THEN
			ASSERT nextval('public.changes') < 0, 'interrupted';
			PERFORM set_config('test.counted', 'yes', true);
		END IF;
		RETURN NULL;
	END $$;
	CREATE TRIGGER interrupt BEFORE INSERT OR UPDATE ON seckill.scope EXECUTE FUNCTION public.interrupt();
	CREATE TRIGGER interrupt BEFORE INSERT OR UPDATE ON seckill.scope_allocation EXECUTE FUNCTION public.interrupt()`

// replicate returns a function that puts the activity's keys back to what they are now, as a lagging replica's promotion does.
func (b bench) replicate() (failOver func()) {
	ctx := b.t.Context()
	keys := func() []string {
		all := []string{reservation.DefaultKeyspace.CurrentVersion(b.spec.ActivityID)}
		for _, r := range b.buckets() {
			all = append(all, reservation.DefaultKeyspace.Meta(r.Scope), reservation.DefaultKeyspace.Stock(r.Scope))
		}

		return all
	}

	dumps := map[string]string{}
	for _, key := range keys() {
		dumps[key] = b.redis.Dump(ctx, key).Val()
	}

	return func() {
		for _, key := range keys() {
			b.succeeds(b.redis.Del(ctx, key).Err())
			if dumps[key] != "" {
				b.succeeds(b.redis.Restore(ctx, key, 1000*time.Hour, dumps[key]).Err())
			}
		}
	}
}

func TestAReplacementThatStopsAtAnyWriteIsFinishedByARerun(t *testing.T) {
	t.Parallel()

	for _, meanwhile := range []string{"nothing", "the start", "a failover", "another list", "a resume and the start", "a pause"} {
		t.Run(meanwhile, func(t *testing.T) {
			t.Parallel()

			b := newBench(t)
			saletest.Exec(t, b.owner, interruptSQL)

			writes := 0
			for finished := false; !finished; writes++ {
				b = b.tomorrow("a:10 b:20 c:30")
				b.state(b.Pause(t.Context(), b.ofSKUs("b")))
				failOver := b.replicate()

				saletest.Exec(t, b.owner, `SELECT setval('public.changes', $1)`, -writes-1)
				_, err := b.Replace(t.Context(), asking(b.list(1, "a:11 b:21 d:41", "+48h", "+50h")))
				saletest.Exec(t, b.owner, `SELECT setval('public.changes', -1000)`)

				finished = err == nil
				if !finished && !strings.Contains(err.Error(), "repeat the same request") {
					t.Fatalf("after %d writes: %v", writes, err)
				}

				b.rerun(meanwhile, writes, failOver)

				if meanwhile == "nothing" {
					entries, err := b.Postgres.AuditTrail(t.Context(), pgstore.AuditFilter{ActivityID: b.spec.ActivityID, SKUID: "a", Action: "version_replaced"})
					if err != nil || len(entries) != 1 || !strings.Contains(string(entries[0].Detail), "a (10 → 11)") {
						t.Errorf("after %d writes, want one audit entry with the changes: %+v, %v", writes, entries, err)
					}
				}
			}

			if writes < 6 {
				t.Errorf("only %d writes were interrupted", writes)
			}
		})
	}
}

func (b bench) rerun(meanwhile string, writes int, failOver func()) {
	b.t.Helper()

	version := int64(1)
	list := "a:11 b:21 d:41"
	want := "a:11 b:21:PAUSED d:41"

	current, _, _ := b.Redis.CurrentVersion(b.t.Context(), b.spec.ActivityID)
	calledOff := meanwhile == "a resume and the start" && current == 1

	switch meanwhile {
	case "a resume and the start":
		if calledOff {
			b.state(b.Resume(b.t.Context(), b.ofSKUs("a", "c")))
			b.wantOffered("a:10 b:20:PAUSED c:30")
		}
		b.moveVersion(1, -time.Minute, time.Hour)
	case "a pause":
		pause := b.ofSKUs("a")
		pause.Version = &version
		if _, err := b.Pause(b.t.Context(), pause); err == nil { // otherwise the version is closed by now
			want = "a:11:PAUSED b:21:PAUSED d:41"
		}
	case "the start":
		b.moveVersion(1, -time.Minute, time.Hour)
	case "a failover":
		failOver()
	case "another list":
		version = current
		list = "a:12 b:22"
		want = "a:12 b:22:PAUSED"
	}

	_, err := b.Replace(b.t.Context(), asking(b.list(version, list, "+48h", "+50h")))
	_, lost := errors.AsType[*sales.ConfigMissingError](err)

	switch {
	case calledOff, meanwhile == "the start" && writes == 0: // nothing keeps the old version stopped
		b.wantRefused(err, "has started")
		want = "a:10 b:20:PAUSED c:30"
	case meanwhile == "a failover" && lost: // the new version was current, and waits for its rebuild
		want = ""
	case err != nil:
		b.t.Errorf("after %d writes: %v", writes, err)
	}

	if got := b.offered(); got != want {
		b.t.Errorf("after %d writes, Redis offers %q, want %q", writes, got, want)
	}
}

func TestAnIDThatTheShopSpellsDifferentlyIsRefused(t *testing.T) {
	t.Parallel()

	b := newBench(t)
	saletest.Exec(t, b.owner, `CREATE EXTENSION citext`)
	const uuid = "0a1b2c3d-0000-0000-0000-00000000000f"

	for _, c := range []struct{ typ, row, typed string }{
		{"bigint", "17", "0017"},
		{"int", "0", "-0"},
		{"numeric", "17", "017"},
		{"citext", "Tee", "tee"},
		{"uuid", uuid, strings.ToUpper(uuid)},
		{"uuid", uuid, strings.ReplaceAll(uuid, "-", "")},
		{"text", "17", "0017"},
	} {
		b.spec.ActivityID += "x"
		saletest.Exec(t, b.owner, `DROP VIEW IF EXISTS seckill.stock_evidence;
			CREATE VIEW seckill.stock_evidence AS SELECT '`+b.spec.ActivityID+`'::text AS activity_id, '`+c.row+`'::`+c.typ+` AS sku_id, 10 AS free;
			GRANT SELECT ON seckill.stock_evidence TO seckill_operator`)

		_, err := b.Create(t.Context(), asking(b.list(1, c.typed+":10", "+1h", "+2h")))
		if c.typ == "text" { // there they are two SKUs
			b.succeeds(err)
		} else {
			b.wantRefused(err, "writes "+c.typed+" as "+c.row+".")
		}

		_, err = b.Create(t.Context(), asking(b.list(1, c.row+":10", "+1h", "+2h")))
		b.succeeds(err)
	}
}

func TestAnIDThatTheShopsColumnCannotHoldIsRefused(t *testing.T) {
	t.Parallel()

	const uuid = "3f2b8c1e-7d4a-4e0b-9c55-0a1b2c3d4e5f"

	ids := []string{"17", "-17", "32768", "2147483648", "9223372036854775807", "9223372036854775808", "10002.1", "10002.10", "17.", "1e3", "NaN", "true", "A-17", uuid}

	b := newBench(t)
	for _, typ := range []string{"smallint", "integer", "bigint", "numeric", "uuid", "text"} {
		saletest.Exec(t, b.owner, `DROP VIEW IF EXISTS seckill.stock_evidence;
			CREATE VIEW seckill.stock_evidence AS SELECT 'other'::text AS activity_id, NULL::`+typ+` AS sku_id, 10 AS free;
			GRANT SELECT ON seckill.stock_evidence TO seckill_operator`)

		for _, id := range ids {
			var stored string
			fits := b.owner.QueryRow(t.Context(), `SELECT $1::text::`+typ+`::text`, id).Scan(&stored) == nil && stored == id
			if id == "NaN" && typ == "numeric" { // an export's empty cell, which no query of the daemon finds
				fits = false
			}

			request := asking(b.list(1, id+":10", "+48h", "+50h"))
			request.DryRun = true

			if _, err := b.Create(t.Context(), request); fits {
				b.succeeds(err)
			} else {
				b.wantRefused(err, "`"+typ+"`", "cannot hold "+id+".")
			}
		}
	}
}

func TestWithoutAStockViewTheOrderTableDecidesWhichIDsFit(t *testing.T) {
	t.Parallel()

	b := newBench(t)
	saletest.Exec(t, b.owner, `DROP VIEW seckill.stock_evidence;
		CREATE TABLE public.orders (id bigint, reservation text, product bigint);
		UPDATE seckill.order_table SET relation = 'public.orders', columns = '{"sku_id": "product"}'`)

	for id, refusal := range map[string]string{"NaN": "cannot hold NaN.", "0017": "writes 0017 as 17.", "17": ""} {
		request := asking(b.list(1, id+":10", "+48h", "+50h"))
		request.DryRun = true

		if _, err := b.Create(t.Context(), request); refusal == "" {
			b.succeeds(err)
		} else {
			b.wantRefused(err, refusal)
		}
	}
}
