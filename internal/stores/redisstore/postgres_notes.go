package redisstore

import (
	"context"
	"fmt"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/authority"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// Notes implements [authority.Keeper].
func (s *Store) Notes(ctx context.Context, scopes []reservation.Scope) []authority.Reading {
	readings := make([]authority.Reading, 0, len(scopes))
	for page := range slices.Chunk(scopes, scopesAtOnce) {
		readings = append(readings, s.notePage(ctx, page)...)
	}
	return readings
}

func (s *Store) notePage(ctx context.Context, scopes []reservation.Scope) []authority.Reading {
	pipe := s.reading.Pipeline()
	stocks, notes := make([]*redis.SliceCmd, len(scopes)), make([]*redis.StringCmd, len(scopes))
	for i, scope := range scopes {
		// Read the stock first. A note is written before a release, so it is then seen for every release shown.
		stocks[i] = pipe.HMGet(ctx, s.keys.Stock(scope), "initial", "released_total")
		notes[i] = pipe.Get(ctx, s.keys.Postgres(scope))
	}
	s.exec(ctx, pipe)
	readings := make([]authority.Reading, len(scopes))
	for i, scope := range scopes {
		if err := unanswered(stocks[i], notes[i]); err != nil {
			readings[i].Err = fmt.Errorf("read which PostgreSQL decides %s: %w", scope, err)
			continue
		}
		r := authority.Reading{Text: notes[i].Val()}
		if isWrongType(notes[i].Err()) {
			r.Text = "no string"
		}
		if stock := stocks[i].Val(); len(stock) == 2 {
			r.HasStock, r.Released = stock[0] != nil, stock[1] != nil && stock[1] != "0"
		}
		readings[i] = r
	}
	return readings
}

// RenewNotes implements [authority.Keeper].
func (s *Store) RenewNotes(ctx context.Context, changes []authority.Change) []error {
	if err := s.permitted(ctx); err != nil {
		return slices.Repeat([]error{err}, len(changes))
	}
	return s.setNotes(ctx, changes, false)
}

// ForceNotes implements [authority.Keeper].
func (s *Store) ForceNotes(ctx context.Context, changes []authority.Change) []error {
	return s.setNotes(ctx, changes, true)
}

func (s *Store) setNotes(ctx context.Context, changes []authority.Change, force bool) []error {
	errs := make([]error, 0, len(changes))
	for page := range slices.Chunk(changes, scopesAtOnce) {
		pipe := s.reading.Pipeline()
		replies := make([]*redis.Cmd, len(page))
		for i, c := range page {
			replies[i] = pipe.Eval(ctx, lua.SetNoteSource, []string{s.keys.Postgres(c.Scope), s.keys.Stock(c.Scope)}, c.Before.Text, c.Note.Encode(), force)
		}
		s.exec(ctx, pipe)
		for i, reply := range replies {
			written, err := reply.Bool()
			if err == nil && !written {
				err = authority.ErrTaken
			}
			if err != nil {
				err = fmt.Errorf("note which PostgreSQL decides %s: %w", page[i].Scope, err)
			}
			errs = append(errs, err)
		}
	}
	return errs
}
