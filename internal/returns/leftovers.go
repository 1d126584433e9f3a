package returns

import "context"

// carryLeftovers moves the units of orders that were cancelled after a roll to the version on sale. Only shop.stock
// can be changed from here. For another stock table `status` names them.
func (s *sweep) carryLeftovers(ctx context.Context) error {
	if reference, err := s.Postgres.HasReferenceStock(ctx); err != nil || !reference {
		return err
	}
	leftovers, err := s.Postgres.Leftovers(ctx)
	for _, l := range leftovers {
		if earlier, known := s.standing[l.From]; known { // later cancellations have a grace of their own
			l.Units = min(l.Units, earlier.units)
		}
		if !s.stood(l.From, l.Units) {
			continue
		}
		may, err := s.mayChangeStock(ctx, l.To)
		if s.fail(err); may {
			done := s.timeWriting()
			s.fail(unlessRefused(s.keeper.Carry(ctx, l)))
			delete(s.stillStanding, l.From)
			done()
		}
	}
	return err
}
