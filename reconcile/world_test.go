package reconcile

import (
	"context"
	"errors"
	"hash/fnv"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// world is a SKU that is sold while it is read: every call of a port lets some
// steps of the sale happen before and after it.
type world struct {
	rng     *rand.Rand
	busy    int // the most steps around each call
	sku     stockcount.SKU
	stock   map[reservation.Scope]*stockcount.Stock
	ids     []string
	all     map[string]*booking
	server  int   // the process that answers
	gone    error // once set, PostgreSQL fails with it
	returns bool  // units of cancelled orders come back
	counts  bool  // it has a counter of sold units

	looks   []stockcount.UnregisteredReply // replies to the first searches for versions; later ones find none
	freezes []error                        // errors of the first snapshots
}

// booking is a reservation and its order.
type booking struct {
	scope    reservation.Scope
	user     string
	inE      bool
	held     bool // the hash exists and is not RELEASED
	lost     bool // the hash is gone
	ordered  bool
	finished bool
	order    stockcount.Order
}

func newWorld(seed uint64, buckets, initial int64) *world {
	w := &world{
		rng:   rand.New(rand.NewPCG(seed, 1)),
		sku:   stockcount.SKU{ActivityID: "act", SKUID: "sku", Versions: []stockcount.Version{{Number: 1, Allocated: buckets * initial, Count: buckets}}},
		stock: map[reservation.Scope]*stockcount.Stock{}, all: map[string]*booking{},
	}
	for b := range buckets {
		w.sku.Versions[0].Buckets = append(w.sku.Versions[0].Buckets, reservation.Bucket{ID: b, Initial: initial, Confirmed: true})
		w.stock[w.scope(b)] = &stockcount.Stock{Initial: initial, Available: initial}
	}
	return w
}

func (w *world) scope(bucket int64) reservation.Scope {
	return reservation.Scope{ActivityID: "act", SKUID: "sku", Version: 1, Bucket: bucket}
}

// steps lets the sale go on.
func (w *world) steps(n int) {
	for range n {
		w.step()
	}
}

func (w *world) traffic() { w.steps(w.rng.IntN(w.busy + 1)) }

func (w *world) step() {
	if len(w.ids) == 0 || w.rng.IntN(3) == 0 {
		w.reserve()
		return
	}
	// As in a real sale, the newest reservations change most. That is where reads race with them.
	i := len(w.ids) - 1 - min(w.rng.IntN(len(w.ids)), w.rng.IntN(len(w.ids)))
	b := w.all[w.ids[i]]
	stock := w.stock[b.scope]
	switch {
	case b.ordered && !b.finished:
		b.finished, b.inE = true, false
		stock.Expiry--
	case b.finished && b.order.Status == stockcount.OrderActive && w.rng.IntN(4) == 0:
		b.order.Status = stockcount.OrderCancelled
	case w.returns && b.finished && b.held:
		b.order.Status = stockcount.OrderCancelled
		b.held = false
		b.lost = true
		stock.Reserved--
		stock.Available++
		stock.ReturnedTotal++
	case b.inE && w.rng.IntN(5) == 0: // fenced, released
		b.inE, b.held = false, false
		stock.Expiry--
		stock.Reserved--
		stock.Available++
		stock.ReleasedTotal++
	case b.inE:
		b.ordered = true
		b.order.Status = stockcount.OrderActive
	}
}

func (w *world) reserve() {
	user := "u" + strconv.Itoa(len(w.ids))
	scope := w.scope(reservation.BucketOf("act", "sku", user, w.sku.Versions[0].Count))
	stock := w.stock[scope]
	if stock.Available == 0 {
		return
	}
	stock.Available--
	stock.Reserved++
	stock.Expiry++
	id := "r" + strconv.Itoa(len(w.ids))
	w.ids = append(w.ids, id)
	w.all[id] = &booking{scope: scope, user: user, inE: true, held: true, order: stockcount.Order{
		ReservationID: id, ActivityID: "act", SKUID: "sku", Version: 1, Bucket: scope.Bucket, UserID: user,
	}}
}

// bucketless removes the bucket from all orders, as if the shop had no such column.
func (w *world) bucketless() {
	for _, b := range w.all {
		b.order.Bucket = -1
	}
}

func (w *world) SKUs(context.Context, string, string) ([]stockcount.SKU, error) {
	w.traffic()
	return []stockcount.SKU{w.sku}, w.gone
}

func (w *world) Stocks(_ context.Context, scopes []reservation.Scope) []stockcount.StockReply {
	replies := make([]stockcount.StockReply, len(scopes))
	for i, s := range scopes {
		w.traffic()
		replies[i].Stock = *w.stock[s]
	}
	w.traffic()
	return replies
}

func (w *world) MissingFields(_ context.Context, scopes []reservation.Scope) []stockcount.FieldsReply {
	return make([]stockcount.FieldsReply, len(scopes))
}

// place orders members as a hash table does, whatever their scores.
func place(id string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(id))
	return h.Sum64()>>1 + 1
}

