package reconcile

import (
	"fmt"
	"time"
)

// retentionRisk is how long before its keys expire a scope should be fully decided.
const retentionRisk = 6 * time.Hour

// retentionRisks finds undecided reservations whose keys expire soon.
func retentionRisks(k *skuReading) []contradiction {
	var out []contradiction
	for _, s := range k.Scopes {
		if !s.Full || s.Stock == nil || s.Stock.Expiry == 0 || s.RetentionMS <= 0 || s.NowMS <= 0 {
			continue
		}
		left := time.Duration(s.RetentionMS-s.NowMS) * time.Millisecond
		if left > retentionRisk {
			continue
		}
		out = append(out, contradiction{
			check: CheckRetentionRisk, scope: s.Scope, cause: "undecided",
			message: fmt.Sprintf("%d reservations are undecided, and their keys expire in %s", s.Stock.Expiry, left.Round(time.Minute)),
			redis:   map[string]any{"reservation_expiry": s.Stock.Expiry, "retention_until_ms": s.RetentionMS},
		})
	}
	return out
}
