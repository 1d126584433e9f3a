package redisstore

import (
	"context"
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// ScopeKeys are a scope's raw, unchecked meta and stock.
type ScopeKeys struct {
	Meta, Stock map[string]string // empty: there is no such key
	// When each expires, in milliseconds since 1970; 0: never, or no such key.
	MetaExpiresAtMS, StockExpiresAtMS int64
}

// Exist reports whether Redis holds either key.
func (k ScopeKeys) Exist() bool { return len(k.Meta)+len(k.Stock) > 0 }

// ScopeKeys reads meta and stock of each scope. A key of another type is an error.
func (s *Store) ScopeKeys(ctx context.Context, scopes []reservation.Scope) ([]ScopeKeys, error) {
	type reads struct {
		meta, stock             *redis.MapStringStringCmd
		metaExpiry, stockExpiry *redis.DurationCmd
	}
	pipe := s.reading.Pipeline()
	all := make([]reads, len(scopes))
	for i, scope := range scopes {
		all[i] = reads{
			pipe.HGetAll(ctx, s.keys.Meta(scope)), pipe.HGetAll(ctx, s.keys.Stock(scope)),
			pipe.PExpireTime(ctx, s.keys.Meta(scope)), pipe.PExpireTime(ctx, s.keys.Stock(scope)),
		}
	}
	s.exec(ctx, pipe)
	keys := make([]ScopeKeys, len(scopes))
	for i, r := range all {
		for _, cmd := range []redis.Cmder{r.meta, r.stock, r.metaExpiry, r.stockExpiry} {
			if err := cmd.Err(); err != nil {
				return nil, fmt.Errorf("read meta and stock of %s: %w", scopes[i], err)
			}
		}
		keys[i] = ScopeKeys{r.meta.Val(), r.stock.Val(), r.metaExpiry.Val().Milliseconds(), r.stockExpiry.Val().Milliseconds()}
	}
	return keys, nil
}

// Immortal lists the keys without an expiry among meta, stock, soldout, the indexes and the request shards.
func (s *Store) Immortal(ctx context.Context, scopes []reservation.Scope) []reconcile.FieldsReply {
	replies := make([]reconcile.FieldsReply, len(scopes))
	pipe := s.reading.Pipeline()
	keys := make([][]string, len(scopes))
	cmds := make([][]*redis.IntCmd, len(scopes))
	for i, scope := range scopes {
		keys[i] = []string{
			s.keys.Meta(scope), s.keys.Stock(scope), s.keys.SoldOut(scope),
			s.keys.Index(scope, reservation.SendPending), s.keys.Index(scope, reservation.ReservationExpiry),
		}
		for shard := range reservation.RequestShards {
			keys[i] = append(keys[i], s.keys.RequestShard(scope, shard))
		}
		for _, key := range keys[i] {
			cmds[i] = append(cmds[i], pttl(ctx, pipe, key))
		}
	}
	s.exec(ctx, pipe)
	for i, scope := range scopes {
		for j, cmd := range cmds[i] {
			if err := cmd.Err(); err != nil {
				replies[i].Err = fmt.Errorf("read the expiry of the keys of %s: %w", scope, err)
				break
			}
			if cmd.Val() == neverExpires {
				replies[i].Missing = append(replies[i].Missing, keys[i][j])
			}
		}
	}
	return replies
}

// metaFields are those of the hash meta that reserve.lua demands.
var metaFields = []string{
	"activity_id", "sku_id", "bucket_id", "version", "state", "starts_at_ms", "ends_at_ms", "retention_until_ms", "schema_version",
}

// MissingFields names what the scopes lack of meta and stock.
func (s *Store) MissingFields(ctx context.Context, scopes []reservation.Scope) []reconcile.FieldsReply {
	replies := make([]reconcile.FieldsReply, len(scopes))
	keys := []struct {
		name   string
		fields []string
		key    func(reservation.Scope) string
	}{
		{"meta", metaFields, s.keys.Meta},
		{"stock", stockFields[:3], s.keys.Stock}, // released_total comes with the first release
	}
	pipe := s.reading.Pipeline()
	cmds := make([]*redis.SliceCmd, 0, len(keys)*len(scopes))
	for _, scope := range scopes {
		for _, k := range keys {
			cmds = append(cmds, pipe.HMGet(ctx, k.key(scope), k.fields...))
		}
	}
	s.exec(ctx, pipe)
	for i, scope := range scopes {
		for j, k := range keys {
			cmd := cmds[i*len(keys)+j]
			switch err := cmd.Err(); {
			case isWrongType(err) && k.name == "stock": // Stocks reports it as malformed
			case isWrongType(err):
				replies[i].Missing = append(replies[i].Missing, k.name+" as a hash")
			case err != nil:
				replies[i].Err = fmt.Errorf("read %s of %s: %w", k.name, scope, err)
			default:
				replies[i].Missing = append(replies[i].Missing, missingOf(k.name, k.fields, cmd.Val())...)
			}
		}
	}
	return replies
}

func missingOf(key string, fields []string, values []any) []string {
	var missing []string
	for i, v := range values {
		if v == nil {
			missing = append(missing, key+"."+fields[i])
		}
	}
	if len(missing) == len(fields) {
		return []string{key}
	}
	return missing
}
