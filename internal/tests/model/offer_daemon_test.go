//go:build !race

package model

import "slices"

// offerDaemon has the rules that [TestWhatRedisOffers] tries.
type offerDaemon struct {
	*offerWorld
	pause    func() // anything may happen meanwhile
	approved bool   // an operator has approved what it would ask
}

var offerJobs = [...]func(offerDaemon){offerDaemon.restore, offerDaemon.settle, offerDaemon.carryOut, offerDaemon.release, offerDaemon.putBack}

// reading is the shop's numbers from one snapshot, with the journal and the count.
type reading struct {
	total, sold, active    int
	unknown                bool // some order's status is
	units                  int
	withheld, followed     int // taken out, net
	writtenOff             int // the part of the followed units that the daemon may put back
	corrected, corrections int
	idle                   int // unsold in a closed bucket, or reserved for nobody
	holding                int // kept by cancelled orders
	short                  [2]bool
}

func (r reading) difference() int { return r.sold - r.active }
func (r reading) free() int       { return max(r.total-max(r.sold, r.active), 0) }
func (r reading) small() bool {
	return min(r.corrected, 0) <= r.difference() && r.difference() <= max(r.corrected, correctedAutomatically)
}

// read begins again if the undecided reservations of a closed bucket change meanwhile.
func (d offerDaemon) read() reading {
	look := func() (closed bool, undecided []int) {
		if d.secondClosed && d.fault != closedBucketOffers {
			return true, d.where(d.in(1), d.undecided)
		}
		return false, nil
	}
	closed, undecided := look()
	for d.pause(); ; d.pause() {
		nowClosed, nowUndecided := look()
		if nowClosed == closed && slices.Equal(nowUndecided, undecided) {
			break
		}
		closed, undecided = nowClosed, nowUndecided
	}
	r := reading{
		total: d.total, sold: d.sold, active: len(d.where(d.active)), unknown: len(d.where(d.unknown)) > 0,
		units: d.units(), withheld: -d.rows("withheld"), followed: -d.rows("followed"), corrected: d.corrected, corrections: d.corrections,
	}
	r.writtenOff = min(d.writtenOff, r.followed)
	if d.fault == unknownIsCancelled {
		r.active, r.unknown = len(d.where(d.active, not(d.unknown))), false
	}
	for b := range d.redis {
		r.short[b] = d.deviation(b)+len(d.where(d.in(b), d.noted)) < 0 && d.fault != returnsWhenShort
		if b == 1 && closed {
			r.idle += max(d.allocated[b]+d.rows("", b)-len(d.where(d.in(b), d.active))-len(d.where(d.in(b), d.undecided, not(d.ordered))), 0)
		} else {
			r.idle, r.holding = r.idle+max(d.deviation(b), 0), r.holding+len(d.where(d.in(b), d.holding))
		}
	}
	return r
}

type correction struct {
	difference, withheld, followed int // the last two are units that Redis gains
	writtenOff                     int // the part of followed that needs no operator
	tooMany                        int // units that returns must write off first
	tasks                          []string
	mayReturn                      bool
}

