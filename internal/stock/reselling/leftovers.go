package reselling

import (
	"context"
	"slices"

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

// carryAfterGrace moves the units that have waited for the grace. If 3 units began to wait and 2 more have joined them
// since, it moves 3, and the other 2 then begin their own grace.
func (s *sweep) carryAfterGrace(ctx context.Context, l pgstore.Leftover, versions []*version) error {
	l.Units = l.Automatic
	if earlier, known := s.standing[l.From]; known {
		l.Units = min(l.Units, earlier.units)
	}

	graceOver := s.stood(l.From, l.Units)
	receiver := slices.IndexFunc(versions, func(v *version) bool { return v.VersionID == l.To })
	if !graceOver || receiver < 0 {
		return nil
	}

	if may, err := s.mayChangeStock(ctx, versions[receiver]); !may {
		s.stood(l.From, l.Automatic) // the units that join during a hold then move together with the first ones

		return err
	}

	done := s.timeWriting()
	defer done()
	delete(s.stillStanding, l.From)

	return unlessRefused(s.keeper.Carry(ctx, l))
}
