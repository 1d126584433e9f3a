package texts

// CauseBeyondQuota is the cause of the notice about late payments beyond the quota, whose goods the shop has.
const CauseBeyondQuota = "paid_beyond_quota"

// The keys of a finding's PostgreSQL evidence that choose its advice. Unlike its cause, they are stored with the report.
const (
	EvidencePaidLate = "paid_late" // late payments that wait for a unit explain the whole finding
	EvidenceCovered  = "covered"   // likewise, and their goods come from the shop's table or a later version
)

// The keys of the numbers in the notice about late payments beyond the quota.
const (
	EvidenceQuota       = "quota"
	EvidenceQuotaNeeded = "quota_needed" // raising the quota to this number ends the notice
)

// KindOfFinding returns the kind whose advice fits a finding. One late payment shows in several checks, whose own advice
// does not help: nothing was lost or miscounted.
func KindOfFinding(check string, postgres map[string]any) string {
	if postgres[EvidencePaidLate] != nil {
		return "deficit"
	}

	return check
}

// CoveredPayments explains the findings that have [EvidenceCovered]. They never become a task, so they have no kind.
func CoveredPayments() Entry {
	return Entry{Title: Say("covered.title"), Means: Say("covered.means"), Steps: []Text{Say("covered.step")}, Wait: Say("covered.wait")}
}
