package sales

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// Omitted is the SKUs that stay in a version although its list lacks them: a creation never closes anything.
type Omitted []reservation.VersionID

// omittedBy finds the open SKUs of the described versions that the descriptions leave out.
func (m *Manager) omittedBy(ctx context.Context, specs []Spec) (omitted Omitted, _ error) {
	seen := map[reservation.VersionID]bool{}
	var filters []pgstore.ScopeFilter
	for _, s := range specs {
		seen[s.ID()] = true
		if version := (reservation.VersionID{ActivityID: s.ActivityID, Version: s.Version}); !seen[version] {
			seen[version] = true
			filters = append(filters, pgstore.ScopeFilter{Selection: version.Selection()})
		}
	}
	registered, err := m.postgres.Registry.ScopesOfAll(ctx, filters)
	for _, r := range registered {
		if id := r.Scope.VersionID(); !seen[id] && r.State != reservation.ScopeClosed && r.EndsAt.After(time.Now()) {
			seen[id] = true
			omitted = append(omitted, id)
		}
	}
	return omitted, err
}

// SKUs lists their ids.
func (o Omitted) SKUs() (ids []string) {
	for _, id := range o {
		ids = append(ids, id.SKUID)
	}
	return ids
}

// Warnings names each version's SKUs with the command that closes them.
func (o Omitted) Warnings() (warnings []texts.Text) {
	first := 0
	for i, id := range o {
		if i+1 < len(o) && o[i+1].ActivityID == id.ActivityID && o[i+1].Version == id.Version {
			continue
		}
		skus := o[first : i+1].SKUs()
		id.SKUID = strings.Join(skus, ",")
		flags := texts.VersionFlags(id)
		if len(skus) > 1 {
			flags += " --yes"
		}
		warnings = append(warnings, texts.Say("list.omitted", "n", len(skus), "skus", strings.Join(skus, ", "), "flags", flags))
		first = i + 1
	}
	return warnings
}

// DottedIDs warns of the ids that the data contract allows, but reserve.lua and the clients reject.
func DottedIDs(specs []Spec) []texts.Text {
	var dotted []string
	for _, s := range specs {
		for _, id := range []string{s.ActivityID, s.SKUID} {
			if reservation.ValidateID(id) != nil {
				dotted = append(dotted, id)
			}
		}
	}
	if len(dotted) == 0 {
		return nil
	}
	slices.Sort(dotted)
	return []texts.Text{texts.Say("list.dotted", "ids", strings.Join(slices.Compact(dotted), ", "))}
}
