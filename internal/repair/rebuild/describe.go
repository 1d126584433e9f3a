package rebuild

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/pg/connstring"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

var stepPhrases = map[Step]string{
	Wait: "rebuild.step_wait", RecordStart: "rebuild.step_start", CreateKeys: "rebuild.step_keys", ReplayTransfers: "rebuild.step_transfers",
	RestoreOrders: "rebuild.step_orders", Verify: "rebuild.step_verify", Reopen: "rebuild.step_reopen",
}

// Text describes the progress in one line.
func (p Progress) Text() texts.Text {
	line := texts.Say("rebuild.step", "step", int(p.Step), "steps", int(Reopen), "what", texts.Say(stepPhrases[p.Step]))
	if p.Detail.IsZero() {
		return line
	}
	return texts.Say("labelled", "label", line, "text", p.Detail)
}

// Confirmation says what the operator vouches for. Redis has lost the record by which the daemon would check it.
func (p *Plan) Confirmation() texts.Text {
	return texts.Sentences(p.NoConsumer, texts.Say("rebuild.confirm", "redis", p.Redis, "postgres", p.Postgres))
}

// Summary counts the versions that were rebuilt, or in a preview can be.
func (p *Plan) Summary() texts.Text {
	switch {
	case len(p.Versions) == 0:
		return texts.Say("rebuild.nothing", "activity", p.ActivityID)
	case len(p.with(Refused)) == len(p.Versions):
		return texts.Say("rebuild.refused", "activity", p.ActivityID)
	case p.Approvable():
		planned := texts.Say("rebuild.planned", "n", len(p.Versions), "count", len(p.with(Planned)), "activity", p.ActivityID)
		if slices.ContainsFunc(p.with(Planned), (*Version).unfinished) {
			return texts.Sentences(texts.Say("rebuild.interrupted"), planned)
		}
		return planned
	default:
		return texts.Say("rebuild.done", "n", len(p.Versions), "count", len(p.with(Rebuilt)), "activity", p.ActivityID)
	}
}

// Counted reports whether the version's numbers are known.
func (v *Version) Counted() bool { return v.Outcome != Refused }

// describeStates says which state each planned version has after its rebuild.
func (b *Rebuilder) describeStates(ctx context.Context, p *Plan) error {
	registered, err := b.postgres.Registry.Scopes(ctx, pgstore.ScopeFilter{ActivityID: p.ActivityID, Live: true})
	if err != nil {
		return err
	}

	pauses, err := b.postgres.Registry.Pauses(ctx, registered)
	rebuilt := setOf(p.scopes())
	states := map[reservation.VersionID][]texts.Text{}
	for _, bucket := range registered {
		id := bucket.Scope.VersionID()
		state := stateAfter(bucket, pauses[bucket.Scope])
		if rebuilt[bucket.Scope] && !slices.Contains(states[id], state) {
			states[id] = append(states[id], state)
		}
	}

	for _, v := range p.with(Planned) {
		v.Detail = texts.Clauses(states[v.VersionID]...)
		v.awaitsShop = slices.Contains(states[v.VersionID], texts.Say("rebuild.imported"))
		v.Detail = texts.Clauses(v.Detail, v.restocks)
		if n := len(v.holders[missingOrder]); n > 0 {
			v.Detail = texts.Clauses(v.Detail, texts.Say("rebuild.orders_missing", "n", n))
		}
	}

	return err
}

func stateAfter(bucket pgstore.RegisteredScope, pauses pgstore.Pauses) texts.Text {
	others := pauses.WithoutRebuilds()
	switch {
	case len(others) > 0:
		return sales.PausedBy(others[0])
	case bucket.State != reservation.ScopeActive && !pauses.OnlyRebuild():
		return texts.Say("rebuild.stays", "bucket", bucket.Scope.Bucket, "state", bucket.State)
	case !bucket.DrainedAt.IsZero():
		return texts.Say("rebuild.drained")
	case bucket.Imported:
		return texts.Say("rebuild.imported")
	default:
		return texts.Say("rebuild.open")
	}
}

func heldText(scope reservation.Scope) texts.Text {
	return texts.Say("rebuild.held", "flags", texts.VersionFlags(scope.VersionID()))
}

func (b *Rebuilder) partlyLostText(scope reservation.Scope) texts.Text {
	return texts.Say("rebuild.partly_lost", "keys", strings.TrimSuffix(b.redis.Keys().Meta(scope), "meta")+"*",
		"command", Overrides{DiscardKeys: true, IgnoreBacklog: b.IgnoreBacklog}.command(scope.ActivityID))
}

func kindText(id string) texts.Text { return texts.Named(texts.Kind(id, texts.About{}).Title, id) }

func redisAddress(c config.Redis) string {
	return strings.TrimSpace(fmt.Sprintf("%s %s/%d %s*", c.Sentinel.Master, strings.Join(c.Addrs, ","), c.DB, c.KeyPrefix))
}

// postgresAddress omits the credentials.
func postgresAddress(c config.Postgres) string {
	parsed, err := connstring.Conn(c.CurrentURL())
	if err != nil {
		return "postgres.url"
	}
	return net.JoinHostPort(parsed.Host, strconv.Itoa(int(parsed.Port))) + "/" + parsed.Database
}

// Numbers says how the version's units are divided.
func (v *Version) Numbers() texts.Text {
	return texts.Say("rebuild.numbers", "units", v.Units, "sold", v.Sold, "left", v.Left)
}
