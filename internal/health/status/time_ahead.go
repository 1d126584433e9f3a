package status

import (
	"time"

	"github.com/seckill/reconciler/internal/texts"
)

// timeAhead says how far away a start is. Operators plan by it, so from two hours on it has a second unit, as in "2 h 58 min".
func timeAhead(d time.Duration) texts.Text {
	const (
		minutesPerHour = 60
		hoursPerDay    = 24
	)

	minutes := int(d.Round(time.Minute).Minutes())
	hours := int(d.Round(time.Hour).Hours())

	switch {
	case d < 2*time.Hour:
		return Duration(d)
	case d < 2*hoursPerDay*time.Hour && minutes%minutesPerHour == 0:
		return texts.Say("span.hours", "n", hours)
	case d < 2*hoursPerDay*time.Hour:
		return texts.Say("span.hours_minutes", "hours", minutes/minutesPerHour, "minutes", minutes%minutesPerHour)
	case hours%hoursPerDay == 0:
		return texts.Say("span.days", "n", hours/hoursPerDay)
	default:
		return texts.Say("span.days_hours", "days", hours/hoursPerDay, "hours", hours%hoursPerDay)
	}
}