// decide is the one change: Redis gives up what the shop lacks, and gains the smaller of the gap and what was withheld.
func (d offerDaemon) decide(r reading) correction {
	b := correction{difference: r.corrected}
	ask := func(task string) { b.tasks = append(b.tasks, task) }
	switch {
	case r.unknown:
		ask("returns_waiting")
		return b
	case !d.returns:
	case d.approved || r.small():
		b.difference = r.difference()
	default:
		ask("returns_waiting")
	}
	offered := func(returning bool) int { return r.units - r.active - r.idle - r.holding*int(oneIf(!returning)) }
	returning := d.returns && b.difference == r.difference()
	if lacks := min(max(offered(returning)-r.free(), -r.withheld), max(offered(returning), 0)); lacks > 0 {
		explained := max(r.difference(), 0) * int(oneIf(d.returns))
		if returning || d.follow || d.approved {
			b.withheld = max(-lacks, min(r.withheld-explained, 0))
		}
		b.tooMany = lacks + b.withheld
		b.mayReturn = returning && r.corrected == r.difference() && b.withheld == 0
		if d.follow || d.approved {
			b.followed = -b.tooMany
		}
		if b.tooMany+b.followed > r.holding*int(oneIf(returning)) {
			ask("offers_too_many")
		}
		return b
	}
	gap := max(r.free()-offered(d.returns), 0)
	withheld := min(gap, max(r.withheld, 0))
	if d.fault == noCapByTheJournal {
		withheld = gap
	}
	followed := min(gap-withheld, r.followed)
	b.mayReturn = returning && (r.corrected == r.difference() || d.fault == raisesWhileCorrecting)
	if (b.mayReturn || !d.returns && d.approved) && r.short == [2]bool{} {
		b.withheld = withheld
		b.writtenOff = min(followed, r.writtenOff)
		b.followed = b.writtenOff
	}
	switch {
	case d.approved:
		b.followed = followed
	case d.fault == noTaskForTooFew:
	case followed > b.followed, withheld > 0 && !d.returns: // without returns, no job puts withheld units back
		ask("offers_too_few")
	}
	return b
}

// correct is one transaction. It is void if another has come since the reading.
func (d offerDaemon) correct(r reading, b correction) (done bool) {
	stale := r.corrections != d.corrections || r.units != d.units()
	if stale && d.fault != noRevisionCheck {
		return false
	}
	for _, change := range []row{{kind: "withheld", units: b.withheld}, {kind: "followed", units: b.followed}} {
		for range max(change.units, -change.units) {
			d.journal = append(d.journal, row{change.kind, d.pick(d.selling()...), max(-1, min(change.units, 1))})
		}
	}
	d.writtenOff = r.writtenOff - b.writtenOff
	d.corrected = b.difference
	d.corrections++
	return true
}

func (d offerDaemon) settle() {
	r := d.read()
	d.pause()
	b := d.decide(r)
	if growth := b.difference - r.corrected; d.booksPart && growth > 0 && b.withheld < 0 {
		recent := d.random.IntN(growth)
		b.difference -= recent
		b.withheld = min(b.withheld+recent+r.holding*int(oneIf(recent > 0)), 0)
	}

	d.tasks = b.tasks
	if b.withheld != 0 || b.followed != 0 || b.difference != r.corrected {
		d.correct(r, b)
	}
}

// putBack returns the units of cancelled orders.
func (d offerDaemon) putBack() {
	seen := map[int]offerRecord{}
	for _, x := range d.where(d.holding, not(d.undecided), func(x int) bool { return !d.closed(d.purchases[x].bucket) }) {
		seen[x] = d.home(x).records[x]
	}
	d.pause()
	due := d.where(d.cancelled, func(x int) bool { return seen[x].written > 0 })
	d.pause()
	r := d.read()
	if !d.returns || !d.decide(r).mayReturn {
		return
	}
	if !d.writeOff(r, len(due)) {
		return
	}
	for _, x := range due {
		if b := d.purchases[x].bucket; !r.short[b] {
			d.handOver(b, func() bool { return d.redis[b].records[x] == seen[x] }, func() { d.drop(x) })
		}
	}
}

// writeOff books a withdrawal for those of so many returns whose units the total has lost. It reports whether they may go on.
func (d offerDaemon) writeOff(r reading, returns int) bool {
	tooMany := d.decide(r).tooMany
	if tooMany == 0 || returns == 0 || d.fault == noWriteOff {
		return true
	}

	units := min(tooMany, returns, r.holding)
	if units < tooMany && units < returns {
		return false
	}
	d.pause()

	return d.correct(r, correction{difference: r.corrected, followed: -units, writtenOff: -units})
}

