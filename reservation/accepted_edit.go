package reservation

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
)

// AcceptedEdit records that staff gave an order another owner, SKU, version or bucket, and that a person has
// accepted it. The order's unit stays with its reservation.
type AcceptedEdit struct {
	Home   Scope  // of the reservation
	Digest string // [Record.OwnerDigest] at that time
}

// OwnerDigest identifies whose the orders are and which scopes they name, without showing a user. Paying,
// cancelling and renumbering do not change it.
func (record Record) OwnerDigest() string {
	return record.digest("", func(o Order) string {
		return fmt.Sprintf("%q %q %d %d %q", o.ActivityID, o.SKUID, o.Version, o.Bucket, o.UserID)
	})
}

// Digest identifies the claim's outcome and the orders, with their numbers and statuses.
func (record Record) Digest() string {
	var outcome Outcome
	if record.Claim != nil {
		outcome = record.Claim.Outcome
	}
	return record.digest(string(outcome)+record.OwnerDigest(), func(o Order) string {
		return fmt.Sprintf("%q %t %t", o.OrderID, o.Active, o.StatusKnown)
	})
}

func (record Record) digest(head string, line func(Order) string) string {
	lines := make([]string, len(record.Orders))
	for i, o := range record.Orders {
		lines[i] = line(o)
	}
	slices.Sort(lines)
	sum := sha256.Sum256([]byte(head + "\n" + strings.Join(lines, "\n")))
	return hex.EncodeToString(sum[:16])
}

// EditedFrom returns the scope of the reservation if its order is still as it was when its edit was accepted.
func (record Record) EditedFrom() (home Scope, accepted bool) {
	if record.Edit == nil || record.Edit.Digest != record.OwnerDigest() {
		return Scope{}, false
	}
	return record.Edit.Home, true
}
