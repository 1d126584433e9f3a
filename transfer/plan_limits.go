package transfer

import (
	"context"
	"fmt"

	"github.com/seckill/reconciler/reservation"
)

// MostPerBucket bounds the transfers of one bucket in one version, since each
// pass reads the markers of all of them.
const MostPerBucket = 1000

// check returns an error if the books forbid the transfer.
func (r Request) check(b Books, fillsDeficit bool) error {
	switch {
	case b.Version.Count < 2:
		return r.refuse("the version has one bucket")
	case r.Donor == r.Receiver:
		return r.refuse("a bucket cannot give units to itself")
	case r.Amount < 1 || r.Amount >= reservation.MaxNumber:
		return r.refuse("the amount is not a number of units")
	}
	for _, side := range []struct {
		bucket int64
		name   string
	}{{r.Donor, "the giving bucket"}, {r.Receiver, "the receiving bucket"}} {
		reading, there := b.Buckets[side.bucket]
		registered, transfers := b.bucket(side.bucket)
		switch {
		case !there:
			return r.refuse("%s is not part of the version, which has %d", side.name, b.Version.Count)
		case registered.Held:
			return r.refuse("a person holds %s", side.name)
		case transfers >= MostPerBucket:
			return r.refuse("%s has %d transfers in this version already, which is the limit: to move more, roll the sale to a new version", side.name, transfers)
		case reading.Err == nil && reading.State != "" && !takesPart(reading.State, fillsDeficit):
			return r.refuse("%s is %s: only ACTIVE and PAUSED buckets take part, and CLOSED ones for as many units as the receiving bucket's orders lack", side.name, reading.State)
		}
	}
	if err := b.Check(); err != nil {
		return err
	}
	if b.Difference() != 0 {
		return r.refuse("%v: %d units, %+d in transit, %d allocated; run `reconciler reconcile` first",
			errSum, b.Initial(), b.InTransit(), b.Version.Total())
	}
	return nil
}

// bucket finds what is registered of a bucket, and counts its transfers.
func (b Books) bucket(id int64) (registered Bucket, transfers int) {
	for _, one := range b.Version.Buckets {
		if one.ID == id {
			registered = one
		}
	}
	for _, t := range b.Version.Transfers {
		if t.Donor == id || t.Receiver == id {
			transfers++
		}
	}
	return registered, transfers
}

// spares returns how many of the requested units the donor can spare. It refuses if that is not
// all of them, unless partWillDo.
func (p *Planner) spares(ctx context.Context, r Request, b Books, partWillDo bool) (int64, error) {
	d := p.Drift.Deviations(ctx, []reservation.Scope{r.Key.Scope(r.Donor)})[0]
	switch spare := d.spare(r.Amount, b.Buckets[r.Donor].Available); {
	case d.Err != nil:
		return 0, fmt.Errorf("cannot tell whether the giving bucket's own orders need its units: %w", d.Err)
	case d.Units < 0:
		return 0, r.refuse("the giving bucket has lost %d reservations, whose units it needs: run `reconciler reconcile --repair` first", -d.Units)
	case spare == 0, spare < r.Amount && !partWillDo:
		return 0, r.refuse("the giving bucket can spare %d units, because %d orders of an unknown version may be its own: name their version first (task order_without_version)",
			spare, d.KeepBack)
	default:
		return spare, nil
	}
}

// MayTransfer reports whether both buckets are below [MostPerBucket].
func (v Version) MayTransfer(donor, receiver int64) bool {
	_, ofDonor := Books{Version: v}.bucket(donor)
	_, ofReceiver := Books{Version: v}.bucket(receiver)
	return max(ofDonor, ofReceiver) < MostPerBucket
}
