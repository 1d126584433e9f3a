package pass

import (
	"context"
	"fmt"

	"github.com/seckill/reconciler/reservation"
)

// Claims reads the claim and the orders of reservations in one statement. Ids with neither are absent.
type Claims interface {
	Records(ctx context.Context, ids []string) (map[string]reservation.Record, error)
}

// Evidence is what PostgreSQL knows about some reservations.
type Evidence struct {
	records map[string]reservation.Record
	cause   string // why nothing is known
}

// ReadOrders reads claims and orders. If the read fails, all of them are UNKNOWN and none is released.
func ReadOrders(ctx context.Context, claims Claims, ids []string, tally *Tally) Evidence {
	if len(ids) == 0 {
		return Evidence{}
	}
	records, err := claims.Records(ctx, ids)
	if err != nil {
		tally.Failed(fmt.Errorf("read claims and orders of %d reservations: %w", len(ids), err))
		return Evidence{cause: "orders_unreadable"}
	}
	return Evidence{records: records}
}

// Of is the evidence about one member.
func (e Evidence) Of(m reservation.Member) reservation.OrderEvidence {
	if e.cause != "" {
		return reservation.UnknownOrders(e.cause)
	}
	return reservation.ClassifyOrders(m.Scope, m.Reservation.UserID, e.records[m.ID])
}
