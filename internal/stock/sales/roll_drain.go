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

// draining is the part of a roll that lets queued buyers get their orders before shop.stock is capped, which refuses them.
type draining struct {
	closing
	versions []ending
	queue    *queue
	deadline time.Time // zero until the first wait
	notedAt  time.Time
	agreed   int // how many buyers the operator has agreed to drop
}

func (c closing) drainAndClose(ctx context.Context, versions []ending) error {
	d := &draining{closing: c, versions: versions, queue: c.newQueue(c.roll), notedAt: time.Now()}
	if !slices.ContainsFunc(versions, ending.closedByRoll) {
		if err := d.beforeClose(ctx); err != nil {
			return c.backOut(ctx, err)
		}
	}
	if err := c.closeAll(ctx, versions); err != nil {
		return err
	}
	// Buyers may have come since the first check, or an interrupted roll may have left some.
	if err := d.drain(ctx); err != nil {
		return err
	}
	if n := len(d.queue.awaited); n > 0 {
		c.roll.notef("%s", texts.Say("roll.drops", "n", n))
	}
	if n := len(d.queue.silent); n > 0 {
		c.roll.notef("%s", texts.Say("roll.drops_silent", "n", n))
	}
	return nil
}

// beforeClose drains the queue while the sale can still be resumed. It pauses only for buyers who can expect an answer.
func (d *draining) beforeClose(ctx context.Context) error {
	if err := d.queue.read(ctx, d.versions); err != nil {
		return err
	}
	if silent := len(d.queue.silent); silent > 0 {
		if err := d.confirmDrop(silent); err != nil {
			return err
		}
		if err := d.queue.read(ctx, d.versions); err != nil { // the sale went on during the prompt
			return err
		}
	}
	if len(d.queue.awaited) > 0 {
		if err := d.drainPaused(ctx); err != nil {
			return err
		}
	}
	for _, v := range d.versions { // a sale may have ended meanwhile
		if err := d.roll.successor(v.last, 0).Validate(); err != nil && !v.moved {
			return fmt.Errorf("SKU %s: %w", v.last.SKUID, err)
		}
	}
	return nil
}

func (d *draining) drainPaused(ctx context.Context) error {
	if _, err := d.stop(ctx, d.versions); err != nil {
		return err
	}
	if err := d.drain(ctx); err != nil {
		return err
	}
	if err := d.confirmDrop(len(d.queue.awaited) + len(d.queue.silent)); err != nil {
		return err
	}
	_, err := d.stop(ctx, d.versions) // fails if somebody has resumed the sale
	return err
}

func (d *draining) confirmDrop(buyers int) error {
	if buyers > d.agreed && d.roll.MayDrop != nil && !d.roll.MayDrop(buyers) {
		return fmt.Errorf("%d %w", buyers, ErrBuyersQueued)
	}
	d.agreed = buyers
	return nil
}

// drain waits for the buyers of the stopped versions. All its calls share one deadline.
func (d *draining) drain(ctx context.Context) error {
	if d.deadline.IsZero() {
		d.deadline = time.Now().Add(d.roll.DrainLimit())
	}
	err := d.queue.read(ctx, d.versions)
	for err == nil && len(d.queue.awaited) > 0 && time.Now().Before(d.deadline) {
		d.roll.waiting(texts.Say("roll.drains", "n", len(d.queue.awaited)))
		if _, err := nextPoll(ctx, time.After(time.Until(d.deadline))); err != nil {
			return err
		}
		before := len(d.queue.awaited)
		if err = d.queue.refresh(ctx); err == nil && len(d.queue.awaited) < before {
			err = d.noteProgress(ctx, d.versions, &d.notedAt)
		}
	}
	return err
}
