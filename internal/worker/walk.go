package worker

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"runtime/debug"
	"slices"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// Cursor is the position after a member of an index. The zero Cursor is the start. The score is kept
// exactly as Redis has it, so that a corrupt score hides no member.
type Cursor struct {
	Score   float64
	Member  string
	Started bool
}

// PageRequest asks for the next members of one index that are due.
type PageRequest struct {
	Scope reservation.Scope
	Index reservation.Index
	After Cursor
	Limit int
	// UntilMS ends the range at what was due then; 0: at what is due now.
	UntilMS int64
	All     bool    // every member, not only those whose score has passed
	Skip    Skipper // nil: none is left out
}

// Skipper names members that are left out of a page before their hashes are read.
type Skipper interface {
	Skips(member reservation.Ref) bool
}

// PageReply is one page, or why it could not be read.
type PageReply struct {
	reservation.Page
	Next    Cursor
	End     bool // the range ended with this page
	Err     error
	Damaged bool // Err is about what the index holds, so no retry helps
}

// Pager reads pages of indexes, one reply for each request.
type Pager interface {
	Pages(ctx context.Context, requests []PageRequest) []PageReply
}

// Limits bound one pass of a worker.
type Limits struct {
	Batch int           // members that are read, decided and written together, over all scopes
	Items int           // members in the pass
	Time  time.Duration // no further batch begins after it
}

// slowAfter is how long a batch of this size may take and still count as fast.
func (l Limits) slowAfter(size int) time.Duration {
	full := l.Time / 10
	if size >= l.Batch {
		return full
	}

	return full / time.Duration(l.Batch) * time.Duration(size)
}

// Walk goes through the due members of one index in many scopes. Its cursors outlive a pass and reset only
// at the end of a range. So members that stay due never hide those behind them.
type Walk struct {
	Index reservation.Index
	All   bool    // walk every member, due or not
	Skip  Skipper // nil: none is left out
	// Held, if set, is asked before every batch, so that a hold also stops a long pass.
	Held func(ctx context.Context) (map[reservation.Scope]bool, error)
	// Start, if set, lets batches overlap.
	Start Starter
	// FirstBatch, if set, bounds the first batch of each pass.
	FirstBatch int
	// Takes, if set, shows the ranges of the running pass. Leaves, if set, are those of another walk, which this one skips.
	Takes, Leaves *Ranges

	cursors map[reservation.Scope]Cursor
	turn    int // which scope comes first, when not all fit into a batch
}

// Handler handles one batch of pages, and counts in the tally of that batch.
type Handler func(ctx context.Context, pages []reservation.Page, tally *Tally)

// Each reads batches of pages and gives them to handle, until all ranges end or a limit is reached. A
// scope's range is what was due at its first page. An unreadable scope is left to the next pass.
func (w *Walk) Each(ctx context.Context, pager Pager, scopes []reservation.Scope, limits Limits, tally *Tally,
	handle Handler,
) {
	w.forget(scopes)
	defer w.Takes.endPass()
	running := &batches{start: w.Start, tally: tally}
	defer running.finish()
	deadline := time.Now().Add(limits.Time)
	open := w.inTurn(scopes)
	left := limits.Items
	size := cmp.Or(w.FirstBatch, limits.Batch)
	until := map[reservation.Scope]int64{}
	pageSize := usualPage
	for len(open) > 0 {
		if ctx.Err() != nil {
			tally.Failed(fmt.Errorf("pass over %s abandoned: %w", w.Index, context.Cause(ctx)))
			return
		}
		if left <= 0 || time.Now().After(deadline) {
			return
		}
		if open = w.notHeld(ctx, open, tally); len(open) == 0 {
			break
		}
		requests := w.requests(open, min(size, limits.Batch, left), pageSize, until)
		slow := limits.slowAfter(size)
		size = limits.Batch
		open = open[len(requests):]
		var pages []reservation.Page
		own := NewTally()
		replies := pager.Pages(ctx, requests)
		pageSize = nextPageSize(replies)
		for _, reply := range replies {
			if reply.Err != nil {
				tally.Unread(reply.Scope, reply.Err, reply.Damaged)
				continue
			}
			until[reply.Scope] = cmp.Or(until[reply.Scope], reply.NowMS)
			w.Takes.noteRead(reply.Scope, until[reply.Scope])
			left -= len(reply.Members)
			w.cursors[reply.Scope] = reply.Next
			if reply.End {
				delete(w.cursors, reply.Scope)
			} else {
				open = append(open, reply.Scope)
			}
			if len(reply.Members) > 0 {
				pages = append(pages, reply.Page)
			}
		}
		if len(pages) > 0 {
			running.run(own, slow, func() { handle(ctx, pages, own) })
		}
	}
	running.finish()
	tally.Complete = !tally.HasFailed() && !tally.metHold
}

// notHeld drops the held scopes, or all of them if the holds cannot be read.
func (w *Walk) notHeld(ctx context.Context, open []reservation.Scope, tally *Tally) []reservation.Scope {
	if w.Held == nil {
		return open
	}
	held, err := w.Held(ctx)
	if err != nil {
		tally.Failed(fmt.Errorf("read which scopes are held: %w", err))
		return nil
	}
	return slices.DeleteFunc(slices.Clone(open), func(s reservation.Scope) bool { return held[s] })
}

