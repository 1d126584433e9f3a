package earlyrecovery_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seckill/reconciler/fencer/earlyrecovery"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// shop stands in for the three services, on a simulated clock. Package daemon tests the real ones.
type shop struct {
	worker.Scopes // only Held is called

	t      *testing.T
	hints  *earlyrecovery.Hints
	ttl    time.Duration
	policy reservation.Policy

	buyers  map[string]*buyer
	indexes map[reservation.Scope][]*buyer // by expiry
	claimed []*buyer
	open    map[uint64]bool // the ids of open transactions
	nextID  uint64
	group   worker.Group

	obstacle    string // held, observing, or the name of a paused job
	postgresErr error
	load        struct{ ids, hashes, records, searched, offsets, claims int }

	full    map[string]bool // by SKU
	counted int             // versions whose orders were counted
}

type buyer struct {
	reservation.Member

	claim        *reservation.Claim // it names no bucket
	message      reservation.MessageEvidence
	earlierOrder bool
	resentAfter  []time.Duration
}

const (
	held      = "held"
	observing = "observing"
)

var errDown = errors.New("the server is down")

func inShop(t *testing.T, test func(s *shop)) {
	t.Helper()

	synctest.Test(t, func(t *testing.T) {
		s := &shop{t: t, ttl: 15 * time.Minute, buyers: map[string]*buyer{}, indexes: map[reservation.Scope][]*buyer{}, open: map[uint64]bool{}}
		s.policy = reservation.DefaultPolicy()
		actor := &worker.Actor{Effects: s, Observe: func(context.Context) bool { return s.obstacle == observing }}
		walk := &earlyrecovery.Walk{
			Actor: actor, Scopes: s, SanityChecks: s, Policy: func() reservation.Policy { return s.policy }, Limits: worker.Limits{Batch: 1000},
			Paused:  func(_ context.Context, job string) bool { return s.obstacle == job },
			Settler: s, Sender: s, Consumers: s,
		}
		s.hints = earlyrecovery.NewHints(earlyrecovery.Deps{Walk: walk, Scopes: s, Redis: s, Postgres: s, Messages: s, Every: time.Second})

		test(s)
	})
}

func (s *shop) run(seconds int) {
	for range seconds {
		time.Sleep(time.Second)
		s.hints.Release(s.t.Context())
		s.hints.Confirm(s.t.Context())
		s.hints.Resend(s.t.Context())
		s.hints.Reject(s.t.Context())
	}
}

func (s *shop) reserve(sku string) *buyer {
	time.Sleep(100 * time.Microsecond)

	id := fmt.Sprintf("r%06d", len(s.buyers))
	nowMS := time.Now().UnixMilli()
	b := &buyer{
		message: reservation.MessageEvidence{State: reservation.MessagePending},
		Scope:   reservation.Scope{ActivityID: "a", SKUID: sku, Version: 1}, ID: id,
		Reservation: reservation.Reservation{
			ID: id, UserID: id, MessageID: id, Status: reservation.StatusEnqueued, ReservedAtMS: nowMS, UpdatedAtMS: nowMS, ExpiresAtMS: nowMS + s.ttl.Milliseconds(),
		},
	}

	s.buyers[id] = b
	s.indexes[b.Scope] = slices.Insert(s.indexes[b.Scope], s.placeAfter(b.Scope, b.cursor()), b)

	return b
}

// stall queues so many messages, of which the consumer takes none.
func (s *shop) stall(messages int) (queued []*buyer) {
	s.group = worker.Group{Lag: int64(messages), OldestMS: time.Now().UnixMilli()}

	for i := range messages {
		queued = append(queued, s.reserve(fmt.Sprint("queued", i%20)))
	}

	return queued
}

// begin opens a transaction that has written something.
func (s *shop) begin() (end func()) {
	id := s.nextID
	s.nextID++
	s.open[id] = true

	return func() { delete(s.open, id) }
}

