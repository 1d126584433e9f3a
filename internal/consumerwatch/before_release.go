package consumerwatch

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// Hold is part of [worker.SanityChecks]. Before row 14 releases a reservation, it makes sure that the rules were applied with that
// reservation counted, and holds it back if they cannot be. It also marks the releases that an operator has approved.
func (d *Detector) Hold(ctx context.Context, cases []worker.Case, tally *worker.Tally) (free, held []worker.Case) {
	silent, free := worker.Split(cases, func(c *worker.Case) bool {
		return c.Action.Verb == reservation.VerbRelease && c.Action.Cause == worker.CauseConsumed && !c.Input.Member.Reservation.Status.Releasing()
	})
	if err := d.markApproved(ctx, silent); err != nil {
		tally.Failed(err)
		return free, silent
	}
	for len(silent) > 0 {
		id := silent[0].Member().Scope.ActivityID
		var alike []worker.Case
		alike, silent = worker.Split(silent, func(c *worker.Case) bool { return c.Input.Member.Scope.ActivityID == id })
		cleared, unchecked := worker.Split(alike, func(c *worker.Case) bool { return c.BeyondLimit || d.wasChecked(c) })
		free = append(free, cleared...)
		if err := d.check(ctx, id, unchecked); err != nil {
			tally.Failed(fmt.Errorf("releases in activity %s wait until its silent reservations can be counted: %w", id, err))
			held = append(held, unchecked...)
		} else {
			free = append(free, unchecked...)
		}
	}
	return free, held
}

func (d *Detector) markApproved(ctx context.Context, cases []worker.Case) error {
	ids := make([]string, len(cases))
	for i := range cases {
		ids[i] = cases[i].Input.Member.ID
	}
	approvals, err := d.Postgres.Tasks.ApprovedReleases(ctx, ids)
	for i, id := range ids {
		cases[i].BeyondLimit = approvals.Cover(id, cases[i].Input.Member.Reservation.LastAttemptMS())
	}
	return err
}

var errInconclusive = errors.New("RocketMQ cannot locate too many of its messages; run `reconciler doctor`")

// check applies the rules for releases that no early check has counted, as after a restart or with POP consumers.
func (d *Detector) check(ctx context.Context, id string, cases []worker.Case) error {
	if len(cases) == 0 || d.Limit().Percent >= 100 {
		return nil
	}
	evaluation, err := d.evaluate(ctx)
	if err != nil {
		return err
	}
	g := d.newGroup(d.GroupOf(id), evaluation.Open())
	running := slices.DeleteFunc(worker.ScopesOf(cases), g.halted)
	if len(running) == 0 {
		return nil
	}
	if err := g.readStock(ctx, id); err != nil {
		return err
	}
	for _, s := range running {
		if err := g.unreachable[s]; err != nil {
			return err
		}
	}
	result, err, _ := d.scans.Do(strconv.Itoa(g.index), func() (any, error) { return g.scanAndHalt(ctx) })
	if unclear, _ := result.(map[string]bool); err == nil && unclear[id] {
		return errInconclusive
	}
	return err
}

// scanAndHalt is [group.haltIfSilent] without the result of an early check.
func (g *group) scanAndHalt(ctx context.Context) (unclear map[string]bool, _ error) {
	activities, err := g.listActivities(ctx)
	if err == nil {
		err = g.readStock(ctx, activities...)
	}
	if err != nil {
		return nil, err
	}
	var occupied []reservation.Scope
	indexed := 0
	for _, id := range activities {
		for _, s := range g.scopes[id] {
			if n := int(g.stock[s].Expiry); n > 0 {
				occupied = append(occupied, s)
				indexed += n
			}
		}
	}
	if err := g.readReleases(ctx); err != nil || g.limit.alwaysAllows(indexed+len(g.released)) {
		return nil, err
	}
	if err := g.walkUndecided(ctx, occupied, g.addUnanswered); err != nil {
		return nil, err
	}
	for s, all := range g.unanswered { // a reservation that was deferred during the walk is met twice
		slices.SortFunc(all, func(x, y worker.Unanswered) int { return strings.Compare(x.ID, y.ID) })
		g.unanswered[s] = slices.CompactFunc(all, func(x, y worker.Unanswered) bool { return x.ID == y.ID })
	}
	if unclear, err = g.haltIfSilent(ctx); err == nil {
		g.remember(unclear)
	}
	return unclear, err
}

