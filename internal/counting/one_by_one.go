package counting

import "context"

func together(orders Frozen) Together {
	if all, ok := orders.(Together); ok {
		return all
	}
	return oneByOne{orders}
}

// oneByOne is [Together] for a snapshot that knows only single SKUs.
type oneByOne struct{ Frozen }

// CountEach is part of [Together].
func (f oneByOne) CountEach(ctx context.Context, of []OrderWalk) ([][]OrderCount, error) {
	return each(of, func(w OrderWalk) ([]OrderCount, error) { return f.Count(ctx, w.ActivityID, w.SKUID, w.Versions) })
}

// ListEach is part of [Together].
func (f oneByOne) ListEach(ctx context.Context, walks []OrderWalk) ([][]Order, error) {
	return each(walks, func(w OrderWalk) (orders []Order, err error) {
		err = f.Walk(ctx, w, func(page []Order) error {
			orders = append(orders, page...)
			return nil
		})
		return orders, err
	})
}

// SoldEach is part of [Together].
func (f oneByOne) SoldEach(ctx context.Context, of []OrderWalk) ([][]SoldCounter, error) {
	return each(of, func(w OrderWalk) ([]SoldCounter, error) {
		counters, applies, err := f.Sold(ctx, w.ActivityID, w.SKUID)
		if !applies {
			return nil, err
		}
		return counters, err
	})
}

func each[T any](walks []OrderWalk, read func(OrderWalk) ([]T, error)) (all [][]T, err error) {
	all = make([][]T, len(walks))
	for i, w := range walks {
		if all[i], err = read(w); err != nil {
			return nil, err
		}
	}
	return all, nil
}