func (s *shop) commit(b *buyer, outcome reservation.Outcome, insertedAt time.Time) *buyer {
	b.claim = &reservation.Claim{Outcome: outcome, Version: -1, Bucket: -1, ClaimedAt: insertedAt}
	s.claimed = append(s.claimed, b)
	s.nextID++

	return b
}

func (s *shop) order(b *buyer) *buyer  { return s.commit(b, reservation.OutcomeOrder, time.Now()) }
func (s *shop) refuse(b *buyer) *buyer { return s.commit(b, reservation.OutcomeRejected, time.Now()) }

func (s *shop) want(status reservation.Status, buyers ...*buyer) {
	s.t.Helper()

	for _, b := range buyers {
		if b.Reservation.Status != status {
			s.t.Fatalf("%s is %s, want %s", b.ID, b.Reservation.Status, status)
		}
	}
}

func (b *buyer) cursor() worker.Cursor {
	return worker.Cursor{Score: float64(b.Reservation.ExpiresAtMS), Member: b.ID, Started: true}
}

func (b *buyer) second() worker.ClaimSecond {
	return worker.ClaimSecond{Outcome: b.claim.Outcome, Unix: b.claim.ClaimedAt.Unix()}
}

func (s *shop) placeAfter(scope reservation.Scope, c worker.Cursor) int {
	i, _ := slices.BinarySearchFunc(s.indexes[scope], c, func(b *buyer, c worker.Cursor) int {
		return cmp.Or(cmp.Compare(b.cursor().Score, c.Score), cmp.Compare(b.ID, c.Member), -1)
	})

	return i
}

func (s *shop) decide(id string, status reservation.Status) {
	b := s.buyers[id]
	b.Reservation.Status = status
	b.Reservation.UpdatedAtMS = time.Now().UnixMilli()
	s.indexes[b.Scope] = slices.DeleteFunc(s.indexes[b.Scope], func(other *buyer) bool { return other == b })
}

func (s *shop) Held(context.Context) (map[reservation.Scope]bool, error) {
	scopes := map[reservation.Scope]bool{}
	for scope := range s.indexes {
		scopes[scope] = s.obstacle == held
	}

	return scopes, nil
}

func (*shop) GroupOf(string) int    { return 0 }
func (*shop) Refusals(string) int64 { return 0 }

func (*shop) Check(_ context.Context, scopes []reservation.Scope) (worker.Workable, error) {
	return worker.Workable{Scopes: scopes}, nil
}

func (s *shop) Occupied(context.Context) (map[reservation.Scope]error, error) {
	occupied := map[reservation.Scope]error{}
	for scope := range s.indexes {
		occupied[scope] = nil
	}

	return occupied, nil
}

func (s *shop) Pages(_ context.Context, requests []worker.PageRequest) (replies []worker.PageReply) {
	for _, r := range requests {
		rest := s.indexes[r.Scope][s.placeAfter(r.Scope, r.After):]
		reply := worker.PageReply{Scope: r.Scope, NowMS: time.Now().UnixMilli(), Next: r.After, End: len(rest) < r.Limit}

		for _, b := range rest[:min(len(rest), r.Limit)] {
			s.load.ids++
			reply.Next = b.cursor()

			if !r.Skip.Skips(reservation.Ref{Scope: b.Scope, ID: b.ID}) {
				s.load.hashes++
			}
		}

		replies = append(replies, reply)
	}

	return replies
}

func (s *shop) NamedPages(_ context.Context, refs []reservation.Ref) (replies []worker.PageReply) {
	for _, ref := range refs {
		s.load.hashes++
		page := reservation.Page{Scope: ref.Scope, NowMS: time.Now().UnixMilli(), Members: []reservation.Member{s.buyers[ref.ID].Member}}
		replies = append(replies, worker.PageReply{Page: page})
	}

	return replies
}