func (d offerDaemon) release() {
	for _, x := range d.where(d.undecided, func(x int) bool { return d.purchases[x].rejected }) {
		d.handOver(d.purchases[x].bucket, func() bool { return d.recorded(x) }, func() { d.drop(x) })
	}
}

func (d offerDaemon) drop(x int) {
	b := d.home(x)
	delete(b.records, x)
	b.available, b.reserved, b.putBack[x] = b.available+1, b.reserved-1, true
}

func (d offerDaemon) carriedOut(i int) bool { return d.redis[d.journal[i].bucket].receipts[i] }

func (d offerDaemon) move(i int) {
	b := &d.redis[d.journal[i].bucket]
	b.available, b.receipts[i] = b.available+d.journal[i].units, true
}

// pending lists the rows with so many units that Redis has not carried out.
func (d offerDaemon) pending(units int) (all []int) {
	for i, r := range d.journal {
		if r.units == units && !d.carriedOut(i) {
			all = append(all, i)
		}
	}
	return all
}

func (d offerDaemon) carryOut() {
	for _, i := range d.pending(1) {
		d.handOver(d.journal[i].bucket, func() bool { return !d.carriedOut(i) }, func() { d.move(i) })
	}
	for _, w := range d.waiting() {
		d.pause()
		d.serve(w, 1-w.bucket)
	}
}

// A waiter comes before any buyer: a row of the journal that withdraws, or an order that lacks its unit.
type waiter struct {
	isOrder    bool
	id, bucket int
}

func (d offerDaemon) waiting() (all []waiter) {
	for _, i := range d.pending(-1) {
		all = append(all, waiter{false, i, d.journal[i].bucket})
	}
	for x := range d.purchases {
		if d.purchases[x].waitsForAUnit = d.noted(x); d.noted(x) {
			all = append(all, waiter{true, x, d.purchases[x].bucket})
		}
	}
	return all
}

// serve gives the waiter a unit of its own bucket or of the donor, and reports whether it still lacks one.
func (d offerDaemon) serve(w waiter, donor int) (lacks bool) {
	if w.isOrder && d.recorded(w.id) || !w.isOrder && d.carriedOut(w.id) {
		return false
	}
	if d.redis[w.bucket].available == 0 && d.redis[donor].available > 0 && (w.isOrder || !d.closed(donor)) {
		d.journal = append(d.journal, row{"transfer", donor, -1}, row{"transfer", w.bucket, 1})
		d.move(len(d.journal) - 2)
		d.move(len(d.journal) - 1)
	}
	switch {
	case d.redis[w.bucket].available == 0:
		return true
	case w.isOrder:
		d.write(w.id, false, 1)
	default:
		d.move(w.id)
	}
	return false
}

// handOver frees a unit in a bucket. It goes on sale only after a reading that shows nobody waiting.
func (d offerDaemon) handOver(b int, isDue func() bool, free func()) {
	for {
		d.pause()
		first := slices.DeleteFunc(d.waiting(), func(w waiter) bool { return d.fault == debtOnlyInItsBucket && w.bucket != b })
		d.pause()
		switch {
		case !isDue():
			return
		case len(first) == 0:
			free()
			return
		case d.serve(first[0], b):
			free()
			d.serve(first[0], b)
			return
		}
	}
}

// restore takes only the units that the count lacks. Orders whose unit was given back come first, and always take one.
func (d offerDaemon) restore() {
	for b := range d.redis {
		putBack := func(x int) bool { return d.redis[b].putBack[x] }
		lost := append(d.where(d.in(b), d.lost, putBack), d.where(d.in(b), d.lost, not(putBack))...)
		d.pause()
		lacking := -d.deviation(b)
		for place, x := range lost {
			d.pause()
			if place < lacking || putBack(x) || d.fault == restoreAlwaysTakes {
				d.purchases[x].waitsForAUnit = true
			} else if !d.recorded(x) {
				d.write(x, false, 0)
			}
		}
	}
}
