package sales

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/reservation"
)

// Each check in this file returns a likely typing error with its remedy, or "".

func (a activity) skippedNumbers(next int64) string {
	if a.newest == stores.NoVersion || next <= a.newest+1 {
		return ""
	}
	return fmt.Sprintf("activity %s would jump from version %d to %d, and no lower number could be sold afterwards: did you mean %d?",
		a.id, a.newest, next, a.newest+1)
}

func (a activity) replacesForeignSale(next int64) string {
	if a.foreign == stores.NoVersion || next <= a.foreign {
		return ""
	}
	return fmt.Sprintf("version %d would replace version %d of activity %s for good, which this database does not know and which may be another environment's sale: "+
		"use another activity id, redis.db or redis.key_prefix; if the sale is yours, `reconciler scope import` it first", next, a.foreign, a.id)
}

func neverCurrent(v reservation.Version, next int64) string {
	if v.Version >= next {
		return ""
	}
	return fmt.Sprintf("nobody could buy version %d of activity %s, since gateways sell only the highest, %d: use %d to join it, or %d to replace it",
		v.Version, v.ActivityID, next, next, next+1)
}

func pastEnd(ends time.Time) string {
	if now := time.Now(); !ends.After(now) {
		return fmt.Sprintf("the end %s is in the past (now is %s), so nothing would be sold: check year, day and zone",
			ends.Format(time.RFC3339), now.In(ends.Location()).Format(time.RFC3339))
	}
	return ""
}

func lastYearsStart(starts, ends time.Time) string {
	now := time.Now()
	if meant := starts.AddDate(1, 0, 0); now.Sub(starts) > longSale && meant.After(now) && meant.Before(ends) && ends.Sub(meant) < longSale {
		return fmt.Sprintf("the start %s is a year before the end, so the sale would open at once: did you mean %s?",
			starts.Format(time.RFC3339), meant.Format(time.RFC3339))
	}
	return ""
}

// interruption warns if a running sale would stop while none of the new versions sells.
func interruption(old Offer, created []Offer) string {
	selling := old.Before == stores.OnSale || old.Before == stores.WritesRefused // it sells again once Redis recovers
	if !selling || slices.ContainsFunc(created, func(o Offer) bool { return o.After == stores.OnSale }) {
		return ""
	}
	return fmt.Sprintf("%s is on sale and would stop at once, and the new version would not sell (%s): correct the new one, create it after %s, or close the old one first",
		old.VersionID, created[0].After.Words(), old.EndsAt.Format(time.RFC3339))
}

// PreviewRoll returns the mistakes and slips of a roll, without offers.
func (m *Manager) PreviewRoll(ctx context.Context, r Roll) (Preview, error) {
	var p Preview
	if r.To != 0 {
		a, err := m.readActivity(ctx, r.ActivityID)
		if err != nil {
			return p, err
		}
		p.slip(a.skippedNumbers(r.To))
	}
	if r.Ends != nil {
		p.mistake(pastEnd(r.Ends.At)) // the old version would be closed for one that never sells
		p.slip(lastYearsStart(cmp.Or(r.Starts, &Instant{At: time.Now()}).At, r.Ends.At))
	}
	return p, nil
}
