package doctor_test

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seckill/reconciler/internal/setup/doctor"
	"github.com/seckill/reconciler/internal/telemetry/servicehealth"
	"github.com/seckill/reconciler/internal/texts"
)

func TestAMissingStockViewNamesItsChecksAndIsNoWarning(t *testing.T) {
	t.Parallel()
	if rows := doctor.StockView(servicehealth.View{}, false); len(rows) != 1 || rows[0].State != doctor.OK || rows[0].Note {
		t.Errorf("with the view: %+v", rows)
	}
	rows := doctor.StockView(servicehealth.View{Missing: true}, false)
	if len(rows) != 1 || rows[0].State != doctor.OK || !rows[0].Note {
		t.Fatalf("without the view: %+v", rows)
	}
	for _, check := range []string{"sold_mismatch", "offers_too_many"} {
		if !strings.Contains(rows[0].Why, check) {
			t.Errorf("%q does not name %s", rows[0].Why, check)
		}
	}
	if rows := doctor.StockView(servicehealth.View{Missing: true}, true); len(rows) != 2 || rows[1].State != doctor.Warning {
		t.Errorf("with reselling: %+v", rows)
	}
}

func TestAFaultOfTheStockViewIsNamedWithOrWithoutReselling(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		view   servicehealth.View
		state  doctor.State
		remedy string
	}{
		"a bad value": {servicehealth.View{Err: &pgconn.PgError{Code: "22P02"}}, doctor.Broken, "correct the view"},
		"no grant":    {servicehealth.View{Err: &pgconn.PgError{Code: "42501"}}, doctor.Broken, "GRANT SELECT"},
		"a timeout":   {servicehealth.View{Err: &pgconn.PgError{Code: "57014"}}, doctor.Warning, "run doctor again"},
		"no index":    {servicehealth.View{Scanned: []string{"inventory"}}, doctor.Warning, "without casts"},
	} {
		for _, reselling := range []bool{false, true} {
			row := doctor.StockView(c.view, reselling)[0]
			if row.Check != "stock-view" || row.State != c.state || !strings.Contains(row.Remedy, c.remedy) {
				t.Errorf("%s, reselling %t: %+v", name, reselling, row)
			}

			if texts.Translate(row.Why).ZH == row.Why || texts.Translate(row.Remedy).ZH == row.Remedy {
				t.Errorf("%s has no Chinese: %+v", name, row)
			}
		}
	}
}
