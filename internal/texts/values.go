package texts

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/seckill/reconciler/reservation"
)

// Mismatches shows both values of each field in which an order differs from its reservation.
func Mismatches(m reservation.Member, record reservation.Record) Text {
	var parts []Text
	for _, d := range record.Mismatches(m.Scope, m.Reservation.UserID) {
		if d.Found == "" {
			parts = append(parts, Say("mismatch.user", "row", Label(d.Row)))
		} else {
			parts = append(parts, Say("mismatch.value", "row", Label(d.Row), "field", d.Field, "reserved", d.Reserved, "found", d.Found))
		}
	}
	return Clauses(parts...)
}

// soldCounter is stored as the sample of a task, so its wording must stay.
const soldCounter = "sold %d, active orders %d, difference %s"

// SoldCounter compares the shop's counter with its active orders. [Sample] translates the result.
func SoldCounter(sold, active int64) string {
	return fmt.Sprintf(soldCounter, sold, active, fmt.Sprintf("%+d", sold-active))
}

// Sample translates a task's sample if it holds numbers. Any other, such as an id, stays as it is.
func Sample(stored string) Text {
	var sold, active int64
	var difference string
	if _, err := fmt.Sscanf(stored, soldCounter, &sold, &active, &difference); err != nil {
		return Verbatim(stored)
	}
	return Say("returns.counter", "sold", sold, "active", active, "difference", difference)
}

// Finding describes a finding. Its stored message is English, so the Chinese lists the values of both sides.
func Finding(message string, redis, postgres map[string]any) Text {
	return Text{message, cmp.Or(Clauses(values("Redis", redis), values("PostgreSQL", postgres)).ZH, message)}
}

func values(source string, evidence map[string]any) Text {
	if len(evidence) == 0 {
		return Text{}
	}
	var parts []Text
	for _, name := range slices.Sorted(maps.Keys(evidence)) {
		value := Verbatim(fmt.Sprint(evidence[name]))
		switch evidence[name] {
		case nil:
			value = Verbatim("-")
		case true:
			value = Label("yes")
		case false:
			value = Label("no")
		}
		parts = append(parts, join(Verbatim(" "), []Text{cmp.Or(Field(name), Verbatim(name)), value}))
	}
	return Say("labelled", "label", source, "text", join(Text{", ", "，"}, parts))
}
