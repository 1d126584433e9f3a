package sales

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/sales/readiness"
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

// checkIDs refuses new versions whose ids cannot work in this shop. What cannot be read becomes a finding of package
// readiness instead.
func (m *Manager) checkIDs(ctx context.Context, c *Creation) error {
	ctx, cancel := context.WithTimeout(ctx, readiness.Patience)
	defer cancel()

	var all, fresh []reservation.VersionID
	for _, o := range c.Described() {
		all = append(all, o.VersionID)
		if o.Before == "" {
			fresh = append(fresh, o.VersionID)
		}
	}

	if ids := readiness.DottedIDs(all); ids != "" && !readiness.GatewaysAcceptDots(ctx, m.redis) {
		c.Cautions = append(c.Cautions, texts.Say("list.dotted", "ids", ids))
	}

	misspelled, _ := m.postgres.Misspellings(ctx, fresh)

	var wrong []pgstore.Misspelling
	for _, id := range fresh {
		if misspelling, found := misspelled[id]; found {
			wrong = append(wrong, misspelling)
		}
	}

	return cmp.Or(refuseUnstorable(wrong), refuseMisspelled(wrong))
}

// refuseUnstorable names the ids of one column that its type cannot hold.
func refuseUnstorable(wrong []pgstore.Misspelling) error {
	first := slices.IndexFunc(wrong, func(w pgstore.Misspelling) bool { return w.InShop == "" })
	if first < 0 {
		return nil
	}

	var ids []string
	for _, w := range wrong {
		if w.InShop == "" && w.Column == wrong[first].Column {
			ids = append(ids, w.Typed)
		}
	}

	return refuse(texts.Say("create.unstorable", "column", wrong[first].Column, "type", wrong[first].Type, "ids", texts.SomeOf(slices.Compact(ids))))
}

func refuseMisspelled(wrong []pgstore.Misspelling) error {
	if len(wrong) == 0 {
		return nil
	}

	var why []texts.Text
	for _, w := range wrong[:min(len(wrong), maxMisspelled)] {
		why = appendNew(why, texts.Say("create.misspelled", "typed", w.Typed, "row", w.InShop))
	}

	return refuse(append(why, texts.Say("create.misspelled_way"))...)
}

// maxMisspelled bounds the ids that one refusal names.
const maxMisspelled = 10
