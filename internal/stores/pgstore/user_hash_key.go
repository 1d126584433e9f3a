package pgstore

import (
	"context"
	"crypto/rand"
	"errors"

	"github.com/jackc/pgx/v5"
)

// UserHashKey returns the installation's key for hashing user ids. The first caller draws it.
func (s *Store) UserHashKey(ctx context.Context) (string, error) {
	const read = `SELECT key FROM seckill.user_hash_key`
	// A subscriber waits for the publisher's key: a row of its own would stop the replication.
	const draw = `INSERT INTO seckill.user_hash_key (key) SELECT $1 WHERE NOT ` + subscribedSQL + ` ON CONFLICT DO NOTHING`
	var key string
	err := s.pool.QueryRow(ctx, read).Scan(&key) // first, since a standby refuses the insert
	if errors.Is(err, pgx.ErrNoRows) {
		if _, err = s.pool.Exec(ctx, draw, rand.Text()); err == nil {
			err = s.pool.QueryRow(ctx, read).Scan(&key)
		}
	}
	return key, failed("get the key of user hashes", err)
}