func (w *world) ExpiryPages(_ context.Context, requests []stockcount.PageRequest) []stockcount.PageReply {
	replies := make([]stockcount.PageReply, len(requests))
	for i, r := range requests {
		w.traffic()
		var members []string
		for id, b := range w.all {
			if b.inE && b.scope == r.Scope && place(id) > r.Cursor.Position {
				members = append(members, id)
			}
		}
		slices.SortFunc(members, func(a, b string) int { return int(min(max(int64(place(a)-place(b)), -1), 1)) })
		var position uint64
		if len(members) > r.Limit {
			members = members[:r.Limit]
			position = place(members[r.Limit-1])
		}
		// Now and then another server takes over. Its cursors differ, so the walk starts again.
		if w.busy > 0 && w.server < 3 && w.rng.IntN(20) == 0 {
			w.server++
		}
		var usable bool
		if replies[i].Cursor, usable, replies[i].Err = r.Cursor.Next(strconv.Itoa(w.server), position); usable {
			replies[i].IDs = members
		}
	}
	w.traffic()
	return replies
}

func (w *world) Unregistered(_ context.Context, skus []stockcount.SKU) []stockcount.UnregisteredReply {
	w.traffic()
	replies := make([]stockcount.UnregisteredReply, len(skus))
	for i := range skus {
		if len(w.looks) > 0 {
			replies[i], w.looks = w.looks[0], w.looks[1:]
		}
	}
	return replies
}

func (w *world) OtherVersions(ctx context.Context, skus []stockcount.SKU) ([][]stockcount.Version, []error) {
	versions := make([][]stockcount.Version, len(skus))
	errs := make([]error, len(skus))
	for i, reply := range w.Unregistered(ctx, skus) {
		for _, s := range reply.Scopes {
			versions[i] = append(versions[i], stockcount.Version{Number: s.Version, Count: 1, Buckets: []reservation.Bucket{{}}})
		}
		errs[i] = reply.Err
	}
	return versions, errs
}

func (*world) OwnerChanges(_ context.Context, versions []reservation.ImportedVersion) ([]reservation.OwnerChange, []error) {
	return make([]reservation.OwnerChange, len(versions)), make([]error, len(versions))
}

func (w *world) Held(_ context.Context, refs []reservation.Ref) []stockcount.HeldReply {
	w.traffic()
	replies := make([]stockcount.HeldReply, len(refs))
	for i, r := range refs {
		b := w.all[r.ID]
		replies[i].There = b != nil && b.scope == r.Scope && !b.lost
		replies[i].Held = replies[i].There && b.held
	}
	return replies
}

func (w *world) Freeze(context.Context) (stockcount.Frozen, error) {
	w.traffic()
	if len(w.freezes) > 0 {
		err := w.freezes[0]
		if w.freezes = w.freezes[1:]; err != nil {
			return nil, err
		}
	}
	return &frozenWorld{w: w}, w.gone
}

// frozenWorld is a snapshot of the orders.
type frozenWorld struct {
	w      *world
	orders map[string]stockcount.Order
}

func (f *frozenWorld) Close() {}

func (f *frozenWorld) Fix(context.Context) error {
	f.w.traffic()
	if f.orders != nil {
		return f.w.gone // a snapshot is taken once
	}
	f.orders = map[string]stockcount.Order{}
	for id, b := range f.w.all {
		if b.ordered {
			f.orders[id] = b.order
		}
	}
	f.w.traffic()
	return f.w.gone
}

