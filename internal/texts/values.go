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
