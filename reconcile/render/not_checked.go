package render

import (
	"strings"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
)

// notCheckedNamed is how many buckets of drained sales an operator is shown.
const notCheckedNamed = 10

// NotCheckedTexts names the buckets that Redis has lost after their sales had drained. It is one line, or none.
func NotCheckedTexts(r *reconcile.Report) []texts.Text {
	all := len(r.NotCheckedInRedis) + r.NotCheckedInRedisOmitted
	if all == 0 {
		return nil
	}

	var named []string
	for _, s := range r.NotCheckedInRedis[:min(len(r.NotCheckedInRedis), notCheckedNamed)] {
		named = append(named, s.Reservation().Tag())
	}
	if all > len(named) {
		named = append(named, "…")
	}

	return []texts.Text{texts.Say("report.not_checked_in_redis", "n", all, "scopes", strings.Join(named, ", "))}
}

// notCheckedRow is such a bucket in JSON Lines.
type notCheckedRow struct {
	Scope reconcile.Scope `json:"scope"`
}
