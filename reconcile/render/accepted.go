package render

import (
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
)

// acceptedNamed is how many accepted differences a person is shown.
const acceptedNamed = 20

// AcceptedTexts has a line for each difference that a person has accepted.
func AcceptedTexts(r *reconcile.Report) (lines []texts.Text) {
	for _, a := range r.Accepted[:min(len(r.Accepted), acceptedNamed)] {
		lines = append(lines, acceptedText(a))
	}
	if more := len(r.Accepted) - len(lines) + r.AcceptedOmitted; more > 0 {
		lines = append(lines, texts.Say("accepted.more", "n", more))
	}
	return lines
}

func acceptedText(a reconcile.Accepted) texts.Text {
	if a.Check == reconcile.CheckConfigMissing {
		return texts.Say("accepted.given_up", "scope", a.Subject)
	}
	return texts.Say("accepted.line", "by", a.By, "at", stamp(a.At), "subject", a.Subject, "reason", a.Reason,
		"what", texts.Named(texts.Kind(a.Check, texts.About{}).Title, a.Check))
}
