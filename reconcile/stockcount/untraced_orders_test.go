package stockcount

import (
	"context"
	"errors"
	"testing"

	"github.com/seckill/reconciler/reservation"
)

// secondRound is both stores of a shop with one order that names no version.
type secondRound struct {
	Orders

	reading       *SKUReading
	first, second *Version
	order         Order

	hashes, markers map[int64]bool // by version
	redisErr        error
	oldClaim        bool
	orders, counts  int64
}

func (s *secondRound) ClaimedInRound(_ context.Context, _ reservation.VersionID, ids []string) ([]string, error) {
	if s.oldClaim {
		return nil, nil
	}
	return ids, nil
}

func (s *secondRound) OrdersInRound(context.Context, reservation.VersionID) (int64, error) {
	s.counts++
	return s.orders, nil
}

func (s *secondRound) MemberStates(_ context.Context, queries []MemberQuery) []MemberState {
	states := make([]MemberState, len(queries))
	for i, q := range queries {
		states[i].ID = q.ID
		states[i].Err = s.redisErr
		if s.markers[q.Scope.Version] {
			states[i].Marker = q.ID
		}
	}
	return states
}

type anyStocks = Stocks

// hashesIn shows every reservation's hash in some versions.
type hashesIn struct {
	anyStocks

	versions map[int64]bool
}

func (h hashesIn) Held(_ context.Context, refs []reservation.Ref) (replies []HeldReply) {
	for _, ref := range refs {
		replies = append(replies, HeldReply{There: h.versions[ref.Scope.Version]})
	}
	return replies
}

func TestWhenAnUntracedOrderIsChargedToTheNewestRound(t *testing.T) {
	t.Parallel()

	const unknown = -1

	for name, c := range map[string]struct {
		change func(*secondRound)
		want   int64
	}{
		"all conditions hold":           {func(*secondRound) {}, 2},
		"both rounds are closed":        {func(s *secondRound) { s.second.Buckets[0].State = "CLOSED" }, 2},
		"the first round has its hash":  {func(s *secondRound) { s.hashes = map[int64]bool{1: true} }, 1},
		"the first round has its buyer": {func(s *secondRound) { s.markers = map[int64]bool{1: true} }, 1},
		"both rounds have its hash":     {func(s *secondRound) { s.hashes = map[int64]bool{1: true, 2: true} }, unknown},
		"Redis does not answer":         {func(s *secondRound) { s.redisErr = errors.New("down") }, unknown},
		"each version has its own row":  {func(s *secondRound) { s.second.RowServedEarlier = false }, unknown},
		"an old bucket is only paused":  {func(s *secondRound) { s.first.Buckets[1].State = "PAUSED" }, unknown},
		"the first round was rolled":    {func(s *secondRound) { s.first.Successor = 2 }, unknown},
		"the second round was rolled":   {func(s *secondRound) { s.second.Kept = new(int64(25)) }, unknown},
		"the second round is not open":  {func(s *secondRound) { s.second.Buckets[0].State = "PREPARED" }, unknown},
		"its claim is older":            {func(s *secondRound) { s.oldClaim = true }, unknown},
		"one order too many":            {func(s *secondRound) { s.orders++ }, unknown},
		"it names an old bucket":        {func(s *secondRound) { s.order.Bucket = 1 }, unknown},
		"a version is not registered":   {func(s *secondRound) { s.reading.others = []Version{{Number: 3}} }, unknown},
	} {
		versions := []Version{
			{Number: 1, Count: 2, Buckets: []reservation.Bucket{{State: "CLOSED"}, {ID: 1, State: "CLOSED"}}},
			{Number: 2, Count: 1, Buckets: []reservation.Bucket{{State: "ACTIVE"}}, Allocated: 25, RowServedEarlier: true},
		}
		s := &secondRound{
			reading: NewReading(SKU{Versions: versions}), first: &versions[0], second: &versions[1],
			order: Order{ReservationID: "r", Version: unknown, Bucket: -1}, orders: 25,
		}
		c.change(s)

		counter := Counter{Orders: s, Members: s, Stocks: hashesIn{versions: s.hashes}}
		for range 2 {
			page := []Order{s.order}
			if err := counter.findVersions(t.Context(), s.reading, page); !errors.Is(err, s.redisErr) || page[0].Version != c.want {
				t.Errorf("%s: version %d, %v; want %d", name, page[0].Version, err, c.want)
			}
		}

		if s.counts > 1 {
			t.Errorf("%s: the orders were counted for each page", name)
		}
	}
}
