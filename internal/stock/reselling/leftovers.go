package reselling

import (
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
)

// carryLeftovers moves the units of orders that were cancelled after a roll to the version on sale. Only shop.stock
// can be changed from here. `status` names the other units.
func (s *sweep) carryLeftovers(ctx context.Context, versions []*version) error {
	if len(versions) == 0 {
		return nil
	}

	if reference, err := s.postgres.HasReferenceStock(ctx); err != nil || !reference {
		return err
	}

	var leftovers []pgstore.Leftover
	err := s.readTogether(ctx, versions, func(some []*version) error {
		found, err := s.postgres.Leftovers(ctx, idsOfVersions(some)...)
		leftovers = append(leftovers, found...)

		return err
	})

	for _, l := range leftovers {
		if l.Automatic > 0 {
			s.fail(s.carryAfterGrace(ctx, l, versions))
		}
	}

	return err
}

// carryAfterGrace moves the units that have waited for the grace.
func (s *sweep) carryAfterGrace(ctx context.Context, l pgstore.Leftover, versions []*version) error {
	waiting := s.standing[l.From].withLeftovers(l.Automatic, time.Now(), s.policy.Grace)
	s.stillStanding[l.From] = waiting
	l.Units = waiting.due

	receiver := slices.IndexFunc(versions, func(v *version) bool { return v.VersionID == l.To })
	if l.Units == 0 || receiver < 0 {
		return nil
	}

	if may, err := s.mayChangeStock(ctx, versions[receiver]); !may {
		return err
	}

	done := s.timeWriting()
	defer done()
	delete(s.stillStanding, l.From)

	return unlessRefused(s.keeper.Carry(ctx, l))
}

// withLeftovers applies a new count. If 3 units began to wait and 2 more have joined them since, 3 become due, and the
// other 2 then begin their own grace. The 3 stay due while a hold keeps them from moving.
func (st standing) withLeftovers(counted int64, now time.Time, grace time.Duration) standing {
	st.units = min(st.units, counted)
	st.due = min(st.due, counted)

	if st.units <= st.due && counted > st.due {
		st.units = counted
		st.since = now
	}

	if now.Sub(st.since) >= grace {
		st.due = st.units
	}

	return st
}
