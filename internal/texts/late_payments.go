package texts

import (
	"fmt"
	"strconv"
)

// CauseBeyondQuota is the cause of an oversale by late payments whose units the shop has.
const CauseBeyondQuota = "paid_beyond_quota"

// The keys of a finding's PostgreSQL evidence that choose its advice. Unlike its cause, they are stored with the report.
const (
	EvidencePaidLate    = "paid_late" // late payments that wait for a unit explain the whole finding
	EvidenceQuota       = "quota"
	EvidenceQuotaNeeded = "quota_needed" // raising the quota to this number ends the finding
)

// beyondQuota is stored as the sample of a task, so its wording must stay.
const beyondQuota = "%d active orders for a quota of %d"

// KindOfFinding returns the arguments of [Kind] for a finding. One late payment shows in several checks, whose own advice
// does not help: nothing was lost or miscounted.
func KindOfFinding(check string, postgres map[string]any) (string, About) {
	switch {
	case postgres[EvidenceQuotaNeeded] != nil:
		sample := fmt.Sprintf(beyondQuota, wholeNumber(postgres[EvidenceQuotaNeeded]), wholeNumber(postgres[EvidenceQuota]))
		return "oversold", About{Cause: CauseBeyondQuota, Example: sample}
	case postgres[EvidencePaidLate] != nil:
		return "deficit", About{}
	default:
		return check, About{}
	}
}

// wholeNumber reads a number that may have been through JSON. Anything else is 0.
func wholeNumber(value any) int64 {
	number, _ := strconv.ParseFloat(fmt.Sprint(value), 64)

	return int64(number)
}

func parseBeyondQuota(sample string) (orders, quota int64, ok bool) {
	_, err := fmt.Sscanf(sample, beyondQuota, &orders, &quota)

	return orders, quota, err == nil
}

// quotaArgs fills in the command that raises the quota. Its reason names the new quota, because a stock adjustment with the
// units and reason of an earlier one changes nothing.
func (a About) quotaArgs() []any {
	orders, quota, ok := parseBeyondQuota(a.Example)
	if !ok {
		return []any{"missing", "N", "needed", "TOTAL"}
	}

	return []any{"missing", orders - quota, "needed", orders}
}
