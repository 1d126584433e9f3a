package sales

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// Basis is what the plan of an action rests on: the version, SKUs, quotas, times, pauses and operators' adjustments.
// Purchases, withheld units and the clock are no part of it, so a rush does not outdate a preview.
//
// A front end reads the basis before its preview, and passes it as Seen with the confirmation. The action then applies
// the plan of that preview, or returns an [*OutdatedError]. With the zero value, an action plans and applies in one call.
type Basis struct {
	// At is the time of the preview. The plan keeps it: a SKU that had ended by then stays skipped, and no other is.
	At time.Time

	digests [aspects]string
}

// The aspects of a basis. Each has its own digest, so that a new preview can say what has changed.
const (
	aspectVersion = iota
	aspectSKUs
	aspectStock
	aspectTimes
	aspectStates
	aspectTyped
	aspects
)

// changedAspect names the phrase for each aspect that has changed.
var changedAspect = [aspects]string{
	aspectVersion: "outdated.version",
	aspectSKUs:    "outdated.skus",
	aspectStock:   "outdated.stock",
	aspectTimes:   "outdated.times",
	aspectStates:  "outdated.states",
	aspectTyped:   "outdated.typed",
}

// IsZero reports whether there was no preview.
func (b Basis) IsZero() bool { return b.At.IsZero() }

// String returns the text that [ParseBasis] reads.
func (b Basis) String() string {
	if b.IsZero() {
		return ""
	}

	return fmt.Sprintf("%d.%s", b.At.UnixMilli(), strings.Join(b.digests[:], "."))
}

// ParseBasis reads [Basis.String]. Any other text, such as that of another release, is a basis that is always outdated.
func ParseBasis(text string) Basis {
	if text == "" {
		return Basis{}
	}

	at, digests, _ := strings.Cut(text, ".")
	ms, _ := strconv.ParseInt(at, 10, 64)

	b := Basis{At: time.UnixMilli(ms)}
	copy(b.digests[:], strings.Split(digests, "."))

	return b
}

// OutdatedError means that nothing was changed, because the plan needs a new preview.
type OutdatedError struct {
	Changed texts.Text // what has changed since the last one; may be empty
}

// Why is the error for an operator.
func (e *OutdatedError) Why() texts.Text {
	return texts.Sentences(texts.Say("outdated.preview"), e.Changed)
}

func (e *OutdatedError) Error() string { return e.Why().EN }

// Subject is what an action is about: a [Choice], [Losses], a [StateRequest], a [RescheduleRequest] or a [CreateRequest].
type Subject interface {
	restsOn(ctx context.Context, m *Manager) (facts, error)
}

// facts are the parts of a basis that differ between actions.
type facts struct {
	buckets []pgstore.RegisteredScope
	lost    []reservation.Scope
	typed   string // the input, if an operator can edit it after the preview
}

// Basis reads what a plan for the subject rests on now.
func (m *Manager) Basis(ctx context.Context, subject Subject) (Basis, error) {
	basis := Basis{At: time.Now().Truncate(time.Millisecond)}

	f, err := subject.restsOn(ctx, m)
	if err != nil && !namesNoSale(err) {
		return Basis{}, err
	}
	pauses, err := m.postgres.Registry.Pauses(ctx, f.buckets)
	if err != nil {
		return Basis{}, err
	}
	adjustments, err := m.postgres.Registry.AdjustmentsOf(ctx, versionIDs(pgstore.ScopesOf(f.buckets)))
	if err != nil {
		return Basis{}, err
	}

	lines := [aspects][]any{aspectSKUs: {f.lost}, aspectStock: {adjustments}, aspectTyped: {f.typed}}
	for _, b := range f.buckets {
		lines[aspectVersion] = append(lines[aspectVersion], [2]int64{b.Scope.Version, b.Successor})
		lines[aspectSKUs] = append(lines[aspectSKUs], b.Scope.SKUID, b.Scope.Bucket)
		lines[aspectStock] = append(lines[aspectStock], b.Total)
		lines[aspectTimes] = append(lines[aspectTimes], [2]int64{b.StartsAt.UnixMilli(), b.EndsAt.UnixMilli()})
		lines[aspectStates] = append(lines[aspectStates], stateOf(b, pauses[b.Scope]))
	}
	lines[aspectVersion] = slices.Compact(lines[aspectVersion]) // another SKU is not another version

	for aspect, line := range lines {
		basis.digests[aspect] = fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendln(nil, line...)))
	}

	return basis, nil
}

