package layout

import (
	"go/ast"
	"go/parser"
	"go/types"
	"testing"
)

// Each way from a decision to a released unit is open to a few files only.
func TestOnlyTheCompensatorReleases(t *testing.T) {
	t.Parallel()
	code := readUses(t)
	code.forbid(t, `.*[aA]ctor\.Apply\(\)`, outside(`compensator/.*`))
	// The last two fix the verb beforehand: confirm and advance.
	code.forbid(t, `.*\.Effects\(\)`, outside(`internal/(worker/(case|actor)|stores/redisstore/mend|reselling/decide)\.go`))
	// These run the effect, count it and log it.
	code.forbid(t, `reservation\.OpCompensate`, outside(`internal/(stores/redisstore/effect|worker/actor|stores/change_log)\.go`))
	code.forbid(t, `lua\.(Compensate|Finish)Args`, outside(`internal/stores/redisstore/effect\.go`))
}

// A second copy of the check before stock moves would sooner or later differ from the first.
func TestOnlyTheGuardChecksPostgres(t *testing.T) {
	t.Parallel()
	readUses(t).forbid(t, `.*\.(CompareIdentity|ReportOtherServer|SaveIdentity|RenewRecords)\(\)`, outside(`internal/pgauthority/.*`))
}

// A front end that assembles an action from its steps drifts apart from the others.
func TestFrontEndsCallWholeActions(t *testing.T) {
	t.Parallel()

	const step = `.*\.(Change|CreateAll|SetTimes|SetScopeState|PauseScopes|ResumeScopes|MayCreateReferenceStock|Cancellable|Postgres\.CancelTransfer)\(\)`

	readUses(t).forbid(t, step, matcher(`(cmd/reconciler|internal/console)/.*`, ""))
}

// The stores import the workers' packages for the types of their interfaces, so an import rule cannot say this.
func TestStoresRunNoWorker(t *testing.T) {
	t.Parallel()
	const aWorker = `scanner\.(Scanner|Dispatcher)|fencer\.(Fencer|Refencer|Gate)|compensator\.(Compensator|FenceGate)|` +
		`reconcile\.(Reconciler|Counter)|stockcount\.Counter|transfer\.(Worker|Planner|Filler|Rebalancer)`
	readUses(t).forbid(t, aWorker, matcher(`internal/stores/.*`, ""))
}

// uses lists the files in which each selector "a.B", each call "a.B()" and each literal "a.B{}" is written.
type uses map[string][]string

func readUses(t *testing.T) uses {
	t.Helper()
	found := uses{}
	for file, syntax := range productFiles(t, parser.SkipObjectResolution) {
		for node := range ast.Preorder(syntax) {
			var use string
			switch n := node.(type) {
			case *ast.SelectorExpr:
				use = types.ExprString(n)
			case *ast.CallExpr:
				use = types.ExprString(n.Fun) + "()"
			case *ast.CompositeLit:
				if n.Type == nil { // an element of another literal
					continue
				}
				use = types.ExprString(n.Type) + "{}"
			default:
				continue
			}
			found[use] = append(found[use], file)
		}
	}
	return found
}

func outside(files string) func(string) bool { return matcher(everything, files) }

func (u uses) forbid(t *testing.T, what string, in func(file string) bool) {
	t.Helper()
	restricted, seen := matcher(what, ""), false
	for use, files := range u {
		if !restricted(use) {
			continue
		}
		seen = true
		for _, file := range files {
			if in(file) {
				t.Errorf("%s must not use %s", file, use)
			}
		}
	}
	if !seen {
		t.Errorf("nothing uses %s: update this rule", what)
	}
}