// requests divides a batch evenly among the scopes, in pages of at least pageSize. Those that do not fit wait for the next batch.
func (w *Walk) requests(open []reservation.Scope, batch, pageSize int, until map[reservation.Scope]int64) []PageRequest {
	smallest := min(pageSize, batch/8)
	share := max(batch/len(open), smallest, 1)
	requests := make([]PageRequest, 0, len(open))
	for left := batch; len(requests) < len(open) && left > 0; left -= share {
		s := open[len(requests)]
		requests = append(requests, PageRequest{
			Scope: s, Index: w.Index, After: w.Leaves.beyond(s, w.cursors[s]), Limit: min(share, left),
			UntilMS: until[s], All: w.All, Skip: w.Skip,
		})
	}
	return requests
}

const (
	// usualPage keeps pages from becoming so small that their commands outweigh them.
	usualPage = 32
	shortPage = 4
)

// nextPageSize shortens the pages while the scopes have few members. Otherwise thousands of scopes with one member each
// would make batches that are nearly empty, and each batch costs several round trips.
func nextPageSize(last []PageReply) int {
	members := 0

	for i := range last {
		if !last[i].End {
			return usualPage
		}

		members += len(last[i].Members)
	}

	wanted := shortPage * members / max(len(last), 1)
	roomy := min(wanted, usualPage)

	return max(roomy, shortPage)
}

// inTurn rotates the scopes, so that passes that end early do not always miss the same ones.
func (w *Walk) inTurn(scopes []reservation.Scope) []reservation.Scope {
	if len(scopes) == 0 {
		return nil
	}
	w.turn = (w.turn + 1) % len(scopes)
	return append(append([]reservation.Scope(nil), scopes[w.turn:]...), scopes[:w.turn]...)
}

// forget drops the cursors of scopes that are no longer walked.
func (w *Walk) forget(scopes []reservation.Scope) {
	keep := make(map[reservation.Scope]Cursor, len(scopes))
	for _, s := range scopes {
		if c, ok := w.cursors[s]; ok {
			keep[s] = c
		}
	}
	w.cursors = keep
}

// overlap is how many batches of a pass are under way at once. So Redis reads one batch and writes another
// while PostgreSQL works on a third. Within a batch the order of reads and checks stays the same.
const overlap = 3

// Starter starts a batch, and returns a function that waits for its end.
type Starter func(batch func()) (wait func())

// batches are the batches of one pass. Each has its own tally, which joins that of the pass at its end.
type batches struct {
	start   Starter
	tally   *Tally
	fast    bool     // the last batch that ended was not slow
	running []func() // each waits for a batch; the oldest comes first
}

// run starts a batch, and returns when there is room for the next one. Batches overlap only after a fast one.
// At a service that is slow or down they would only queue up, with evidence that gets older.
func (r *batches) run(own *Tally, slow time.Duration, batch func()) {
	wait := batch
	alone := !r.fast || r.start == nil
	if !alone {
		wait = r.start(batch)
	}
	r.running = append(r.running, func() {
		wait()
		r.fast = own.BatchAge() <= slow
		r.tally.add(own)
	})
	if len(r.running) == overlap {
		r.awaitOldest()
	}
	if alone || !r.fast {
		r.finish()
	}
}

func (r *batches) awaitOldest() {
	wait := r.running[0]
	r.running = r.running[1:]
	wait()
}

// finish waits for all batches, even if one has panicked.
func (r *batches) finish() {
	if len(r.running) > 0 {
		defer r.finish()
		r.awaitOldest()
	}
}

// Start runs work in a goroutine. A panic is raised again by wait,
// where the scheduler recovers from it.
func Start(work func()) (wait func()) {
	panicked := make(chan string, 1)
	go func() {
		defer close(panicked)
		defer func() {
			if v := recover(); v != nil {
				panicked <- fmt.Sprintf("%v\n%s", v, debug.Stack())
			}
		}()
		work()
	}()
	return func() {
		if text, ok := <-panicked; ok {
			panic(text)
		}
	}
}

// ReadAhead reads pages in a goroutine while the caller works on earlier ones. At most depth pages wait in between.
// The goroutine has ended when the caller's loop has.
func ReadAhead[P any](pages iter.Seq[P], depth int) iter.Seq[P] {
	return func(yield func(P) bool) {
		read, stop := make(chan P, depth), make(chan struct{})
		wait := Start(func() {
			defer close(read)
			for page := range pages {
				select {
				case read <- page:
				case <-stop:
					return
				}
			}
		})
		defer wait()
		defer close(stop)
		for page := range read {
			if !yield(page) {
				return
			}
		}
	}
}

// SideBySide runs work n times at once. It waits for all of them, even if one panics.
func SideBySide(n int, work func()) {
	if n > 1 {
		wait := Start(func() { SideBySide(n-1, work) })
		defer wait()
	}
	work()
}
