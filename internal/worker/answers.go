package worker

import (
	"time"

	"github.com/seckill/reconciler/reservation"
)

// A ClaimSecond names the claims of one outcome that were inserted in one second of PostgreSQL's clock.
type ClaimSecond struct {
	Outcome reservation.Outcome
	Unix    int64
}

// An Answer is an ORDER or REJECTED claim. What it does not name is empty.
type Answer struct {
	ClaimSecond

	ID, ActivityID, SKUID string
}

// A SKUBuyer is a user who buys a SKU.
type SKUBuyer struct{ SKUID, UserID string }

// Transactions describes PostgreSQL's writing transactions at one moment, by their ids.
type Transactions struct {
	At     time.Time // on PostgreSQL's clock
	Oldest uint64    // all with a smaller id have ended
	Next   uint64    // none with this id or a greater one has written yet
}
