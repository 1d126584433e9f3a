package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

const progressSchema = 1

const defaultCheckpoint = 5 * time.Second

// Progress is a checkpoint of a deep pass, from which another run can continue.
//
// It holds the last order id of each SKU, the next request shard of each scope, and the suspects so far. It
// holds no Redis cursor. A scope that has changed servers since is compared from the start.
type Progress struct {
	Schema    int             `json:"schema"`
	Selection Selection       `json:"selection"`
	Looked    int64           `json:"looked"` // members
	SKUs      []SKUProgress   `json:"skus"`
	Scopes    []ScopeProgress `json:"scopes"`
	Suspects  []Suspect       `json:"suspects"`
	Beyond    []Beyond        `json:"beyond,omitempty"`
}

// Selection is what a pass compares. Only a run of the same one continues it.
type Selection struct {
	ActivityID string   `json:"activity_id,omitempty"`
	SKUID      string   `json:"sku_id,omitempty"`
	Version    *int64   `json:"activity_version,omitempty"`
	Bucket     *int64   `json:"bucket_id,omitempty"`
	Checks     []string `json:"checks"`
	Deep       bool     `json:"deep"`
}

// SKUProgress is how far the orders of a SKU were compared.
type SKUProgress struct {
	ActivityID string  `json:"activity_id"`
	SKUID      string  `json:"sku_id"`
	Scopes     []Scope `json:"scopes"` // those that its orders were looked for in
	After      string  `json:"after"`  // the last reservation id
	Done       bool    `json:"done"`
}

// ScopeProgress is how far what Redis holds of a scope was compared.
type ScopeProgress struct {
	Scope   Scope               `json:"scope"`
	Server  string              `json:"server"`  // the process that held it, by its run_id
	Shard   int                 `json:"shard"`   // the next request shard
	Indexes []reservation.Index `json:"indexes"` // those that are through
}

// Suspect is a member or request result that showed a contradiction in the first round.
type Suspect struct {
	Scope         Scope       `json:"scope"`
	ReservationID string      `json:"reservation_id,omitempty"`
	UserID        string      `json:"user_id,omitempty"`
	RequestID     string      `json:"request_id,omitempty"`
	Shard         int         `json:"shard,omitempty"`
	Open          []Suspicion `json:"open"`
}

// Suspicion is one contradiction of a [Suspect].
type Suspicion struct {
	Check   string `json:"check"`
	Subject string `json:"subject"`
	Cause   string `json:"cause"`
}

// Beyond counts the suspects of a check that are not kept.
type Beyond struct {
	Check string `json:"check"`
	Scope Scope  `json:"scope"`
	Count int    `json:"count"`
}

// Resume names the run that is to be continued.
type Resume struct {
	RunID     string
	StartedAt time.Time
	Progress  Progress
}

// ErrOtherSelection means that the run to resume had other scopes or checks.
var ErrOtherSelection = errors.New("the interrupted run compared something else")

// check fails if the interrupted run's selection differs from the new one.
func (s Selection) check(now Selection) error {
	for _, d := range []struct{ what, was, is string }{
		{"--activity", s.ActivityID, now.ActivityID},
		{"--sku", s.SKUID, now.SKUID},
		{"--version", number(s.Version), number(now.Version)},
		{"--bucket", number(s.Bucket), number(now.Bucket)},
		{"the checks", without(s.Checks, now.Checks), without(now.Checks, s.Checks)},
		{"--deep", strconv.FormatBool(s.Deep), strconv.FormatBool(now.Deep)},
	} {
		if d.was != d.is {
			return fmt.Errorf("%w: %s: %q, now %q. Continue it with the same selection, or run without --resume", ErrOtherSelection, d.what, d.was, d.is)
		}
	}
	return nil
}

func without(all, others []string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(all), func(id string) bool { return slices.Contains(others, id) }), ",")
}

func number(n *int64) string {
	if n == nil {
		return ""
	}
	return strconv.FormatInt(*n, 10)
}

