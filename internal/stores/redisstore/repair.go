package redisstore

import (
	"context"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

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

// PublishSoldOut tells the scope's gateways that its last unit is taken.
func (s *Store) PublishSoldOut(ctx context.Context, scope reservation.Scope) error {
	bound, cancel := s.bound(ctx)
	defer cancel()
	return s.reading.Publish(bound, s.keys.Events(scope), reservation.NoticeSoldOut).Err()
}