func (s *shop) Records(_ context.Context, ids []string) (map[string]reservation.Record, error) {
	s.load.records += len(ids)
	records := map[string]reservation.Record{}

	for _, id := range ids {
		record := reservation.Record{Claim: s.buyers[id].claim}
		if record.Claim != nil && record.Claim.Outcome == reservation.OutcomeOrder {
			record.Orders = []reservation.Order{{OrderID: id, UserID: id, Version: -1, Bucket: -1, Active: true, StatusKnown: true}}
		}

		records[id] = record
	}

	return records, s.postgresErr
}

func (s *shop) Transactions(context.Context) (worker.Transactions, error) {
	now := worker.Transactions{At: time.Now(), Oldest: s.nextID, Next: s.nextID}
	for id := range s.open {
		now.Oldest = min(now.Oldest, id)
	}

	return now, nil
}

func (s *shop) CountAnswers(_ context.Context, since time.Time, _ int) (map[worker.ClaimSecond]int, error) {
	counts := map[worker.ClaimSecond]int{}

	for _, b := range s.claimed {
		if !b.claim.ClaimedAt.Before(since) {
			counts[b.second()]++
			s.load.claims++
		}
	}

	return counts, nil
}

func (s *shop) AnswersIn(_ context.Context, seconds []worker.ClaimSecond, _ int) (answers []worker.Answer, _ error) {
	for _, b := range s.claimed {
		if slices.Contains(seconds, b.second()) {
			answers = append(answers, worker.Answer{ClaimSecond: b.second(), ID: b.ID})
		}
	}

	return answers, nil
}

func (s *shop) BuyersWithOrders(_ context.Context, _ string, buyers []worker.SKUBuyer) ([]worker.SKUBuyer, error) {
	return slices.DeleteFunc(buyers, func(b worker.SKUBuyer) bool { return !s.buyers[b.UserID].earlierOrder }), nil
}

func (s *shop) FullVersions(_ context.Context, versions []reservation.VersionID) ([]reservation.VersionID, error) {
	s.counted += len(versions)

	return slices.DeleteFunc(slices.Clone(versions), func(v reservation.VersionID) bool { return !s.full[v.SKUID] }), nil
}

func (s *shop) Groups(context.Context) []worker.Group {
	s.load.offsets++
	return []worker.Group{s.group}
}

func (s *shop) Gather(_ context.Context, _ int64, queries []reservation.MessageQuery) map[string]reservation.MessageEvidence {
	s.load.searched += len(queries)

	found := map[string]reservation.MessageEvidence{}
	for _, q := range queries {
		found[q.MessageID] = s.buyers[q.MessageID].message
	}

	return found
}

func (s *shop) Apply(_ context.Context, chains [][]reservation.Effect) (results [][]reservation.Applied) {
	for _, chain := range chains {
		last := chain[len(chain)-1]
		s.decide(last.ID, last.To)
		results = append(results, []reservation.Applied{{Effect: last, Result: reservation.Changed}})
	}

	return results
}

func (s *shop) Settle(_ context.Context, cases []worker.Case, _ *worker.Tally) {
	for _, c := range cases {
		s.decide(c.Member().ID, reservation.StatusReleased)
	}
}

func (s *shop) SendEarly(_ context.Context, cases []worker.Case, _ *worker.Tally) {
	for _, c := range cases {
		b := s.buyers[c.Member().ID]
		b.Reservation.LastSentAtMS = time.Now().UnixMilli()
		b.Reservation.Early.Since = c.EarlyKind()

		if c.Repeats() {
			b.Reservation.Early.Consumed++
		} else {
			b.Reservation.Early.Absent++
		}

		b.resentAfter = append(b.resentAfter, time.Since(time.UnixMilli(b.Reservation.ReservedAtMS)))
	}
}

func (*shop) Hold(_ context.Context, cases []worker.Case, _ *worker.Tally) (free, held []worker.Case) {
	return cases, nil
}

func (*shop) EarlySendBlocked(string) bool { return false }
