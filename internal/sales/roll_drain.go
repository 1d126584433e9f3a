package sales

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/texts"
)

// defaultDrain is how long a roll of shop.stock waits for queued buyers, unless [Roll].Wait is set.
const defaultDrain = 30 * time.Second

// DrainLimit is how long the roll would wait for queued buyers.
func (r Roll) DrainLimit() time.Duration { return cmp.Or(r.Wait, defaultDrain) }

// ErrBuyersQueued means that the operator chose not to drop queued buyers.
var ErrBuyersQueued = errors.New("buyers are still queued")

// drainAndClose lets queued buyers get their orders before shop.stock is capped, which refuses them.
func (c closing) drainAndClose(ctx context.Context, versions []ending) error {
	queued, err := c.queuedBuyers(ctx, versions)
	if err != nil {
		return err
	}
	deadline := time.Now().Add(c.roll.DrainLimit())
	if len(queued) > 0 && !slices.ContainsFunc(versions, ending.closedByRoll) {
		if err := c.drainPaused(ctx, versions, deadline); err != nil {
			return c.backOut(ctx, err)
		}
	}
	if err := c.closeAll(ctx, versions); err != nil {
		return err
	}
	// Buyers may have come since the first check, or an interrupted roll may have left some.
	dropped, err := c.drain(ctx, versions, deadline)
	if dropped > 0 {
		c.roll.notef("%s", texts.Say("roll.drops", "n", dropped))
	}
	return err
}

// drainPaused drains the queue while the sale can still be resumed.
func (c closing) drainPaused(ctx context.Context, versions []ending, deadline time.Time) error {
	if _, err := c.stop(ctx, versions); err != nil {
		return err
	}
	left, err := c.drain(ctx, versions, deadline)
	if err != nil {
		return err
	}
	if left > 0 && c.roll.MayDrop != nil && !c.roll.MayDrop(left) {
		return fmt.Errorf("%d %w", left, ErrBuyersQueued)
	}
	for _, v := range versions { // a sale may have ended meanwhile
		if err := c.roll.successor(v.last, 0).Validate(); err != nil && !v.moved {
			return fmt.Errorf("SKU %s: %w", v.last.SKUID, err)
		}
	}
	_, err = c.stop(ctx, versions) // fails if somebody has resumed the sale
	return err
}

// drain returns how many buyers of the stopped versions are still queued at the deadline.
func (c closing) drain(ctx context.Context, versions []ending, deadline time.Time) (int, error) {
	queued, err := c.queuedBuyers(ctx, versions)
	for err == nil && len(queued) > 0 && time.Now().Before(deadline) {
		c.roll.waiting(texts.Say("roll.drains", "n", len(queued)))
		if _, err := nextPoll(ctx, time.After(time.Until(deadline))); err != nil {
			return 0, err
		}
		queued, err = c.unanswered(ctx, queued)
	}
	return len(queued), err
}