func (o Options) selection(checks []Check) Selection {
	s := Selection{ActivityID: o.Filter.ActivityID, SKUID: o.Filter.SKUID, Version: o.Filter.Version, Bucket: o.Filter.Bucket, Deep: o.Deep}
	for _, c := range checks {
		s.Checks = append(s.Checks, c.ID)
	}
	slices.Sort(s.Checks)
	return s
}

// walked is how far a set pass has got.
type walked struct {
	skus   map[skuName]*SKUProgress
	scopes map[reservation.Scope]*ScopeProgress

	every time.Duration
	next  time.Time
}

func newWalked(every time.Duration) *walked {
	every = orDefault(every, defaultCheckpoint)
	return &walked{skus: map[skuName]*SKUProgress{}, scopes: map[reservation.Scope]*ScopeProgress{}, every: every, next: time.Now().Add(every)}
}

// orders returns the position in a SKU's orders. A new scope resets it.
func (w *walked) orders(k stockcount.SKU, scopes []reservation.Scope) *SKUProgress {
	name := skuName{k.ActivityID, k.SKUID}
	var names []Scope
	for _, s := range scopes {
		names = append(names, jsonScope(s))
	}
	at := w.skus[name]
	if at == nil || slices.ContainsFunc(names, func(s Scope) bool { return !slices.Contains(at.Scopes, s) }) {
		at = &SKUProgress{ActivityID: k.ActivityID, SKUID: k.SKUID, Scopes: names}
		w.skus[name] = at
	}
	return at
}

func (w *walked) scope(s reservation.Scope) *ScopeProgress {
	if w.scopes[s] == nil {
		w.scopes[s] = &ScopeProgress{Scope: jsonScope(s)}
	}
	return w.scopes[s]
}

// position is where the walk over a SKU ended because its time was up.
type position struct {
	orders SKUProgress
	scopes []ScopeProgress
}

func (w *walked) begin(at position) {
	w.skus[skuName{at.orders.ActivityID, at.orders.SKUID}] = &at.orders
	for _, s := range at.scopes {
		s.Indexes = slices.Clone(s.Indexes)
		w.scopes[s.Scope.Reservation()] = &s
	}
}

// positions carries the ends of unfinished walks, and the turns of the SKUs, from one run to the next. Its maps
// are replaced, never changed.
type positions struct {
	mu    sync.Mutex
	at    map[skuName]position
	turns map[skuName]turn
}

