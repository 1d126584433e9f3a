package reservation

import "strconv"

// Mismatch is a field in which an order or a claim differs from its reservation.
type Mismatch struct {
	Row   string // "order" or "claim"
	Field string
	// The values of the reservation and of the row. They are empty for user_id, which must not be shown.
	Reserved, Found string
}

// Mismatches explains [CauseOrderScopeMismatch] for a reservation of that scope and user.
func (record Record) Mismatches(s Scope, userID string) (all []Mismatch) {
	compare := func(row string, found Scope, otherUser bool) {
		add := func(field string, named bool, reserved, found string) {
			if named && reserved != found {
				all = append(all, Mismatch{row, field, reserved, found})
			}
		}
		add("activity_id", found.ActivityID != "", s.ActivityID, found.ActivityID)
		add("sku_id", found.SKUID != "", s.SKUID, found.SKUID)
		add("activity_version", found.Version >= 0, strconv.FormatInt(s.Version, 10), strconv.FormatInt(found.Version, 10))
		add("bucket_id", found.Bucket >= 0, strconv.FormatInt(s.Bucket, 10), strconv.FormatInt(found.Bucket, 10))
		if userID != "" && otherUser {
			all = append(all, Mismatch{Row: row, Field: "user_id"})
		}
	}
	for _, o := range record.Orders {
		compare("order", Scope{o.ActivityID, o.SKUID, o.Version, o.Bucket}, o.UserID != userID)
	}
	// A claim is usually a copy of its order, and would only repeat the differences.
	if c := record.Claim; c != nil && c.Outcome == OutcomeOrder && len(all) == 0 {
		compare("claim", Scope{c.ActivityID, c.SKUID, c.Version, c.Bucket}, c.UserID != "" && c.UserID != userID)
	}
	return all
}
