package main

import (
	"context"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/probe"
	"github.com/seckill/reconciler/internal/redisstore"
)

// examineAuthority compares PostgreSQL with the one that Redis names.
func examineAuthority(ctx context.Context, c config.Redis, postgres *pgstore.Store) probe.Authority {
	clients, err := redisstore.Open(ctx, c)
	if err != nil {
		return probe.Authority{Err: err}
	}
	defer func() { _ = clients.Close() }() // nothing is in flight
	notes, err := redisstore.New(clients, c.CommandTimeout)
	if err != nil {
		return probe.Authority{Err: err}
	}
	return postgres.ExamineAuthority(ctx, notes)
}