// namesNoSale reports an error that the action itself explains, or gets around as the pause of an unregistered sale does.
func namesNoSale(err error) bool {
	return errors.Is(err, pgstore.ErrNotFound) || errors.Is(err, ErrWhichVersion) || errors.Is(err, reservation.ErrInvalidID)
}

// stateOf tells a pause or a hold from a later one, which may have another reason.
func stateOf(b pgstore.RegisteredScope, pauses pgstore.Pauses) string {
	state := []any{b.State}
	for _, p := range pauses {
		state = append(state, p.At.UnixMicro())
	}
	if b.Hold != nil {
		state = append(state, "held", b.Hold.At.UnixMicro())
	}

	return fmt.Sprint(state)
}

// CheckBasis returns an [*OutdatedError] if the subject's basis is no longer the one that was seen.
func (m *Manager) CheckBasis(ctx context.Context, seen Basis, subject Subject) error {
	if seen.IsZero() {
		return nil
	}

	now, err := m.Basis(ctx, subject)
	if err != nil || now.digests == seen.digests {
		return err
	}

	var changed []texts.Text
	for aspect, digest := range now.digests {
		if digest == seen.digests[aspect] {
			continue
		}

		changed = append(changed, texts.Say(changedAspect[aspect]))
		if aspect <= aspectSKUs { // the other digests then cover other buckets, so they say nothing
			break
		}
	}

	return &OutdatedError{texts.Sentences(changed...)}
}

func (c Choice) restsOn(ctx context.Context, m *Manager) (facts, error) {
	c.toPause = true // a Redis node that is down must not keep a pause from its preview
	buckets, err := m.chosenScopes(ctx, c)

	return facts{buckets: buckets}, err
}

// Losses is the subject of an action on the chosen buckets that Redis has lost.
type Losses struct{ Choice }

func (l Losses) restsOn(ctx context.Context, m *Manager) (facts, error) {
	chosen, err := m.Choose(ctx, l.Choice)
	return facts{buckets: registeredOf(chosen.buckets()), lost: chosen.Lost().Scopes()}, err
}

func (r StateRequest) restsOn(ctx context.Context, m *Manager) (facts, error) {
	if r.OnlyLost {
		return Losses{r.Choice}.restsOn(ctx, m)
	}

	return r.Choice.restsOn(ctx, m)
}

func (r RescheduleRequest) restsOn(ctx context.Context, m *Manager) (facts, error) {
	f, err := r.Choice.restsOn(ctx, m)
	f.typed = r.Times.typed()

	return f, err
}

// restsOn takes the listed SKUs, and all SKUs of a version that the request ends or that may take its place.
func (r CreateRequest) restsOn(ctx context.Context, m *Manager) (f facts, _ error) {
	if err := validateAll(r.Specs); err != nil {
		return f, err
	}

	for _, specs := range byActivity(r.Specs) {
		listed := setOf(idsOfSpecs(specs))
		numbers := map[int64]bool{}
		for _, s := range specs {
			numbers[s.Version] = true
		}

		a, err := m.readActivity(ctx, specs[0].ActivityID)
		if err != nil {
			return f, err
		}

		for _, b := range a.buckets {
			addedTo := numbers[b.Scope.Version]
			if listed[b.Scope.VersionID()] || (b.Scope.Version >= a.current && !addedTo) {
				f.buckets = append(f.buckets, b.RegisteredScope)
			}
		}
	}

	return f, nil
}

// Replaced is the subject of [Manager.Replace]: all SKUs of the version that the request names.
func (r CreateRequest) Replaced() Subject {
	if len(r.Specs) == 0 {
		return r
	}

	return Choice{ActivityID: r.Specs[0].ActivityID, Version: &r.Specs[0].Version}
}
