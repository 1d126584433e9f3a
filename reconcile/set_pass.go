package reconcile

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"github.com/seckill/reconciler/reservation"
)

// Bounds of a set pass, whatever the size of a sale.
const (
	// maxSuspects bounds how many members of a scope one check may suspect. The
	// others are counted, and the scope is incomplete.
	maxSuspects = 10_000
	// shardsAtOnce is how many request shards are read side by side.
	shardsAtOnce = 8
)

// origin is what is read again as one: a reservation, or a request result
// (then without a reservation id).
type origin struct {
	Ref
	shard     int
	requestID string
}

// aspect is what of an origin contradicts.
type aspect struct{ check, subject string }

// suspects are an origin's contradictions over the rounds in which they stood.
type suspects struct {
	query  MemberQuery
	result RequestResult
	open   map[aspect]*standing
}

func (s *suspects) origin() origin {
	if s.query.ID != "" {
		return origin{Ref: s.query.Ref}
	}
	return origin{Ref: Ref{Scope: s.result.Scope}, shard: s.result.Shard, requestID: s.result.RequestID}
}

// settled says whether another round could change nothing.
func (s *suspects) settled() bool {
	for _, st := range s.open {
		if !st.same {
			return false
		}
	}
	return true
}

// checkIn is a check in a scope.
type checkIn struct {
	check string
	scope reservation.Scope
}

// sets is one set pass: a walk over all members, which only notes what is
// suspicious, and rounds that read exactly the suspicious ones again.
type sets struct {
	run     *run
	members Members
	claims  Claims
	limiter *rate.Limiter
	targets map[reservation.Scope]*scopeReading
	only    map[string]bool // the checks that are made

	suspects map[origin]*suspects
	immortal map[reservation.Scope]*standing // keys of the scope itself that never expire
	kept     map[checkIn]int                 // suspects in the first round
	beyond   map[checkIn]int                 // those that are not kept
	done     int64                           // members looked at
	walked   *walked                         // how far the walk has got
	until    time.Time                       // when the walk over a SKU is to end; zero: when it is through
	cut      map[skuName]bool                // SKUs whose walk ended for that
	queries  map[findingKey]MemberQuery      // how to read again what became findings
}

// setPass makes the set checks in the scopes that call for them.
func (r *run) setPass(ctx context.Context) error {
	p := r.newSets()
	r.sets = p
	if len(p.targets) == 0 {
		for id := range p.only {
			delete(r.report.Summary, id) // it was not made
		}
		return nil
	}
	if err := p.walk(ctx); err != nil {
		return err
	}
	if err := p.scopeKeys(ctx); err != nil {
		return err
	}
	for round := 2; round <= r.options.Rounds && p.unsettled(); round++ {
		if err := r.settle(ctx); err != nil {
			return err
		}
		if err := p.again(ctx); err != nil {
			return err
		}
		r.round = max(r.round, round)
	}
	p.vanished(ctx)
	if cancelled(ctx) {
		return context.Cause(ctx)
	}
	p.conclude()
	for s, reading := range p.targets {
		r.report.closed[jsonScope(s)] = reading.closed()
		if !p.partly(skuName{s.ActivityID, s.SKUID}) {
			r.report.members[jsonScope(s)] = true
			continue
		}
		name := jsonScope(s)
		r.report.Incomplete = append(r.report.Incomplete, Incomplete{
			Source: SourceTime, Scope: &name, ofMembers: true, Reason: "only a part of the SKU's members was compared in the time of this run: the next one goes on from there",
		})
	}
	return nil
}

// vanished looks whether the scopes are still there. One whose keys expired, or
// whose server lost them, during the pass has no findings: everything in it
// would be lost.
func (p *sets) vanished(ctx context.Context) {
	var suspected []*scopeReading
	for at := range p.suspects {
		if s := p.targets[at.Scope]; !s.failed() && !slices.Contains(suspected, s) {
			suspected = append(suspected, s)
		}
	}
	p.run.reader.readFields(ctx, suspected)
	for at := range p.suspects {
		if len(p.targets[at.Scope].missing) > 0 {
			delete(p.suspects, at)
		}
	}
}

