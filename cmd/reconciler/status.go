package main

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/seckill/reconciler/internal/inspect"
	"github.com/seckill/reconciler/reservation"
)

type statusFlags struct {
	watch, all bool
	delayed    bool
	every      time.Duration
	most       int
	scopes     []reservation.Scope
}

func newStatus(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Say whether people can buy, whether money is at risk, and what to do",
		Long: `The first three lines name what cannot sell, the worst risk and the next step. Then come
the other things that need you, the daemon, the backlog, and what reservations wait for.
Everything is read live, and nothing is changed.

If Redis or PostgreSQL is away, it shows what the other knows and exits with 3.`,
		Example: "  reconciler status\n  reconciler status --watch --lang zh-Hans",
		Args:    args(),
	}
	var f statusFlags
	var tags []string
	cmd.Flags().BoolVar(&f.watch, "watch", false, "print it again and again, until interrupted")
	cmd.Flags().DurationVar(&f.every, "every", 2*time.Second, "pause between two prints of --watch")
	cmd.Flags().IntVar(&f.most, "most", 20_000, "most undecided reservations to look at")
	cmd.Flags().BoolVar(&f.all, "all", false, "also list buckets without a backlog")
	cmd.Flags().BoolVar(&f.delayed, "delayed", false, "also search the delayed messages of the brokers, which pulls those of every application")
	cmd.Flags().StringSliceVar(&tags, "scope", nil, "a `scope` to read from Redis while PostgreSQL cannot list them (a:…:s:…:v:…:b:…)")
	out := outputFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		if f.scopes, err = parseScopes(cmd, tags); err != nil {
			return err
		}
		// A watch that began without a service connects again for each print.
		for again := true; again && err == nil; again = f.watch && cmd.Context().Err() == nil {
			err = a.withInspector(cmd.Context(), cmd, func(i *inspect.Inspector) error { return f.print(cmd.Context(), i, out) })
		}
		return err
	}
	return cmd
}

func (f *statusFlags) print(ctx context.Context, i *inspect.Inspector, out *result) error {
	i.SkipDelayed = !f.delayed
	for {
		s, err := i.Status(ctx, f.most, f.scopes...)
		if f.watch && ctx.Err() != nil {
			return nil //nolint:nilerr // Ctrl-C is how --watch ends
		}
		if err != nil {
			return err
		}
		if err := printStatus(out, s, f.all || s.PostgresErr != nil); err != nil {
			return err
		}
		if !f.watch {
			return unreadVerdict(s.Incomplete)
		}
		f.scopes = s.Scopes // in case PostgreSQL goes away
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(f.every):
		}
		if cmp.Or(i.Stores.RedisErr, i.Stores.PostgresErr) != nil {
			return nil //nolint:nilerr // the status has reported it
		}
	}
}

func unreadVerdict(reasons []string) error {
	if len(reasons) == 0 {
		return nil
	}
	return &verdict{exitIncomplete, errors.New("not everything could be read:\n" + strings.Join(reasons, "\n"))}
}
