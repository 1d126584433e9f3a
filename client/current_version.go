package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

var errVersionUnknown = errors.New("the gateway does not know the version on sale yet")

// mayLagBehind reports whether the source may have yet to learn of a version that other gateways already sell.
// A listed catalog never learns of one: all that it lists is searched, and the rest is not on sale.
func (g *Gateway) mayLagBehind() bool {
	_, listed := g.source.(*Catalog)
	return !listed
}

// versionCheck asks whether a SKU has a newer version than those that were searched.
type versionCheck struct {
	newest reservation.Scope // the first bucket of the highest searched version
	err    error             // set if it has, or if that is unknown
}

// checkVersions rereads current_version for checks of one activity.
func (g *Gateway) checkVersions(ctx context.Context, checks ...*versionCheck) {
	current, err := g.currentVersion(ctx, checks[0].newest)
	pipe, successors := g.redis.Pipeline(), map[reservation.Scope]successorReads{}
	for _, c := range checks {
		if _, asked := successors[c.newest]; c.newest.Version < current && !asked {
			onSale := c.newest
			onSale.Version = current
			successors[c.newest] = successorReads{pipe.Exists(ctx, g.keys.Meta(onSale)), pipe.HGet(ctx, g.keys.Meta(c.newest), "next_version")}
		}
	}

	unproven := g.master.run(ctx, pipe, checks[0].newest)

	for _, c := range checks {
		c.err = err
		if reads, behind := successors[c.newest]; behind {
			c.err = readsFailed(ctx, g.redis, cmp.Or(reads.verdict(current), unproven))
		}
	}
}

// successorReads show whether a SKU took part in a roll. One that was skipped keeps answering from its last version.
type successorReads struct {
	onSale *redis.IntCmd    // whether it has the current version
	next   *redis.StringCmd // the version after ours, which shows the same if Redis has lost that
}

func (r successorReads) verdict(current int64) error {
	next, err := r.next.Int64()
	if errors.Is(err, redis.Nil) {
		next, err = current+1, nil
	}
	if err := errors.Join(err, r.onSale.Err()); err != nil {
		return fmt.Errorf("read version %d: %w", current, err)
	}
	if r.onSale.Val() > 0 || next <= current {
		return fmt.Errorf("%w: current_version is %d", errVersionUnknown, current)
	}
	return nil
}

// currentVersion reads that of the scope's activity. It is 0 if the key is missing, and after an error.
func (g *Gateway) currentVersion(ctx context.Context, of reservation.Scope) (int64, error) {
	key := g.keys.CurrentVersion(of.ActivityID)
	pipe := g.redis.Pipeline()
	read := pipe.Get(ctx, key)
	unproven := g.master.run(ctx, pipe, of)

	err := cmp.Or(unproven, read.Err())
	if errors.Is(err, redis.Nil) {
		return 0, nil
	}
	if err != nil {
		return 0, readsFailed(ctx, g.redis, fmt.Errorf("read %s: %w", key, err))
	}
	version, err := reservation.ParseNumber(read.Val())
	if err != nil {
		return 0, fmt.Errorf("read %s: %w", key, err)
	}
	return version, nil
}

// confirmRefusal withholds a retry's refusal while the request may have won in a version that this gateway does not
// know yet.
func (g *Gateway) confirmRefusal(ctx context.Context, t *try) {
	if !g.needsConfirmation(t) {
		return
	}
	check := &versionCheck{newest: t.newest}
	err := g.retryReads.versions.do(ctx, t.newest.ActivityID, check, 1, g.readWait())
	if err == nil {
		err = check.err
	}
	if err != nil {
		t.answer.ReserveReply = lua.ReserveReply{Code: noCode}
		t.searchFailed(ctx, err)
	}
}

// needsConfirmation excludes a new SOLD_OUT, which shows that the bucket is still open.
func (g *Gateway) needsConfirmation(t *try) bool {
	a := t.answer
	refused := a.Err == nil && !a.Local && a.Code != lua.ReserveAccepted
	return !a.Request.FirstAttempt && refused && (a.Replay || a.Code != lua.ReserveSoldOut) && g.mayLagBehind()
}
