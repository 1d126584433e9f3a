package ledger_test

// These events give the model shop's one row other uses than a single sale: regular orders, shipping and further rounds.

// earlierRounds holds the orders of the rounds that are closed. No chain includes them.
type earlierRounds struct {
	rounds                  int8
	unpaid, paid, cancelled int8
	rowWasReset             bool // their sales have left both numbers of the row
}

// takeGoods changes the row for a unit that leaves the shelf without going through Redis.
func (s *shop) takeGoods(total, sold int8) bool {
	if s.shelf <= 0 {
		return false
	}

	s.row(0).total += total
	s.row(0).sold += sold
	s.shelf--

	return true
}

func (s *shop) orderRegularly() bool { return s.regular && s.takeGoods(0, 1) }

func (s *shop) damage() bool { return s.takeGoods(-1, 0) }

// ship takes payment for an order of the version on sale, and sends its unit away.
func (s *shop) ship() bool {
	v := s.onSale()
	if !s.ships || v.unpaid == 0 {
		return false
	}

	v.unpaid--
	v.paid++
	s.row(0).total--
	s.row(0).sold--

	return true
}

// roundUnits is the largest quota of a later round.
const roundUnits = 3

// nextRound closes the sale, and creates another on the same row.
func (s *shop) nextRound() bool {
	if s.shelf <= 0 || s.earlier.rounds == 2 {
		return false
	}

	s.earlier.rounds++
	for _, v := range s.versions {
		s.earlier.unpaid += v.unpaid
		s.earlier.paid += v.paid
		s.earlier.cancelled += v.holding + v.returned
	}

	s.counted = min(s.shelf, roundUnits)
	s.owned = s.shelf
	s.versions = [maxVersions]version{{units: s.counted, total: s.row(0).total, sold: s.row(0).sold}}
	s.last = 0

	return true
}

func (s *shop) topUpForNextRound() bool { return s.deliver() && s.nextRound() }

func (s *shop) resetForNextRound() bool {
	s.row(0).total = s.shelf
	s.row(0).sold = 0
	s.earlier.rowWasReset = true

	return s.nextRound()
}

// cancelEarlier cancels and restocks an order of an earlier round.
func (s *shop) cancelEarlier() bool {
	if s.earlier.unpaid == 0 {
		return false
	}

	s.earlier.unpaid--
	s.earlier.cancelled++
	s.shelf++

	if s.earlier.rowWasReset {
		s.row(0).total++
	} else {
		s.row(0).sold--
	}

	return true
}

// payEarlier is a late payment for an order of an earlier round.
func (s *shop) payEarlier() bool {
	if s.earlier.cancelled == 0 || !s.takeGoods(0, 1) {
		return false
	}

	s.earlier.cancelled--
	s.earlier.paid++

	return true
}

// unsoldQuota is what operators have put on sale in this round, less what its buyers have. Archived orders keep their units.
func (s *shop) unsoldQuota() int8 {
	units := s.counted
	for _, v := range s.versions {
		units -= v.active() + v.deleted
	}

	return units
}
