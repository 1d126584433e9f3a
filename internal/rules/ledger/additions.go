package ledger

// Addition says where the units of an operator's `--add` come from. Any others are new stock.
type Addition struct {
	Carries   []Move // kept units of rolled versions
	Followed  int64  // other units of an old row, which are recorded as following the shop
	InOldRow  int64  // the part of both that shop.stock must first move to the last version's row
	Automatic bool   // the daemon may make it without an operator
}

// Units is how many of the added units are not new.
func (a Addition) Units() int64 { return Sum(a.Carries) + a.Followed }

// Addable is how many units fit into an addition before Redis offers more than the row has free. Withheld units do not count as
// offered. If 4 of them have gone back on sale after a delivery of 10, then 6 fit. Units that repay a debt come on top.
func (s Sale) Addable(resells bool, requested int64) int64 {
	if s.Unsteady { // too many idle units would let too many fit
		s.Idle = 0
	}

	repaid := s.Plan(resells, Permission{Adding: requested}).Repaid()
	free := max(s.free()-s.Chain.Overdraft(), 0)

	return free - s.offered(resells) + repaid
}

// Add explains a plain `--add`. Its units are carried if they have arrived in the last row and no delivery explains them.
// If that row has gained 10 such units and 4 others, `--add 4` carries none, and `--add 14` carries 10.
func (c Chain) Add(units int64) (a Addition) {
	if len(c) < 2 || c.recorded(ReferenceLayout) { // the command raises the total of shop.stock, so its units are new
		return a
	}

	carries, left := c.books().keptCarries()
	delivered := max(left.surplus-left.doubt-c.restorable(), 0)
	delivered += max(c.Surplus(), 0) // the books leave it out
	units -= delivered

	for _, carry := range carries {
		if part := min(carry.Arrived, units); part > 0 {
			a.Carries = append(a.Carries, Move{carry.Version, part})
			units -= part
		}
	}
	return a
}

// AddFrom explains `--add` with `--from-version`. It returns fewer units than requested if the version lacks the others.
func (c Chain) AddFrom(request Move) (a Addition) {
	b := c.books()
	from := Chain(b.versions.rolled()).Find(request.Version)
	if from == nil {
		return a
	}

	from.LeftOut = 0 // the operator says that the surplus is no delivery
	left := b.pool()
	kept := left.take(*from)
	carried := min(kept.Units, request.Units)
	if carried > 0 {
		a.Carries = []Move{{from.Number, carried}}
	}

	rest := request.Units - carried
	switch {
	case from.Layout == ReferenceLayout && carried > 0:
		a.InOldRow = min(carried, kept.InOldRow())
		a.Automatic = request.Units <= kept.Automatic
	case from.Layout == ReferenceLayout:
		free := upTo(from.balance(), left.inOldRows)
		a.InOldRow = min(rest, free)
		notOffered := c.withTotalsMoved(Move{from.Number, a.InOldRow}).books().surplus()
		a.Followed = min(a.InOldRow, notOffered)
	case from.Row != nil && !b.shared:
		a.Followed = min(rest, c.restorable())
	}
	return a
}

// restorable is the units that were withdrawn to follow the shop, and that the last row has again. This is how units come
// back that the shop had moved to an old row for late payments, if as many cancellations hid those from the daemon.
func (c Chain) restorable() int64 { return c.plan(Permission{Raise: true}).Followed }
