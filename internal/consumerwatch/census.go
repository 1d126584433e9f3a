package consumerwatch

import (
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/reservation"
)

const (
	readingLag = 10 * time.Second // allows for the time between reading Redis's clock and asking PostgreSQL
	hashBatch  = 500
)

// census holds when the reservations that a check has met were made. The zero value is empty.
//
// Redis has no index of decided reservations, so they are found through their claims. Only the hash tells when one was
// made: a consumer with a backlog claims reservations that are much older.
type census struct {
	reservedAtMS map[string]int64   // by reservation
	byActivity   map[string][]int64 // "" holds the claims that name no activity
}

func (c *census) has(id string) bool {
	_, met := c.reservedAtMS[id]
	return met
}

func (c *census) add(activityID, id string, reservedAtMS int64) {
	if c.reservedAtMS == nil {
		c.reservedAtMS, c.byActivity = map[string]int64{}, map[string][]int64{}
	}
	if !c.has(id) {
		c.reservedAtMS[id] = reservedAtMS
		c.byActivity[activityID] = append(c.byActivity[activityID], reservedAtMS)
	}
}

func (c *census) all() []int64 { return slices.Sorted(maps.Values(c.reservedAtMS)) }

// reservedAt lists the activity's part of the census, oldest first. The claims that name no activity may be another's,
// so they count only up to its purchases.
func (a activity) reservedAt() []int64 {
	own, unnamed := a.census.byActivity[a.id], a.census.byActivity[""]
	slices.Sort(unnamed)
	room := min(max(a.purchases()-len(own), 0), len(unnamed))
	all := slices.Concat(own, unnamed[len(unnamed)-room:])
	slices.Sort(all)
	return all
}

// count adds the claims' reservations to the census.
func (g *group) count(ctx context.Context, claims []pgstore.RecentClaim) error {
	var undated []pgstore.RecentClaim
	for _, c := range claims {
		if atMS, known := g.times.get(c.ID); known {
			g.census.add(c.ActivityID, c.ID, atMS)
		} else if !g.census.has(c.ID) {
			undated = append(undated, c)
		}
	}
	attempts, err := g.attemptsOf(ctx, undated)
	for i, one := range attempts {
		g.census.add(one.Scope.ActivityID, one.ID, one.reservedAtMS)
		if one.userID != "" && undated[i].ActivityID != "" {
			g.times.put(one.ID, one.reservedAtMS)
		}
	}
	return err
}

// timeCache saves a check the hashes that the previous one has read. The zero value is empty.
type timeCache struct {
	mu                sync.Mutex
	current, previous map[string]int64
}

func (c *timeCache) get(id string) (reservedAtMS int64, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if reservedAtMS, known = c.current[id]; known {
		return reservedAtMS, true
	}
	if reservedAtMS, known = c.previous[id]; known {
		c.current[id] = reservedAtMS
	}
	return reservedAtMS, known
}

func (c *timeCache) put(id string, reservedAtMS int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current == nil {
		c.current = map[string]int64{}
	}
	c.current[id] = reservedAtMS
}

// rotate forgets what was not used since the last call.
func (c *timeCache) rotate() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.previous, c.current = c.current, map[string]int64{}
}

// periodSince is the period in which the reservations since that time were claimed.
func (g *group) periodSince(sinceMS int64) time.Duration {
	return time.Duration(g.nowMS-sinceMS)*time.Millisecond + readingLag
}

// needsNoMore ends [group.pageBack].
const needsNoMore = math.MaxInt64

// pageBack passes ever longer lists of the newest claims to judge, which returns since when it needs every reservation.
// Missing reservations can only make a consumer look worse, so a healthy one needs a short list.
func (g *group) pageBack(most int, list func(most int) ([]pgstore.RecentClaim, error), judge func([]pgstore.RecentClaim) (sinceMS int64, _ error)) error {
	for ; ; most *= 4 {
		claims, err := list(most)
		if err != nil {
			return err
		}
		sinceMS, err := judge(claims)
		if err != nil || len(claims) < most {
			return err
		}
		if completeSinceMS := g.nowMS - (claims[len(claims)-1].Age - readingLag).Milliseconds(); completeSinceMS <= sinceMS {
			return nil
		}
	}
}

// attemptsOf reads who made the claims' reservations, and when. If a claim names no SKU or its hash is gone, the buyer
// is unknown and the claim's time is used.
func (g *group) attemptsOf(ctx context.Context, claims []pgstore.RecentClaim) ([]attempt, error) {
	if len(claims) == 0 {
		return nil, nil
	}
	named := map[string]bool{}
	for _, c := range claims {
		named[c.ActivityID] = true
	}
	delete(named, "")
	if err := g.readStock(ctx, slices.Collect(maps.Keys(named))...); err != nil {
		return nil, err
	}
	bySKU := map[string][]reservation.Scope{}
	for s := range g.stock {
		bySKU[s.SKUID] = append(bySKU[s.SKUID], s)
	}
	attempts := make([]attempt, len(claims))
	byID := make(map[string]*attempt, len(claims))
	var refs []reservation.Ref
	for i, c := range claims {
		attempts[i] = attempt{Ref: reservation.Ref{Scope: c.Scope(), ID: c.ID}, reservedAtMS: g.nowMS - c.Age.Milliseconds()}
		byID[c.ID] = &attempts[i]
		for _, s := range bySKU[c.SKUID] {
			if c.MayBeIn(s) {
				refs = append(refs, reservation.Ref{Scope: s, ID: c.ID})
			}
		}
	}
	err := g.readMembers(ctx, refs, func(m reservation.Member) {
		if m.Reservation.ReservedAtMS > 0 {
			*byID[m.ID] = attemptOf(m)
		}
	})
	return attempts, err
}

func attemptOf(m reservation.Member) attempt {
	return attempt{Ref: reservation.Ref{Scope: m.Scope, ID: m.ID}, userID: m.Reservation.UserID, reservedAtMS: m.Reservation.ReservedAtMS}
}

// readMembers skips reservations whose keys are damaged.
func (d *Detector) readMembers(ctx context.Context, refs []reservation.Ref, visit func(reservation.Member)) error {
	for batch := range slices.Chunk(refs, hashBatch) {
		for _, reply := range d.Redis.Members(ctx, batch) {
			if reply.Err == nil {
				visit(reply.Member)
			} else if !redisstore.Damaged(reply.Err) {
				return reply.Err
			}
		}
	}
	return nil
}
