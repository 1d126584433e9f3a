package pgsession

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

// closeLimit keeps a hung server from blocking the end of a command.
const closeLimit = time.Second

// Close closes a connection that belongs to no pool. Like a pool, it waits for the cancel request that pgx sends in the
// background after an interrupted statement: PgBouncer 1.18 crashes if our process exits during that request.
func Close(conn *pgx.Conn) error {
	ctx, cancel := context.WithTimeout(context.Background(), closeLimit)
	defer cancel()
	err := conn.Close(ctx)
	select {
	case <-conn.PgConn().CleanupDone():
	case <-ctx.Done():
	}
	return err
}
