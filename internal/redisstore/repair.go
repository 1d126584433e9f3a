package redisstore

import (
	"context"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// Request is the request that made a reservation, as its result names it.
type Request struct{ RequestID, UserID string }

// FindRequests looks for the requests that made the reservations, in the
// accepted request results of the scope's 256 shards (protocol §3: on approval
// only). A reservation that none names, or more than one, is not in the map: what
// cannot be told is not guessed.
func (s *Store) FindRequests(ctx context.Context, scope reservation.Scope, ids []string) (map[string]Request, error) {
	wanted := make(map[string]bool, len(ids))
	for _, id := range ids {
		wanted[id] = true
	}
	found, ambiguous := map[string]Request{}, map[string]bool{}
	err := s.eachShard(ctx, scope, func(shard int, fields []string) error {
		for i := 0; i+1 < len(fields); i += 2 {
			id, user := acceptedResult(fields[i+1])
			if !wanted[id] || reservation.RequestShard(fields[i]) != shard {
				continue
			}
			request := Request{RequestID: fields[i], UserID: user}
			if before, seen := found[id]; seen && before != request {
				ambiguous[id] = true
			}
			found[id] = request
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	for id := range ambiguous {
		delete(found, id)
	}
	return found, nil
}

// Change runs the scripts that fill adds to a batch, if changes are permitted. Each result has its own error.
func (s *Store) Change(ctx context.Context, fill func(*lua.Batch)) {
	batch := s.writer.Batch()
	fill(batch)
	s.change(ctx, batch)
}

// AdoptReply is the reply of adopt_orphan.lua, or why there is none.
type AdoptReply struct {
	lua.AdoptOrphanReply
	Err error
}

// AdoptOrphans runs adopt_orphan.lua for each reservation of the scope. The
// claim of each is FENCED or REJECTED, and a person has approved it.
func (s *Store) AdoptOrphans(ctx context.Context, scope reservation.Scope, args []lua.AdoptOrphanArgs) []AdoptReply {
	batch := s.writer.Batch()
	results := make([]*lua.Result[lua.AdoptOrphanReply], len(args))
	for i, a := range args {
		results[i] = batch.AdoptOrphan(scope, a)
	}
	s.change(ctx, batch)
	replies := make([]AdoptReply, len(args))
	for i, r := range results {
		replies[i].AdoptOrphanReply, replies[i].Err = r.Get()
	}
	return replies
}

// PublishSoldOut tells the gateways of the scope that its last unit is taken
// (spec §5).
func (s *Store) PublishSoldOut(ctx context.Context, scope reservation.Scope) error {
	bound, cancel := s.bound(ctx)
	defer cancel()
	return s.reading.Publish(bound, scope.EventsChannel(), reservation.NoticeSoldOut).Err()
}
