package taskkind

import "testing"

// A row has room for only one closer. TestTaskLifeCycles in package daemon shows that no other job closes its task.
func TestEveryKindAndCauseHasExactlyOneCloser(t *testing.T) {
	t.Parallel()
	for k, row := range rows {
		if row.Closer == "" {
			t.Errorf("%v names no closer", k)
		}
	}
	if closer := OfTask("of_a_newer_release", "lasting").Closer; closer != "" {
		t.Errorf("%s may close an unknown kind", closer)
	}
}

func TestEveryRowIsUniqueAndRated(t *testing.T) {
	t.Parallel()
	if len(rows) != len(table) {
		t.Errorf("the table has %d rows with %d different ids", len(table), len(rows))
	}

	for k, row := range rows {
		if row.Severity == "" || row.Risk.Rank() < 0 {
			t.Errorf("%v has the severity %q and the risk %q", k, row.Severity, row.Risk)
		}
	}
}

func TestCausesFitTheirKind(t *testing.T) {
	t.Parallel()
	for k, row := range rows {
		kind, known := rows[key{kind: k.kind}]
		switch {
		case !known:
			t.Errorf("%v: its kind has no row", k)
		case k.cause != "" && row == kind:
			t.Errorf("%v does not differ from its kind", k)
		case row.Halt != kind.Halt, row.Severity != kind.Severity:
			t.Errorf("%v: halts and severities are looked up by kind", k)
		case row.Remedy != NoRemedy && row.Remedy != RemedyOf(k.kind):
			t.Errorf("%v: its kind has two remedies", k)
		case row.Dismissal == PermanentIfRejected && row.Halts(), row.Dismissal == PermanentIfResolved && !row.Halts():
			t.Errorf("%v: a halt is dismissed by resolving it, and any other task by rejecting it", k)
		}
	}
}

func TestACauseInheritsWhatItDoesNotSet(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		kind, cause string
		want        Traits
	}{
		{"send_refused", "message_illegal", Traits{Severity: Error, Risk: BuyersWait, Closer: Operator, AboutWaits: true}},
		{"send_refused", "field_unusable: sku", Traits{Severity: Error, Risk: BuyersWait, Closer: BuyerWaits, AboutWaits: true, Remedy: Unsent}},
		{"offers_too_many", "no_stock_row", Traits{
			Severity: Error, Risk: BuyersWait, Precedence: BeforeHalts, Closer: StockRowWatch, Dismissal: PermanentIfRejected,
			FormerKind: "offers_too_few", Turn: FollowTurn, ExplainsNoDrift: true, Needs: NeedsStockView,
		}},
		{"returns_waiting", "no_stock_row", Traits{Severity: Error, Risk: StockHeld, Closer: Reselling}},
	} {
		c.want.Compares = Of(c.kind).Compares
		if got := OfTask(c.kind, c.cause); got != c.want {
			t.Errorf("%s/%s: %+v, want %+v", c.kind, c.cause, got, c.want)
		}
	}
}
