package reconcile

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/seckill/reconciler/reservation"
)

// ClaimCorrector is a [Guard] that can correct the order numbers in claims.
// With another Guard only the hashes are corrected.
type ClaimCorrector interface {
	// CorrectOrderNumbers gives each claim the one number that the view shows
	// under its reservation. It returns the ids whose claims it changed.
	CorrectOrderNumbers(ctx context.Context, reservationIDs []string) ([]string, error)
}

// judgeNumber compares the number of a reservation's one order with those that
// its hash and its claim have noted (protocol §2).
func judgeNumber(v view) []contradiction {
	var noted []string
	if len(v.state.Renumber(v.evidence)) > 0 {
		noted = append(noted, "Redis has "+v.state.Reservation.OrderID)
	}
	if v.claimHasOldNumber() {
		noted = append(noted, "the claim has "+v.record.Claim.OrderID)
	}
	if len(noted) == 0 {
		return nil
	}
	return []contradiction{v.found(CheckOrderRenumbered, "renumbered", "the order's number is "+v.evidence.OrderID+" now; "+strings.Join(noted, ", "))}
}

func (v view) claimHasOldNumber() bool {
	return v.record.Claim != nil && v.evidence.Supersedes(v.record.Claim.OrderID)
}

// renumber corrects claims and hashes. Neither correction depends on the other.
func (p *repairer) renumber(ctx context.Context, items []*item) {
	corrected, err := p.correctClaims(ctx, items)
	var hashes []*item
	var chains [][]reservation.Effect
	for _, i := range items {
		switch {
		case !i.before.claimHasOldNumber() || slices.Contains(corrected, i.query.ID):
			i.finding.done("noted order " + i.before.evidence.OrderID)
		case err != nil:
			i.finding.failed(err.Error())
		default:
			i.finding.failed("the shop is changing the order: try again")
		}
		if chain := i.before.state.Renumber(i.before.evidence); len(chain) > 0 {
			hashes, chains = append(hashes, i), append(chains, chain)
		}
	}
	if len(chains) == 0 {
		return
	}
	for k, applied := range p.mender.Apply(ctx, chains) {
		switch one := applied[0]; {
		case one.Err != nil:
			hashes[k].finding.failed(one.Err.Error())
		case !one.Done():
			hashes[k].finding.failed("renumber was refused: " + one.Code)
		}
	}
}

func (p *repairer) correctClaims(ctx context.Context, items []*item) (corrected []string, err error) {
	var ids []string
	for _, i := range items {
		if i.before.claimHasOldNumber() {
			ids = append(ids, i.query.ID)
		}
	}
	if len(ids) == 0 {
		return nil, nil
	}
	corrector, can := p.guard.(ClaimCorrector)
	if !can {
		return nil, errors.New("this program cannot correct claims: run SELECT seckill.correct_order_numbers(ARRAY['<reservation id>'])")
	}
	return corrector.CorrectOrderNumbers(ctx, ids)
}