func (p *positions) get(ctx context.Context, o Options) (map[skuName]position, map[skuName]turn) {
	if !o.limited(ctx) {
		return nil, nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.at, p.turns
}

// keep ignores a run of some sales, which would make the next one forget all the others.
func (p *positions) keep(ctx context.Context, o Options, at map[skuName]position, turns map[skuName]turn) {
	if !o.limited(ctx) || !o.selectsAll() {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if at != nil {
		p.at = at
	}
	if turns != nil {
		p.turns = turns
	}
}

// positions returns where the walks ended that ran out of time.
func (p *setPass) positions() map[skuName]position {
	all := map[skuName]position{}
	for sku := range p.cut {
		if p.walked.skus[sku] == nil {
			continue
		}
		at := position{orders: *p.walked.skus[sku]}
		for scope, progress := range p.walked.scopes {
			if scope.ActivityID == sku.activityID && scope.SKUID == sku.skuID {
				at.scopes = append(at.scopes, *progress)
			}
		}
		all[sku] = at
	}
	return all
}

// lastCheckpoint saves the progress of a deep pass that was stopped, and reports whether it did.
func (p *setPass) lastCheckpoint(ctx context.Context) bool {
	if p.options.Checkpoint == nil || !p.options.Deep {
		return false
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	p.options.Checkpoint(ctx, p.progress())
	return true
}

// moveOn changes positions, and saves the progress when that is due. Saving takes at most a twentieth of the time.
func (p *setPass) moveOn(ctx context.Context, change func()) {
	const share = 20
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
	tell := p.options.Checkpoint
	if tell == nil || !p.options.Deep || time.Now().Before(p.walked.next) {
		return
	}
	began := time.Now()
	tell(ctx, p.progress())
	p.walked.next = time.Now().Add(max(p.walked.every, share*time.Since(began)))
}

// progress is the state of the walk, in a fixed order.
func (p *setPass) progress() Progress {
	out := Progress{
		Schema: progressSchema, Selection: p.selection, Looked: p.done,
		SKUs: []SKUProgress{}, Scopes: []ScopeProgress{}, Suspects: make([]Suspect, 0, len(p.suspects)),
	}
	for _, at := range p.walked.skus {
		out.SKUs = append(out.SKUs, *at)
	}
	for _, at := range p.walked.scopes {
		out.Scopes = append(out.Scopes, *at)
	}
	for _, s := range p.suspects {
		out.Suspects = append(out.Suspects, s.suspect())
	}
	for in, n := range p.beyond {
		out.Beyond = append(out.Beyond, Beyond{in.check, jsonScope(in.scope), n})
	}
	slices.SortFunc(out.SKUs, func(a, b SKUProgress) int {
		return cmp.Or(cmp.Compare(a.ActivityID, b.ActivityID), cmp.Compare(a.SKUID, b.SKUID))
	})
	slices.SortFunc(out.Scopes, func(a, b ScopeProgress) int { return compareScopes(a.Scope, b.Scope) })
	slices.SortFunc(out.Suspects, func(a, b Suspect) int {
		return cmp.Or(compareScopes(a.Scope, b.Scope), cmp.Compare(a.ReservationID, b.ReservationID),
			cmp.Compare(a.Shard, b.Shard), cmp.Compare(a.RequestID, b.RequestID))
	})
	return out
}

func (s *suspects) suspect() Suspect {
	out := Suspect{
		Scope: jsonScope(s.query.Scope), ReservationID: s.query.ID, UserID: s.query.UserID, RequestID: s.query.RequestID,
	}
	if s.query.ID == "" {
		out.Scope, out.Shard, out.RequestID = jsonScope(s.result.Scope), s.result.Shard, s.result.RequestID
	}
	for key, st := range s.open {
		out.Open = append(out.Open, Suspicion{key.check, key.subject, st.last.cause})
	}
	slices.SortFunc(out.Open, func(a, b Suspicion) int {
		return cmp.Or(cmp.Compare(a.Check, b.Check), cmp.Compare(a.Subject, b.Subject))
	})
	return out
}

// resume continues an interrupted walk, without the scopes that are no longer compared.
func (p *setPass) resume(from Progress) {
	p.done = from.Looked
	for _, at := range from.SKUs {
		p.walked.skus[skuName{at.ActivityID, at.SKUID}] = &at
	}
	for _, at := range from.Scopes {
		p.walked.scopes[at.Scope.Reservation()] = &at
	}
	for _, b := range from.Beyond {
		if in := (checkIn{b.Check, b.Scope.Reservation()}); p.targets[in.scope] != nil {
			p.beyond[in], p.kept[in] = b.Count, maxSuspects
		}
	}
	for _, s := range from.Suspects {
		if p.targets[s.Scope.Reservation()] != nil {
			p.suspectAgain(s)
		}
	}
}

// suspectAgain takes up a suspect of an interrupted run, as if it had been
// found in the first round of this one.
func (p *setPass) suspectAgain(s Suspect) {
	scope := s.Scope.Reservation()
	of := suspects{query: stockcount.MemberQuery{Ref: reservation.Ref{Scope: scope, ID: s.ReservationID}, UserID: s.UserID, RequestID: s.RequestID}, open: map[aspect]*streak{}}
	if s.ReservationID == "" {
		of.query = stockcount.MemberQuery{}
		of.result = RequestResult{Scope: scope, Shard: s.Shard, RequestID: s.RequestID}
	}
	for _, o := range s.Open {
		of.open[aspect{o.Check, o.Subject}] = newStreak(contradiction{check: o.Check, scope: scope, subject: o.Subject, cause: o.Cause})
		if in := (checkIn{o.Check, scope}); p.beyond[in] == 0 {
			p.kept[in]++
		}
	}
	p.suspects[of.origin()] = &of
}
