package redisstore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// shardPage is how many fields of a request shard are read at a time.
const shardPage = 500

// EachReleased goes through the reservations of a scope that are RELEASED, by
// the request results of its 256 shards: they outlive the release, until the
// scope's retention. Pages are handed to do as they come. A shard that is being
// written meanwhile never hides a field that stays. What
// stands under a shard's key and is no hash is a *[pass.UnreadableError], after
// the other shards were gone through.
func (s *Store) EachReleased(ctx context.Context, scope reservation.Scope, do func(ctx context.Context, ids []string) error) error {
	_, err := s.walkReleased(ctx, scope, do)
	return err
}

// releasedWalk is what a walk met among the accepted reservations.
type releasedWalk struct {
	found    int64
	restored int64             // released once, and ORDER_CREATED by an operator's word
	hashless map[string]string // those without a hash, with their users
}

func (s *Store) walkReleased(ctx context.Context, scope reservation.Scope, do func(ctx context.Context, ids []string) error) (releasedWalk, error) {
	walk := releasedWalk{hashless: map[string]string{}}
	err := s.eachShard(ctx, scope, func(_ int, fields []string) error {
		users := map[string]string{}
		for i := 1; i < len(fields); i += 2 {
			if id, user := acceptedResult(fields[i]); id != "" {
				users[id] = user
			}
		}
		for page := range slices.Chunk(slices.Sorted(maps.Keys(users)), shardPage) {
			released, err := s.released(ctx, scope, page, users, &walk)
			if err != nil {
				return err
			}
			if len(released) == 0 {
				continue
			}
			if err := do(ctx, released); err != nil {
				return err
			}
		}
		return nil
	})
	return walk, err
}

// shardsAtOnce is how many request shards are read side by side: most of a scope's
// are empty or one page, so that a scope costs a few round trips and not 256.
const shardsAtOnce = 32

// eachShard goes through the request results of a scope's 256 shards, each as a
// whole: field, value, field, value and so on. A shard is a small part of a
// scope, and one that has to be read again shows nothing of it before.
func (s *Store) eachShard(ctx context.Context, scope reservation.Scope, do func(shard int, fields []string) error) error {
	var unreadable []error
	for first := 0; first < reservation.RequestShards; first += shardsAtOnce {
		for i, w := range s.shards(ctx, scope, first, min(shardsAtOnce, reservation.RequestShards-first)) {
			if isUnreadable(w.err) {
				unreadable = append(unreadable, w.err)
				continue
			}
			if w.err != nil {
				return w.err
			}
			if err := do(first+i, w.fields); err != nil {
				return err
			}
		}
	}
	return errors.Join(unreadable...)
}

// shardWalk is how far one shard has been read.
type shardWalk struct {
	key    string
	cursor reconcile.Cursor
	fields []string
	err    error
}

// shards reads n shards from first on to their ends, a page of each at a time.
func (s *Store) shards(ctx context.Context, scope reservation.Scope, first, n int) []shardWalk {
	walks := make([]shardWalk, n)
	for i := range walks {
		walks[i].key = scope.RequestShardKey(first + i)
	}
	for {
		var pages []page
		var of []*shardWalk
		for i := range walks {
			if w := &walks[i]; w.err == nil && !w.cursor.End {
				pages, of = append(pages, page{scope, w.key, lua.ScanHash, w.cursor, shardPage}), append(of, w)
			}
		}
		if len(pages) == 0 {
			return walks
		}
		for i, reply := range s.scan(ctx, pages) {
			of[i].take(reply)
		}
	}
}

// take adds one page.
func (w *shardWalk) take(reply scanned) {
	switch {
	case errors.Is(reply.err, lua.ErrWrongData):
		w.err = &pass.UnreadableError{Key: w.key, Err: reply.err}
	case reply.err != nil:
		w.err = fmt.Errorf("read the request results %s: %w", w.key, reply.err)
	case reply.cursor.Anew > w.cursor.Anew:
		w.fields = nil
	default:
		w.fields = append(w.fields, reply.items...)
	}
	w.cursor = reply.cursor
}

// acceptedResult is the reservation that a request result accepted, and its
// user; empty for any other one. What else is wrong with it hides no reservation
// here: that is a finding of the reconciliation.
func acceptedResult(value string) (id, user string) {
	result, _ := reservation.ParseRequestResult(value)
	if !result.Accepted() {
		return "", ""
	}
	return result.ReservationID, result.UserID
}

// released picks the RELEASED ones of a page, and adds the page to the walk.
func (s *Store) released(ctx context.Context, scope reservation.Scope, ids []string, users map[string]string, walk *releasedWalk) ([]string, error) {
	bound, cancel := s.bound(ctx)
	defer cancel()
	pipe := s.reading.Pipeline()
	hashes := make([]*redis.SliceCmd, len(ids))
	for i, id := range ids {
		hashes[i] = pipe.HMGet(bound, scope.ReservationKey(id), "status", "released_at_ms")
	}
	_, _ = pipe.Exec(bound) // each command has its own error
	var released []string
	for i, id := range ids {
		if err := unanswered(hashes[i]); err != nil {
			return nil, fmt.Errorf("read the status of %s of %s: %w", id, scope, err)
		}
		switch fields := hashes[i].Val(); {
		case len(fields) == 0 || fields[0] == nil:
			walk.hashless[id] = users[id]
		case fields[0] == string(reservation.StatusReleased):
			walk.found++
			released = append(released, id)
		case fields[0] == string(reservation.StatusOrderCreated) && fields[1] != nil && fields[1] != "":
			walk.restored++
		}
	}
	return released, nil
}
