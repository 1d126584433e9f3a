//go:build slow

package pgsession_test

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/internal/pgsession"
)

func TestSlowThePoolModeIsDetectedUnderAnyLoad(t *testing.T) {
	t.Parallel()
	direct := stacktest.EmptyDatabase(t, stacktest.Shared(t))
	for _, c := range []struct {
		mode                      string
		size, clients, roundRobin int
	}{
		{"session", 1, 0, 0},
		{"session", 2, 1, 0},
		{"session", 5, 2, 1},
		{"transaction", 1, 0, 0},
		{"transaction", 1, 3, 0},
		{"transaction", 2, 1, 0},
		{"transaction", 2, 1, 1},
		{"transaction", 2, 6, 0},
		{"transaction", 5, 3, 0},
		{"transaction", 5, 3, 1},
		{"statement", 2, 1, 0},
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			t.Parallel()
			url := stacktest.PgBouncer(t, direct, "pool_mode="+c.mode, fmt.Sprint("default_pool_size=", c.size), fmt.Sprint("server_round_robin=", c.roundRobin))
			ours := connect(t, url)
			var shop sync.WaitGroup
			defer shop.Wait()
			busy, stop := context.WithCancel(t.Context())
			defer stop()
			for range c.clients {
				conn := connect(t, url)
				shop.Go(func() {
					for busy.Err() == nil {
						if _, err := conn.Exec(t.Context(), `SELECT pg_sleep(0.002)`); err != nil {
							t.Error(err)
							return
						}
					}
				})
			}
			shared, attempts := true, 50
			if c.mode == "session" {
				shared, attempts = false, 2
			}
			for range attempts {
				if s, err := pgsession.Inspect(t.Context(), ours); err != nil || s.Shared != shared {
					t.Fatalf("%+v, %v", s, err)
				}
			}
		})
	}
}

func connect(t *testing.T, url string) *pgx.Conn {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close(context.WithoutCancel(t.Context())) })
	return conn
}
