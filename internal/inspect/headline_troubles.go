package inspect

import (
	"cmp"
	"slices"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// HaltKinds are the kinds of task that hold back releases or returns.
var HaltKinds = append([]string{reservation.TaskReturnStorm, reservation.TaskFenceNotReady}, pgstore.HaltKinds...)

// Trouble is a reason to call somebody.
type Trouble struct {
	// Key stays the same while the trouble lasts, however its numbers change.
	Key   string
	Title texts.Text

	Halt   bool // it holds back releases or returns
	Outage bool // a service is away
	Money  bool // the shop may take money for what it cannot deliver
}

// Troubles returns the problems that call somebody, the most urgent first. Those of one kind count as one, unless each
// halts a scope or stops a sale.
func (h Headline) Troubles() (all []Trouble) {
	seen := map[string]bool{}
	for _, p := range h.Todo {
		t := Trouble{Key: p.key(), Title: p.Title, Halt: slices.Contains(HaltKinds, p.kind), Outage: p.outage, Money: p.risk.Money()}
		if !p.silent && !seen[t.Key] {
			seen[t.Key] = true
			all = append(all, t)
		}
	}
	return all
}

func (p Problem) key() string {
	switch {
	case p.outage:
		return p.Title.EN
	case slices.Contains(HaltKinds, p.kind) && p.scope != "":
		return p.kind + " " + p.scope
	case p.stops && p.version != reservation.VersionID{}:
		return "stopped " + p.version.String()
	default:
		return cmp.Or(p.kind, string(p.risk))
	}
}