// walkUndecided reads the scopes' undecided reservations. If time runs out, the oldest of each bucket stand for the rest.
func (g *group) walkUndecided(ctx context.Context, scopes []reservation.Scope, handle worker.Handler) error {
	limits := g.Fencer.Limits
	limits.Items = math.MaxInt
	reading := worker.NewTally()
	walk := worker.Walk{Index: reservation.ReservationExpiry, All: true}
	walk.Each(ctx, g.Fencer.Pager, scopes, limits, reading, handle)
	if reading.HasFailed() {
		return reading.Err()
	}
	return nil
}

func (g *group) addUnanswered(ctx context.Context, pages []reservation.Page, tally *worker.Tally) {
	var inputs []reservation.Input
	var nowMS int64
	policy := g.Fencer.Policy()
	for _, page := range pages {
		nowMS = max(nowMS, page.NowMS)
		for _, m := range page.Members {
			if m.Malformed == nil && (m.Reservation.Status == reservation.StatusEnqueued || m.Reservation.Status.Unsent()) {
				inputs = append(inputs, reservation.Input{Member: m, NowMS: page.NowMS, Policy: policy})
			}
		}
	}
	inputs = g.unclaimed(ctx, inputs, tally)
	var queries []reservation.MessageQuery
	for i := range inputs {
		if worker.UnansweredOf(&inputs[i]).Overdue {
			queries = append(queries, inputs[i].Member.InScope().MessageQuery())
		}
	}
	messages := g.Fencer.Messages.Gather(ctx, nowMS, queries)
	for _, in := range g.unclaimed(ctx, inputs, tally) { // the consumer may have answered meanwhile
		in.Messages = messages[in.Member.Reservation.MessageID]
		g.unanswered[in.Member.Scope] = append(g.unanswered[in.Member.Scope], worker.UnansweredOf(&in))
	}
}

func (g *group) unclaimed(ctx context.Context, inputs []reservation.Input, tally *worker.Tally) []reservation.Input {
	ids := make([]string, len(inputs))
	for i := range inputs {
		ids[i] = inputs[i].Member.ID
	}
	orders := worker.ReadOrders(ctx, g.Fencer.Claims, ids, tally)
	return slices.DeleteFunc(inputs, func(in reservation.Input) bool { return orders.Of(in.Member).State != reservation.OrderNone })
}

// checked is the silent reservations that a consumer group's last check counted. It saves their releases another scan.
type checked struct {
	ids map[string]bool
	at  time.Time
}

func (c checked) stale() bool { return time.Since(c.at) > 30*time.Second }

func (g *group) remember(unclear map[string]bool) {
	counted := g.unanswered.where(func(s reservation.Scope, u worker.Unanswered) bool {
		return u.Silent() && g.unreachable[s] == nil && !unclear[s.ActivityID]
	})
	c := checked{ids: counted.idSet(), at: time.Now()}
	if len(c.ids) == 0 {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.checked == nil {
		g.checked = map[int]checked{}
	}
	g.checked[g.index] = c
}

func (d *Detector) wasChecked(k *worker.Case) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.checked[d.GroupOf(k.Input.Member.Scope.ActivityID)]
	return c.ids[k.Input.Member.ID] && !c.stale()
}

func (d *Detector) forgetStale() {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.checked, func(_ int, c checked) bool { return c.stale() })
}
