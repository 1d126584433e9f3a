package sales

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// Omitted is the SKUs that stay in a version although its list lacks them: a creation never closes anything.
type Omitted []reservation.VersionID

// OmittedBy finds the open SKUs of the described versions that the descriptions leave out.
func (m *Manager) OmittedBy(ctx context.Context, specs []Spec) (omitted Omitted, _ error) {
	seen := map[reservation.VersionID]bool{}
	var filters []pgstore.ScopeFilter
	for _, s := range specs {
		seen[s.ID()] = true
		if version := (reservation.VersionID{ActivityID: s.ActivityID, Version: s.Version}); !seen[version] {
			seen[version] = true
			filters = append(filters, pgstore.ScopeFilter{Selection: version.Selection()})
		}
	}
	registered, err := m.Postgres.Registry.ScopesOfAll(ctx, filters)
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

// Warnings names each SKU with the command that closes it.
func (o Omitted) Warnings() (warnings []string) {
	for _, id := range o {
		warnings = append(warnings, fmt.Sprintf("SKU %s is not in this list, but stays in the sale. To remove it permanently: `reconciler scope close %s --reason \"removed from the list\"`",
			id.SKUID, texts.VersionFlags(id)))
	}
	return warnings
}

// dottedIDs warns of an activity's ids that the data contract allows, but reserve.lua and the clients reject.
func dottedIDs(specs []Spec) []string {
	var dotted []string
	if id := specs[0].ActivityID; reservation.ValidateID(id) != nil {
		dotted = append(dotted, "activity "+id)
	}
	for _, s := range specs {
		if reservation.ValidateID(s.SKUID) != nil {
			dotted = append(dotted, "SKU "+s.SKUID)
		}
	}
	if len(dotted) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("the bundled gateways (reserve.lua and the clients) reject ids with a dot, so they cannot sell %s: "+
		"replace the dot with - or _, unless your gateway has its own script", strings.Join(slices.Compact(dotted), ", "))}
}