// eachOf answers for one walk after the other.
func eachOf[T any](walks []stockcount.OrderWalk, read func(stockcount.OrderWalk) ([]T, error)) (all [][]T, err error) {
	all = make([][]T, len(walks))
	for i, w := range walks {
		if all[i], err = read(w); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (f *frozenWorld) CountEach(_ context.Context, of []stockcount.OrderWalk) ([][]stockcount.OrderCount, error) {
	return eachOf(of, func(w stockcount.OrderWalk) ([]stockcount.OrderCount, error) { return f.count(w.Versions) })
}

func (f *frozenWorld) ListEach(ctx context.Context, walks []stockcount.OrderWalk) ([][]stockcount.Order, error) {
	return eachOf(walks, func(w stockcount.OrderWalk) (orders []stockcount.Order, err error) {
		err = f.Walk(ctx, w, func(page []stockcount.Order) error {
			orders = append(orders, page...)
			return nil
		})
		return orders, err
	})
}

func (f *frozenWorld) SoldEach(ctx context.Context, of []stockcount.OrderWalk) ([][]stockcount.SoldCounter, error) {
	return eachOf(of, func(w stockcount.OrderWalk) ([]stockcount.SoldCounter, error) {
		counters, applies, err := f.Sold(ctx, w.ActivityID, w.SKUID)
		if !applies {
			return nil, err
		}
		return counters, err
	})
}

// Records has none: nothing is accepted in this world.
func (f *frozenWorld) Records(context.Context, []string) (map[string]reservation.Record, error) {
	return nil, f.w.gone
}

func (f *frozenWorld) count(versions []int64) ([]stockcount.OrderCount, error) {
	f.w.traffic()
	counts := map[[2]int64]stockcount.OrderCount{}
	for _, o := range f.orders {
		if versions != nil && o.Version >= 0 && !slices.Contains(versions, o.Version) {
			continue
		}
		key := [2]int64{o.Version, o.Bucket}
		c := counts[key]
		c.Version, c.Bucket = o.Version, o.Bucket
		switch o.Status {
		case stockcount.OrderActive:
			c.Active++
		case stockcount.OrderCancelled:
			c.Cancelled++
		default:
			c.Unknown++
		}
		counts[key] = c
	}
	return slices.Collect(maps.Values(counts)), f.w.gone
}

func (f *frozenWorld) Match(_ context.Context, ids []string) ([]stockcount.Order, error) {
	f.w.traffic()
	var out []stockcount.Order
	for _, id := range ids {
		if o, ok := f.orders[id]; ok {
			out = append(out, o)
		}
	}
	return out, f.w.gone
}

func (f *frozenWorld) Walk(_ context.Context, walk stockcount.OrderWalk, page func([]stockcount.Order) error) error {
	var out []stockcount.Order
	for _, o := range f.orders {
		if o.Status != stockcount.OrderActive || (walk.Bucketless && o.Bucket < 0) || (walk.Versionless && o.Version < 0) {
			out = append(out, o)
		}
	}
	for p := range slices.Chunk(out, walk.Limit) {
		f.w.traffic()
		if err := page(p); err != nil {
			return err
		}
	}
	return f.w.gone
}

// Sold reports a counter only if w.counts is set. The counter is always right.
func (f *frozenWorld) Sold(context.Context, string, string) ([]stockcount.SoldCounter, bool, error) {
	f.w.traffic()
	var counters []stockcount.SoldCounter
	for _, v := range f.w.sku.Versions {
		c := stockcount.SoldCounter{Version: v.Number, Total: v.Allocated}
		for _, o := range f.orders {
			if o.Version == v.Number {
				c.Sold++
			}
		}
		counters = append(counters, c)
	}
	return counters, f.w.counts, f.w.gone
}

func (w *world) reconciler() *Reconciler { return &Reconciler{Registry: w, Stocks: w, Orders: w} }

// reading makes the reading of one round, for tests of its ranges.
func (w *world) reading(ctx context.Context, batch, tries int) *skuReading {
	checks := Checks()
	r := newRun(w.reconciler(), checks, Options{Batch: batch, Tries: tries})
	r.round = 1
	k, _ := r.prepare([]stockcount.SKU{w.sku})
	r.reader.read(ctx, k)
	return k[0]
}

var errGone = errors.New("the server is gone")
