package consumerwatch

import (
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

const (
	readingLag = 10 * time.Second // allows for the time between reading Redis's clock and asking PostgreSQL
	hashBatch  = 500
)

// readReleases reads the window's releases of silent reservations. Read them after the unanswered ones, or a reservation
// that is released in between counts as neither.
func (a *activity) readReleases(ctx context.Context) error {
	scopes, err := a.registered(ctx)
	if err == nil {
		a.released, err = a.Postgres.SilentReleases(ctx, scopes, a.limit.Window)
	}
	return err
}

// overLimit returns the buckets to halt if these reservations are silent. The stock and the releases must have been read.
func (a *activity) overLimit(ctx context.Context, silent buckets) ([]reservation.Scope, error) {
	fenced := map[string]bool{} // the fencer works during the check
	for _, c := range a.released {
		fenced[c.ID] = true
	}
	silent = silent.where(func(_ reservation.Scope, u worker.Unanswered) bool { return !fenced[u.ID] })
	recent, err := a.worstShare(ctx, silent)
	if err != nil {
		return nil, err
	}
	return a.limit.exceededIn(a.loads(silent), recent), nil
}

// worstShare measures [limit.worstShare].
func (a *activity) worstShare(ctx context.Context, silent buckets) (share, error) {
	silentMS := silent.reservedAt()
	if a.limit.alwaysAllows(len(silentMS)) {
		return share{}, nil
	}
	enough := a.limit.leastTotal(len(silentMS))
	if a.purchases() < enough {
		return share{silentMS[0], len(silentMS), a.purchases()}, nil
	}
	allMS, err := a.reservationsSince(ctx, silentMS[0], enough)
	if err != nil {
		return share{}, err
	}
	worst := a.limit.worstShare(silentMS, allMS)
	if worst.silent > 0 && len(allMS) >= enough { // the read stopped early, and may have missed orders of that period
		worst.total, err = a.countReservations(ctx, worst.sinceMS, a.limit.leastTotal(worst.silent))
	}
	return worst, err
}

func (a *activity) loads(silent buckets) map[reservation.Scope]load {
	released := map[reservation.Scope][]time.Duration{}
	for _, c := range a.released {
		released[c.Scope(a.id)] = append(released[c.Scope(a.id)], -c.Age)
	}
	loads := make(map[reservation.Scope]load, len(a.stock))
	for scope, stock := range a.stock {
		one := load{reserved: stock.Reserved, released: released[scope]}
		for _, u := range silent[scope] {
			one.expiries = append(one.expiries, time.Duration(u.ExpiresAtMS-stock.TimeMS)*time.Millisecond)
		}
		loads[scope] = one
	}
	return loads
}

func (a *activity) nowMS() (latest int64) {
	for _, stock := range a.stock {
		latest = max(latest, stock.TimeMS)
	}
	return latest
}

func (a *activity) purchases() (n int) {
	for _, stock := range a.stock {
		n += int(stock.Purchases())
	}
	return n
}

// countReservations counts the activity's reservations since that time, and stops once it has found enough.
func (a *activity) countReservations(ctx context.Context, sinceMS int64, enough int) (int, error) {
	enough = min(enough, a.purchases()) // claims that name no activity may be another's
	found, err := a.reservationsSince(ctx, sinceMS, enough)
	return min(len(found), enough), err
}

// reservationsSince lists when reservations were made, oldest first. It is complete only if there are fewer than enough.
//
// Redis has no index of decided reservations, so they are found through their claims. Only the hash tells when one was
// made: a consumer with a backlog claims reservations that are much older.
func (a *activity) reservationsSince(ctx context.Context, sinceMS int64, enough int) ([]int64, error) {
	found := a.unanswered.where(func(_ reservation.Scope, u worker.Unanswered) bool { return u.ReservedAtMS >= sinceMS }).reservedAt()
	met := a.unanswered.idSet() // some may have been claimed since
	period := time.Duration(a.nowMS()-sinceMS)*time.Millisecond + readingLag
	for most := enough; len(found) < enough; most *= 4 {
		claims, err := a.Postgres.RecentClaims(ctx, a.id, period, most)
		if err != nil {
			return nil, err
		}
		exhausted := len(claims) < most
		attempts, err := a.attemptsOf(ctx, slices.DeleteFunc(claims, func(c pgstore.RecentClaim) bool { return met[c.ID] }))
		if err != nil {
			return nil, err
		}
		for _, one := range attempts {
			met[one.ID] = true
			if one.reservedAtMS >= sinceMS {
				found = append(found, one.reservedAtMS)
			}
		}
		if exhausted {
			break
		}
	}
	slices.Sort(found)
	return found, nil
}

// attemptsOf reads who made the claims' reservations, and when. If a claim names no SKU or its hash is gone, the buyer
// is unknown and the claim's time is used.
func (a *activity) attemptsOf(ctx context.Context, claims []pgstore.RecentClaim) ([]attempt, error) {
	bySKU := map[string][]reservation.Scope{}
	for _, s := range a.scopes {
		bySKU[s.SKUID] = append(bySKU[s.SKUID], s)
	}
	attempts := make([]attempt, len(claims))
	byID := make(map[string]*attempt, len(claims))
	var refs []reservation.Ref
	nowMS := a.nowMS()
	for i, c := range claims {
		attempts[i] = attempt{Ref: reservation.Ref{Scope: c.Scope(a.id), ID: c.ID}, reservedAtMS: nowMS - c.Age.Milliseconds()}
		byID[c.ID] = &attempts[i]
		for _, s := range bySKU[c.SKUID] {
			if (c.Version < 0 || c.Version == s.Version) && (c.Bucket < 0 || c.Bucket == s.Bucket) {
				refs = append(refs, reservation.Ref{Scope: s, ID: c.ID})
			}
		}
	}
	err := a.readMembers(ctx, refs, func(m reservation.Member) {
		if m.Reservation.ReservedAtMS > 0 {
			byID[m.ID].userID = m.Reservation.UserID
			byID[m.ID].reservedAtMS = m.Reservation.ReservedAtMS
		}
	})
	return attempts, err
}

// readMembers skips reservations whose keys are damaged.
func (a *activity) readMembers(ctx context.Context, refs []reservation.Ref, visit func(reservation.Member)) error {
	for batch := range slices.Chunk(refs, hashBatch) {
		for _, reply := range a.Redis.Members(ctx, batch) {
			if reply.Err == nil {
				visit(reply.Member)
			} else if !redisstore.Damaged(reply.Err) {
				return reply.Err
			}
		}
	}
	return nil
}