// newSets selects the scopes: all with Deep or when set checks were asked for
// by name, else those with drift.
func (r *run) newSets() *sets {
	p := &sets{
		run: r, members: r.source.Members, claims: r.source.Claims, limiter: rate.NewLimiter(rate.Inf, 0),
		targets: map[reservation.Scope]*scopeReading{}, only: map[string]bool{},
		suspects: map[origin]*suspects{}, immortal: map[reservation.Scope]*standing{}, beyond: map[checkIn]int{}, kept: map[checkIn]int{}, queries: map[findingKey]MemberQuery{},
		walked: newWalked(r.options.CheckpointEvery), cut: map[skuName]bool{},
	}
	for _, c := range r.checks {
		if c.Level == LevelSet {
			p.only[c.ID] = true
		}
	}
	if len(p.only) == 0 || r.broken {
		return p
	}
	if n := r.options.Rate; n > 0 {
		p.limiter = rate.NewLimiter(rate.Limit(n), max(n/10, r.options.Batch))
	}
	p.choose()
	if from := r.options.Resume; from != nil {
		p.resume(from.Progress)
	}
	for _, at := range r.options.from {
		p.walked.begin(at)
	}
	return p
}

// choose selects the scopes that are walked.
func (p *sets) choose() {
	drift := map[reservation.Scope]bool{}
	for key, st := range p.run.open {
		drift[key.scope] = drift[key.scope] || st.settled()
	}
	o := p.run.options
	for s, reading := range p.run.latest {
		hidden := reading.unplaced.orders > 0 && reading.lo > 0 // such orders keep a drift from being a finding
		if reading.asked && !reading.failed() && (o.Deep || len(o.Checks) > 0 || drift[s] || hidden || o.also[s] != nil) {
			p.targets[s] = reading
		}
	}
}

// note notes contradictions of the first round. Their texts are made again
// when they are read again: until then a suspect is small.
func (p *sets) note(found []contradiction, of suspects) {
	for _, c := range found {
		key := aspect{c.check, c.subject}
		at := p.suspects[of.origin()]
		if !p.only[c.check] || (at != nil && at.open[key] != nil) {
			continue
		}
		in := checkIn{c.check, c.scope}
		if p.kept[in] == maxSuspects {
			p.beyond[in]++
			continue
		}
		p.kept[in]++
		if at == nil {
			at = &of
			at.open = map[aspect]*standing{}
			p.suspects[of.origin()] = at
		}
		c.redis, c.pg, c.message = nil, nil, ""
		at.open[key] = &standing{last: c, rounds: 1, alike: true}
	}
}

