package sales

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// flags returns the flags of `sale roll` that say what the new version is to be. Times are absolute, so that they
// mean the same later.
func (r Roll) flags() string {
	var flags []string
	add := func(given bool, flag ...any) {
		if given {
			flags = append(flags, fmt.Sprint(flag...))
		}
	}
	add(len(r.TimesOf) > 0, "--sku ", strings.Join(r.TimesOf, ","))
	if r.Starts != nil {
		add(true, "--starts ", r.Starts.At.UTC().Format(time.RFC3339))
	}
	if r.Ends != nil {
		add(true, "--ends ", r.Ends.At.UTC().Format(time.RFC3339))
	}
	add(r.LongerBy > 0, "--longer-by ", r.LongerBy)
	add(r.Retention > 0, "--retention ", r.Retention)
	add(r.Buckets > 0, "--buckets ", r.Buckets)
	add(len(r.Reopen) > 0, "--reopen ", strings.Join(r.Reopen, ","))
	add(r.LeaveLost, "--leave-lost")
	add(r.Prepare, "--prepare")
	return strings.Join(flags, " ")
}

// reopenedBy reads [Roll].Reopen from the result of [Roll.flags].
func reopenedBy(flags string) []string {
	_, rest, _ := strings.Cut(flags, "--reopen ")
	skus, _, _ := strings.Cut(rest, " ")
	return strings.Split(skus, ",")
}

// command returns the command that makes the roll, or finishes it.
func (r Roll) command() string { return texts.RollCommand(r.ActivityID, r.To, r.flags()) }

// alternatives are the commands that a refused rescheduling suggests.
type alternatives struct {
	roll  string
	pause string // one or more, each in backquotes
}

// alternatives carry all the SKUs and times that were asked for.
func (m *Manager) alternatives(ctx context.Context, versions [][]pgstore.RegisteredScope, t Times) (alternatives, error) {
	first := versions[0][0].Scope
	r := Roll{ActivityID: first.ActivityID, Starts: t.Starts, Ends: t.Ends, LongerBy: t.LongerBy}
	var pauses []string
	for _, buckets := range versions {
		b := buckets[0]
		r.TimesOf = append(r.TimesOf, b.Scope.SKUID)
		if !notAllClosed(buckets) || !b.EndsAt.After(time.Now()) {
			r.Reopen = append(r.Reopen, b.Scope.SKUID)
		}
		pauses = append(pauses, "`reconciler sale pause "+texts.VersionFlags(b.Scope.VersionID())+"`")
	}
	all, err := m.postgres.Registry.Scopes(ctx, pgstore.ScopeFilter{ActivityID: first.ActivityID, Version: &first.Version, Live: true})
	named := setOf(r.TimesOf)
	othersSell := slices.ContainsFunc(all, func(b pgstore.RegisteredScope) bool {
		return !named[b.Scope.SKUID] && b.State != reservation.ScopeClosed && b.EndsAt.After(time.Now())
	})
	if len(versions) > 1 && !othersSell {
		r.TimesOf = nil
		pauses = []string{fmt.Sprintf("`reconciler sale pause --activity %s --version %d`", first.ActivityID, first.Version)}
	}
	return alternatives{r.command(), strings.Join(pauses, ", ")}, err
}
