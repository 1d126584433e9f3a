package transfer

import (
	"context"
	"fmt"
	"slices"
	"sort"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// OfLevel reports whether the move withholds or restores units. It then belongs to no transfer, and the bucket's withheld
// units stand in for the marker: OUT raises them to Target, and IN lowers them to -Target.
func (m Move) OfLevel() bool { return m.TransferID == "" }

// Taken is the sum of the buckets' withheld units.
func (b Books) Taken() (units int64) {
	for _, r := range b.Buckets {
		units += r.Withheld
	}
	return units
}

// Untaken is how many units the buckets must still take to reach the version's level. Below zero, they have taken more.
func (b Books) Untaken() int64 { return b.Version.Level - b.Taken() }

// Adjustable returns the buckets that can take units or give them back.
func (b Books) Adjustable() (buckets []int64) {
	for _, bucket := range b.Version.Buckets {
		r := b.Buckets[bucket.ID]
		closed := bucket.State == reservation.ScopeClosed || r.State == reservation.ScopeClosed

		if !closed && !bucket.Held && r.complete() && r.Initial == r.Available+r.Reserved {
			buckets = append(buckets, bucket.ID)
		}
	}
	return buckets
}

// CheckLevel refuses a change of the level that the buckets could not follow.
func (b Books) CheckLevel() error {
	if err := b.checkSum(); err != nil {
		return err
	}
	if len(b.Adjustable()) == 0 {
		return RefuseSupply(texts.Say("supply.no_open_bucket"))
	}
	return nil
}

// Withholdings returns the moves that bring the buckets toward the level, as far as they have units available. The fullest give first.
func (b Books) Withholdings(buckets []int64) (moves []Move) {
	available := make([]int64, len(buckets))
	var all int64
	for i, id := range buckets {
		available[i] = b.Buckets[id].Available
		all += available[i]
	}

	for i, units := range takeFromFullest(available, max(all-b.Untaken(), 0)) {
		if id := buckets[i]; units > 0 {
			moves = append(moves, Move{Scope: b.Version.Key.Scope(id), Leg: LegOut, Target: b.Buckets[id].Withheld + units})
		}
	}
	return moves
}

// Restorations returns the moves by which the buckets give so many withheld units back.
func (b Books) Restorations(buckets []int64, units int64) (moves []Move) {
	for i, share := range b.withheldShares(buckets, units) {
		if id := buckets[i]; share > 0 {
			moves = append(moves, Move{Scope: b.Version.Key.Scope(id), Leg: LegIn, Target: share - b.Buckets[id].Withheld})
		}
	}
	return moves
}

// withheldShares divides units among the buckets, so that those that have withheld most give first. Of 6 units, buckets with
// 8, 4 and 0 give 5, 1 and 0.
//
// A reading between two of the resulting moves leads to the same targets. So two daemons at once restore no unit twice.
func (b Books) withheldShares(buckets []int64, units int64) []int64 {
	if units <= 0 || len(buckets) == 0 {
		return nil
	}

	taken := make([]int64, len(buckets))
	for i, id := range buckets {
		taken[i] = b.Buckets[id].Withheld
	}
	above := func(line int64) (sum int64) {
		for _, n := range taken {
			sum += max(n-line, 0)
		}
		return sum
	}

	// All buckets come down to one line: the lowest that frees no more than the units.
	lowest := slices.Max(taken) - units
	line := lowest + int64(sort.Search(int(units), func(i int) bool { return above(lowest+int64(i)) <= units }))
	rest := units - above(line)

	shares := make([]int64, len(buckets))
	for i, n := range slices.Backward(taken) {
		shares[i] = max(n-line, 0)
		if rest > 0 && n >= line {
			shares[i]++
			rest--
		}
	}
	return shares
}

// withholdings leaves a bucket to its rebuild, which first gives the orders their units.
func withholdings(b Books) []Move {
	return b.Withholdings(slices.DeleteFunc(b.Adjustable(), func(id int64) bool {
		registered, _ := b.bucket(id)
		return registered.Rebuilding
	}))
}

// withhold takes the units that versions lack of their level, as after a crash or a failover of Redis. It never gives any back,
// since a level that PostgreSQL has lost looks like one that was lowered. Only a count can tell, so package allocator does that.
func (r *cycle) withhold(ctx context.Context, f Filter) error {
	if len(r.belowLevel) == 0 {
		return nil
	}

	// The level was read before the buckets, which may have restored units in between.
	versions, err := r.worker.Journal.Versions(ctx, f)
	if err != nil {
		return fmt.Errorf("read the levels of withheld units: %w", err)
	}

	var moves []Move
	for _, now := range versions {
		if b, below := r.belowLevel[now.Key]; below && b.Version.Level == now.Level {
			moves = append(moves, withholdings(b)...)
		}
	}

	for i, o := range r.worker.Stocks.MoveUnits(ctx, moves) {
		if o.Err != nil {
			r.tally.Failed(fmt.Errorf("withhold units of %s: %w", moves[i].Scope, o.Err))
		} else if o.Changed {
			r.acted = true
			r.tally.Did(DoneToppedUp, 1)
		}
	}
	return nil
}
