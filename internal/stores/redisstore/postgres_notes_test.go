package redisstore_test

import (
	"errors"
	"testing"

	"github.com/seckill/reconciler/internal/authority"
)

// Two servers find a scope without a note. The first to write one keeps the scope, until a person overrides that.
func TestNotesGoToTheFirstServerAndExpireWithTheStock(t *testing.T) {
	t.Parallel()
	onEveryRedis(t, 1, func(s sale) {
		ctx, scope := s.t.Context(), s.scopes[0]
		empty := s.store.Notes(ctx, s.scopes)[0]
		if empty != (authority.Reading{HasStock: true}) {
			s.t.Fatalf("a new scope: %+v", empty)
		}
		change := func(system int64) []authority.Change {
			return []authority.Change{{Scope: scope, Before: empty, Note: authority.Note{Server: authority.Server{System: system}}}}
		}
		names := func(system int64) {
			s.t.Helper()
			if note, _ := s.store.Notes(ctx, s.scopes)[0].Note(); note.Server.System != system {
				s.t.Errorf("the note is %+v, want system %d", note, system)
			}
			if note, stock := s.client.PExpireTime(ctx, scope.PostgresKey()).Val(), s.client.PExpireTime(ctx, scope.StockKey()).Val(); note != stock || note <= 0 {
				s.t.Errorf("the note expires at %v, the stock at %v", note, stock)
			}
		}
		for range 2 { // a second process of the same server is no rival
			if err := s.store.RenewNotes(ctx, change(1))[0]; err != nil {
				s.t.Error(err)
			}
		}
		if err := s.store.RenewNotes(ctx, change(2))[0]; !errors.Is(err, authority.ErrTaken) {
			s.t.Errorf("the second server: %v", err)
		}
		names(1)
		if err := s.store.ForceNotes(ctx, change(2))[0]; err != nil {
			s.t.Error(err)
		}
		names(2)

		s.client.Del(ctx, scope.StockKey(), scope.PostgresKey())
		if err := s.store.ForceNotes(ctx, change(2))[0]; err != nil || s.client.Exists(ctx, scope.PostgresKey()).Val() != 0 {
			s.t.Errorf("a scope without stock got a note that never expires, or %v", err)
		}
	})
}
