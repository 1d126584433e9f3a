//go:build integration

package main

import (
	"testing"
)

// newVersionlessRounds sells 2 units in a first round, and 3 of 4 in a second.
func newVersionlessRounds(t *testing.T) *stockShop {
	t.Helper()

	s := newOneRowShop(t)
	s.versionless = true
	s.sell(2)
	s.startSecondRound(4)
	s.sell(3)

	return s
}

func TestAFailoverInASecondRoundNeedsNoOperator(t *testing.T) {
	t.Parallel()

	s := newVersionlessRounds(t)
	s.failOver(s.at(2, 0), "buyer4", "buyer5")

	s.run(exitDone, "reconcile --repair --yes")
	s.wantStock(s.at(2, 0), "ACTIVE", 1, 3)
	s.run(exitDone, "reconcile --deep")
}

func TestOneCommandPlacesTheOrdersThatASecondRoundCannotClaim(t *testing.T) {
	t.Parallel()

	for name, columns := range map[string]string{
		"backfilled claims":           `reason = 'existing_order'`,
		"claims older than the round": `claimed_at = claimed_at - interval '5 minutes'`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := newVersionlessRounds(t)
			s.failOver(s.at(2, 0), "buyer4", "buyer5")
			s.sql(`ALTER TABLE seckill.reservation_claim DISABLE TRIGGER guard_row;
				UPDATE seckill.reservation_claim SET ` + columns + `;
				ALTER TABLE seckill.reservation_claim ENABLE ALWAYS TRIGGER guard_row`)
			s.run(exitIncomplete, "reconcile --repair --yes", "place-orders")

			s.run(exitFailed, "scope place-orders $ACTIVITY --version 9")
			s.run(exitFailed, "scope place-orders $ACTIVITY --version 1 --yes", "add --sku")
			s.run(exitDone, "scope place-orders $SKU --version 1 --dry-run", "ORDERS")
			s.run(exitDone, "scope place-orders $ACTIVITY --version 2")
			s.wantClaims("buyer1:1 buyer2:1 buyer3: buyer4:2 buyer5:2") // Redis still has buyer3

			s.run(exitDone, "reconcile --repair --yes")
			s.wantStock(s.at(2, 0), "ACTIVE", 1, 3)
		})
	}
}

func TestASecondRoundIsNotChargedMoreOrdersThanItHasUnits(t *testing.T) {
	t.Parallel()

	s := newVersionlessRounds(t)
	s.failOver(s.at(2, 0), "buyer4", "buyer5")
	s.sell(2)

	s.run(exitIncomplete, "reconcile --repair --yes", "place-orders")
	s.wantStock(s.at(2, 0), "ACTIVE", 1, 3)
}
