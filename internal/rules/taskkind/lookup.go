package taskkind

import (
	"reflect"
	"slices"
	"strings"
)

// key is a kind, or a kind and the name of a cause.
type key struct{ kind, cause string }

// rows is [table], with what each cause inherits from its kind filled in.
var rows = func() map[key]Traits {
	all := make(map[key]Traits, len(table))
	for _, row := range table {
		kind, cause, _ := strings.Cut(row.id, "/")
		all[key{kind, cause}] = inherit(row.traits, all[key{kind: kind}]) // a kind precedes its causes
	}
	return all
}()

func inherit(row, ofKind Traits) Traits {
	inherited := reflect.ValueOf(ofKind)
	for field, value := range reflect.ValueOf(&row).Elem().Fields() {
		if value.IsZero() {
			value.Set(inherited.FieldByIndex(field.Index))
		}
	}
	if row.Remedy == notInherited {
		row.Remedy = NoRemedy
	}
	return row
}

// All lists the kinds, in the order of the table.
func All() (kinds []string) {
	for _, row := range table {
		if !strings.Contains(row.id, "/") {
			kinds = append(kinds, row.id)
		}
	}
	return kinds
}

// Of returns the row of a kind. Use [OfTask] where the cause is known.
func Of(kind string) Traits { return rows[key{kind: kind}] }

// OfTask returns the row of the cause, or else that of its kind.
func OfTask(kind, cause string) Traits {
	if row, own := rows[key{kind, CauseName(cause)}]; own {
		return row
	}
	return Of(kind)
}

// CauseName drops the particulars that may follow the name of a cause, as in "message_differs: tag".
func CauseName(cause string) string {
	name, _, _ := strings.Cut(cause, ": ")
	return name
}

// RemedyOf returns the remedy that a kind has for any of its causes. There is at most one.
func RemedyOf(kind string) Remedy {
	for k, row := range rows {
		if k.kind == kind && row.Remedy != NoRemedy {
			return row.Remedy
		}
	}
	return NoRemedy
}

// Where lists the kinds that match for any of their causes, sorted.
func Where(matches func(Traits) bool) (kinds []string) {
	for k, row := range rows {
		if matches(row) {
			kinds = append(kinds, k.kind)
		}
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}
