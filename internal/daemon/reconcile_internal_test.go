package daemon

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/seckill/reconciler/reconcile"
)

func TestOnlyAQuickPassThatProgressesMayLeaveWork(t *testing.T) {
	putOff := reconcile.Incomplete{Source: reconcile.SourceTime, Scope: &reconcile.Scope{}}
	unread := reconcile.Incomplete{Source: reconcile.SourcePostgres, Scope: &reconcile.Scope{}}
	stopped := reconcile.Incomplete{Source: reconcile.SourceTime}
	some := []reconcile.ScopeReport{{Verdict: reconcile.VerdictIncomplete}, {Verdict: reconcile.VerdictConsistent}}

	for name, c := range map[string]struct {
		scopes      []reconcile.ScopeReport
		gaps        []reconcile.Incomplete
		deep, fails bool
	}{
		"out of time":          {scopes: some, gaps: []reconcile.Incomplete{putOff}},
		"a source also fails":  {scopes: some, gaps: []reconcile.Incomplete{putOff, unread}, fails: true},
		"stopped":              {scopes: some, gaps: []reconcile.Incomplete{stopped}, fails: true},
		"nothing was compared": {scopes: some[:1], gaps: []reconcile.Incomplete{putOff}, fails: true},
		"a deep pass":          {scopes: some, gaps: []reconcile.Incomplete{putOff}, deep: true, fails: true},
	} {
		var logged strings.Builder

		log := slog.New(slog.NewTextHandler(&logged, nil))
		job := &reconciliation{deep: c.deep}
		report := &reconcile.Report{Verdict: reconcile.VerdictIncomplete, Scopes: c.scopes, Incomplete: c.gaps}

		for range 2 {
			if err := job.failure(log, report); (err != nil) != c.fails {
				t.Errorf("%s: the job's error is %v", name, err)
			}
		}

		if warnings := strings.Count(logged.String(), "level=WARN"); (warnings == 1) == c.fails {
			t.Errorf("%s: %d warnings", name, warnings)
		}
	}
}
