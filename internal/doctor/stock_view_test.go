package doctor_test

import (
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/doctor"
)

func TestAMissingStockViewNamesItsChecksAndIsNoWarning(t *testing.T) {
	t.Parallel()
	if rows := doctor.StockView(true, nil, false); len(rows) != 0 {
		t.Errorf("with the view: %+v", rows)
	}
	rows := doctor.StockView(false, nil, false)
	if len(rows) != 1 || rows[0].State != doctor.OK || !rows[0].Note {
		t.Fatalf("without the view: %+v", rows)
	}
	for _, check := range []string{"sold_mismatch", "offers_too_many", "offers_too_few"} {
		if !strings.Contains(rows[0].Why, check) {
			t.Errorf("%q does not name %s", rows[0].Why, check)
		}
	}
	if rows := doctor.StockView(false, nil, true); len(rows) != 2 || rows[1].State != doctor.Warning {
		t.Errorf("with reselling: %+v", rows)
	}
}
