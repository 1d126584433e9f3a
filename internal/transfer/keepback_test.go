package transfer_test

import (
	"context"
	"slices"
	"testing"

	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reservation"
)

// keepingBack makes every bucket keep this many units back.
type keepingBack int64

func (k keepingBack) Deviations(_ context.Context, scopes []reservation.Scope) []transfer.Deviation {
	return slices.Repeat([]transfer.Deviation{{KeepBack: int64(k)}}, len(scopes))
}

func TestPlannedTransfersLeaveWhatIsKeptBack(t *testing.T) {
	t.Parallel()
	onEach(t, func(t *testing.T, open func(...int64) *world) {
		t.Helper()
		w := open(10, 10)
		w.plan(0, 1, 5)
		w.plan(0, 1, 5)
		worker := w.worker()
		for _, c := range []struct{ keep, left int64 }{{6, 10}, {5, 5}, {0, 0}} {
			worker.Drift = keepingBack(c.keep)
			if _, err := worker.Pass(t.Context()); err != nil || w.stock(0).Available != c.left {
				t.Errorf("keeping %d back: %d left, %v; want %d", c.keep, w.stock(0).Available, err, c.left)
			}
		}
	})
}

func TestADeficitIsFilledWithWhatIsNotKeptBack(t *testing.T) {
	t.Parallel()
	onEach(t, func(t *testing.T, open func(...int64) *world) {
		t.Helper()
		w := open(1, 5, 3, 2)
		f := transfer.Filler{Planner: w.planner(), Worker: w.worker(), Actor: "test"}
		f.Planner.Drift, f.Worker.Drift = keepingBack(2), keepingBack(2)
		if came, err := f.FillDeficit(t.Context(), w.key.Scope(0), 5); err != nil || came != 4 {
			t.Errorf("%d units came, %v; want 4", came, err)
		}
	})
}
