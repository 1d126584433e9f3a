package pass

import (
	"context"
	"fmt"

	"github.com/seckill/reconciler/reservation"
)

// Claims is the order side as the workers read it: claim and orders of each
// reservation in one statement. Ids without either are absent from the map; an
// error says nothing about any of them.
type Claims interface {
	Records(ctx context.Context, ids []string) (map[string]reservation.Record, error)
}

// Evidence is P of protocol §2 for the members of some pages.
type Evidence struct {
	records map[string]reservation.Record
	cause   string // why nothing is known
}

// ReadOrders reads P for the ids. A failed read makes it UNKNOWN for all of
// them, which no decision rests a release on (S3).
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

// Of is P for one member.
func (e Evidence) Of(m reservation.Member) reservation.OrderEvidence {
	if e.cause != "" {
		return reservation.UnknownOrders(e.cause)
	}
	return reservation.ClassifyOrders(m.Scope, m.Reservation.UserID, e.records[m.ID])
}