// scopeKeys finds keys of the scopes themselves that never expire.
func (p *sets) scopeKeys(ctx context.Context) error {
	if !p.only[CheckMissingTTL] {
		return nil
	}
	var scopes []reservation.Scope
	for s, reading := range p.targets {
		if !reading.failed() {
			scopes = append(scopes, s)
		}
	}
	for page := range slices.Chunk(scopes, shardsAtOnce) {
		for i, reply := range p.members.Immortal(ctx, page) {
			switch s := page[i]; {
			case reply.Err != nil:
				p.targets[s].fail(SourceRedis, reply.Err.Error())
			case len(reply.Missing) > 0:
				// A key without expiry does not get one by itself: one round does.
				p.immortal[s] = &standing{rounds: 1, same: true, last: contradiction{
					check: CheckMissingTTL, scope: s, cause: "keys",
					message: fmt.Sprintf("%d keys never expire: %s", len(reply.Missing), join(reply.Missing)),
					redis:   map[string]any{"keys": reply.Missing},
				}}
			}
		}
		if cancelled(ctx) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// join names a few of many.
func join(names []string) string {
	const few = 5
	text := strings.Join(names[:min(len(names), few)], ", ")
	if len(names) > few {
		text += ", …"
	}
	return text
}

// unsettled says whether another round could change anything.
func (p *sets) unsettled() bool {
	for at, s := range p.suspects {
		if !s.settled() && !p.targets[at.Scope].failed() {
			return true
		}
	}
	return false
}

// again reads what is suspicious, and nothing else, from both sides again.
func (p *sets) again(ctx context.Context) error {
	var queries []MemberQuery
	var results []RequestResult
	for at, s := range p.suspects {
		switch {
		case s.settled() || p.targets[at.Scope].failed():
		case at.ID != "":
			queries = append(queries, s.query)
		default:
			results = append(results, s.result)
		}
	}
	for page := range slices.Chunk(queries, p.run.options.Batch) {
		for i, v := range p.views(ctx, page) {
			if v != nil {
				p.weigh(origin{Ref: page[i].Ref}, judge(*v))
			}
		}
		if cancelled(ctx) {
			return context.Cause(ctx)
		}
	}
	return p.againResults(ctx, results)
}

func (p *sets) againResults(ctx context.Context, results []RequestResult) error {
	for page := range slices.Chunk(results, p.run.options.Batch) {
		for i, reply := range p.members.Results(ctx, page) {
			at := (&suspects{result: page[i]}).origin()
			switch {
			case reply.Err != nil:
				p.targets[at.Scope].fail(SourceRedis, reply.Err.Error())
			case reply.Value == "":
				p.weigh(at, nil)
			default:
				p.weigh(at, judgeResult(reply.RequestResult))
			}
		}
		if cancelled(ctx) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// weigh compares what an origin contradicts now with the rounds before.
func (p *sets) weigh(at origin, found []contradiction) {
	open := p.suspects[at].open
	now := map[aspect]contradiction{}
	for _, c := range found {
		if p.only[c.check] {
			now[aspect{c.check, c.subject}] = c
		}
	}
	for key := range open {
		if _, stands := now[key]; !stands {
			delete(open, key)
			p.run.moved[at.Scope] = true
		}
	}
	for key, c := range now {
		st := open[key]
		if st == nil { // it became another contradiction: that takes rounds of its own
			open[key] = &standing{last: c, rounds: 1, alike: true}
			p.run.moved[at.Scope] = true
			continue
		}
		st.same = st.last.cause == c.cause
		st.last = c
		st.rounds++
	}
	if len(open) == 0 {
		delete(p.suspects, at)
	}
}

// conclude makes findings of what stood, and says what could not be settled.
func (p *sets) conclude() {
	for s, st := range p.immortal {
		p.run.report.Findings = append(p.run.report.Findings, p.run.finding(subject{CheckMissingTTL, s}, st))
	}
	for at, s := range p.suspects {
		for key, st := range s.open {
			switch {
			case st.settled():
				f := p.run.finding(subject{key.check, at.Scope}, st)
				p.run.report.Findings = append(p.run.report.Findings, f)
				if at.ID != "" {
					p.queries[keyOf(f)] = s.query
				}
			case !p.targets[at.Scope].failed() && p.run.check(key.check).Severity.Drift():
				p.incomplete(at.Scope, fmt.Sprintf("%s of %s stood in %d rounds and was not the same twice", key.check, key.subject, st.rounds))
			}
		}
	}
	for in, n := range p.beyond {
		if p.run.check(in.check).Severity.Drift() {
			p.incomplete(in.scope, fmt.Sprintf("%d more members show %s beyond the %d that one run looks at again: repair these and run again", n, in.check, maxSuspects))
			continue
		}
		if p.run.report.Omitted == nil {
			p.run.report.Omitted = map[string]int{}
		}
		p.run.report.Omitted[in.check] += n
	}
}

func (p *sets) incomplete(s reservation.Scope, reason string) {
	name := jsonScope(s)
	p.run.report.Incomplete = append(p.run.report.Incomplete, Incomplete{Source: SourceRounds, Scope: &name, Reason: reason})
}
