package redisstore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/reservation"
)

// AccountForReleases is [Store.EachReleased], and then says whether those were
// all: a lost shard or hash hides a reservation, but not its part of released_total.
func (s *Store) AccountForReleases(ctx context.Context, scope reservation.Scope, do func(ctx context.Context, ids []string) error) (reservation.ReleaseAccount, error) {
	before, totalErr := s.releasedTotal(ctx, scope)
	if totalErr != nil && !isUnreadable(totalErr) {
		return reservation.ReleaseAccount{}, totalErr
	}
	walk, walkErr := s.walkReleased(ctx, scope, do)
	account := reservation.ReleaseAccount{Found: walk.found, Restored: walk.restored}
	if walkErr != nil && !isUnreadable(walkErr) {
		return account, walkErr
	}
	var err error
	if account.Total, err = s.releasedTotal(ctx, scope); err != nil {
		return account, err
	}
	if account.Missing() <= 0 {
		return account, walkErr
	}
	if account.Total != before {
		return reservation.ReleaseAccount{}, fmt.Errorf("%s released units while they were counted: the next pass counts again", scope)
	}
	for page := range slices.Chunk(slices.Sorted(maps.Keys(walk.hashless)), shardPage) {
		vanished, err := s.vanished(ctx, scope, page, walk.hashless)
		if err != nil {
			return account, err
		}
		account.Vanished = append(account.Vanished, vanished...)
	}
	return account, walkErr
}

func isUnreadable(err error) bool {
	_, is := errors.AsType[*pass.UnreadableError](err)
	return is
}

func (s *Store) releasedTotal(ctx context.Context, scope reservation.Scope) (int64, error) {
	bound, cancel := s.bound(ctx)
	defer cancel()
	reply := s.reading.HGet(bound, scope.StockKey(), "released_total")
	if err := unanswered(reply); err != nil {
		return 0, fmt.Errorf("read released_total of %s: %w", scope, err)
	}
	if errors.Is(reply.Err(), redis.Nil) {
		return 0, nil
	}
	total, err := reservation.ParseNumber(reply.Val())
	if err != nil {
		return 0, &pass.UnreadableError{Key: scope.StockKey(), Err: err}
	}
	return total, nil
}

// vanished picks those of the reservations that are in no index.
func (s *Store) vanished(ctx context.Context, scope reservation.Scope, ids []string, users map[string]string) ([]reservation.Vanished, error) {
	bound, cancel := s.bound(ctx)
	defer cancel()
	type traces struct {
		pending, expiry *redis.FloatCmd
		marker          *redis.StringCmd
	}
	pipe := s.reading.Pipeline()
	all := make([]traces, len(ids))
	for i, id := range ids {
		all[i] = traces{
			pipe.ZScore(bound, scope.IndexKey(reservation.SendPending), id),
			pipe.ZScore(bound, scope.IndexKey(reservation.ReservationExpiry), id),
			pipe.Get(bound, scope.UserKey(users[id])),
		}
	}
	_, _ = pipe.Exec(bound) // each command has its own error
	var vanished []reservation.Vanished
	for i, t := range all {
		if err := unanswered(t.pending, t.expiry, t.marker); err != nil {
			return nil, fmt.Errorf("look for traces of %s of %s: %w", ids[i], scope, err)
		}
		if errors.Is(t.pending.Err(), redis.Nil) && errors.Is(t.expiry.Err(), redis.Nil) {
			vanished = append(vanished, reservation.Vanished{ID: ids[i], Marked: t.marker.Val() == ids[i]})
		}
	}
	return vanished, nil
}
