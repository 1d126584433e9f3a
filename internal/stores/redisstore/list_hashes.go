package redisstore

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// ErrNoScan means that the server lacks SCAN, or forbids it to this user.
var ErrNoScan = errors.New("the Redis server does not allow SCAN")

const keysPerScan = 500

// EachHash calls do with pages of the ids of all reservations that have a hash. An id may come twice.
// It walks all keys of the scope's node, whoever they belong to.
func (s *Store) EachHash(ctx context.Context, scope reservation.Scope, do func(ids []string) error) error {
	prefix := s.keys.Reservation(scope, "")
	next := page{scope: scope, key: prefix + "*", kind: lua.ScanKeys, limit: keysPerScan}
	var ids []string
	for !next.cursor.End {
		reply := s.scan(ctx, []page{next})[0]
		if reply.err != nil && strings.Contains(reply.err.Error(), "NOSCAN ") {
			return fmt.Errorf("%w: %w", ErrNoScan, reply.err)
		}
		if reply.err != nil {
			return fmt.Errorf("list the reservations of %s: %w", scope, reply.err)
		}
		next.cursor = reply.cursor
		for _, key := range reply.items {
			ids = append(ids, strings.TrimPrefix(key, prefix))
		}
		if len(ids) >= keysPerScan || next.cursor.End && len(ids) > 0 {
			if err := do(ids); err != nil {
				return err
			}
			ids = nil
		}
	}
	return nil
}
