package worker_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// walkBatches walks thirteen batches of four members.
func walkBatches(ctx context.Context, start worker.Starter, handle worker.Handler) *worker.Tally {
	shelf, all := fill(52)
	walk, tally := worker.Walk{Index: reservation.SendPending, Start: start}, worker.NewTally()
	walk.Each(ctx, shelf, all, worker.Limits{Batch: 4, Items: 100, Time: time.Hour}, tally, handle)
	return tally
}

func TestBatchesOverlapAndLoseNoCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		count := func(page reservation.Page, tally *worker.Tally) {
			for _, m := range page.Members {
				tally.Decided(m, reservation.Action{Row: 2, Task: &reservation.Task{Kind: "kind", Cause: "cause"}}, true)
				tally.Did(worker.DoneDeferred, 1)
				tally.Failed(errors.New(m.ID))
			}
			tally.Skipped(page.Scope, errors.New("damaged"))
		}
		want := worker.NewTally()
		walkBatches(t.Context(), nil, func(_ context.Context, pages []reservation.Page, _ *worker.Tally) { count(pages[0], want) })

		began := time.Now()
		got := walkBatches(t.Context(), worker.Start, func(_ context.Context, pages []reservation.Page, tally *worker.Tally) {
			time.Sleep(time.Second)
			count(pages[0], tally)
		})
		if took := time.Since(began); took != 5*time.Second {
			t.Errorf("took %s, want 5s: one batch alone, then three at a time", took)
		}
		shown := func(x *worker.Tally) []any {
			return []any{x.Counts(), x.Sorted(), x.Tasks(), x.Err().Error(), x.Complete}
		}
		if diff := cmp.Diff(shown(want), shown(got)); diff != "" {
			t.Errorf("-want +got:\n%s", diff)
		}
	})
}

func TestAPanicInABatchEndsThePassAfterTheOtherBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var running atomic.Int32
		defer func() {
			if v := fmt.Sprint(recover()); !strings.HasPrefix(v, "a defect") || running.Load() != 0 {
				t.Errorf("recovered %q with %d batches still running", v, running.Load())
			}
		}()
		walkBatches(t.Context(), worker.Start, func(_ context.Context, pages []reservation.Page, _ *worker.Tally) {
			running.Add(1)
			defer running.Add(-1)
			time.Sleep(time.Second)
			if pages[0].Members[0].ID == "r000004" {
				panic("a defect")
			}
			time.Sleep(time.Second)
		})
	})
}

func TestSlowBatchesDoNotOverlap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var running atomic.Int32
		walkBatches(t.Context(), worker.Start, func(context.Context, []reservation.Page, *worker.Tally) {
			if running.Add(1) > 1 {
				t.Error("two batches wait for a slow service")
			}
			time.Sleep(7 * time.Minute)
			running.Add(-1)
		})
	})
}

func TestASmallFirstBatchDoesNotHideASlowService(t *testing.T) {
	for perMember, want := range map[time.Duration]bool{time.Minute: true, 2 * time.Minute: false} {
		for first := range 6 {
			synctest.Test(t, func(t *testing.T) {
				var overlapped bool
				walk := worker.Walk{Index: reservation.SendPending, FirstBatch: first, Start: func(batch func()) func() {
					overlapped = true
					return worker.Start(batch)
				}}

				shelf, all := fill(12)
				walk.Each(t.Context(), shelf, all, worker.Limits{Batch: 4, Items: 100, Time: time.Hour}, worker.NewTally(),
					func(_ context.Context, pages []reservation.Page, _ *worker.Tally) {
						time.Sleep(perMember * time.Duration(len(pages[0].Members)))
					})

				if overlapped != want {
					t.Errorf("%s per member, first batch of %d: overlapped is %t", perMember, first, overlapped)
				}
			})
		}
	}
}

func TestAHoldInMidPassIsNoFailure(t *testing.T) {
	tally := walkBatches(t.Context(), nil, func(_ context.Context, _ []reservation.Page, tally *worker.Tally) {
		waits := []worker.Case{{Action: reservation.Action{Verb: reservation.VerbWait}}}
		refusal := reservation.Applied{Result: reservation.Failed, Err: fmt.Errorf("not sent: %w", worker.ErrHeldMeanwhile)}
		new(worker.Actor).Record(t.Context(), waits, [][]reservation.Applied{{refusal}}, tally)
	})

	if tally.Err() != nil || tally.Complete || len(tally.Done) > 0 {
		t.Errorf("error %v, complete %v, counts %v; want only an incomplete pass", tally.Err(), tally.Complete, tally.Done)
	}
}
