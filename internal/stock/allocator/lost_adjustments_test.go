package allocator

import (
	"fmt"
	"testing"

	"github.com/seckill/reconciler/internal/transfer"
)

func TestLostAdjustmentsMustExplainTheSurplusExactly(t *testing.T) {
	t.Parallel()

	type rows = []transfer.Transfer
	in := func(id string, units int64) transfer.Transfer {
		return transfer.Transfer{ID: id, Donor: transfer.Shop, Amount: units, Booked: units}
	}
	out := func(id string, units int64) transfer.Transfer {
		return transfer.Transfer{ID: id, Receiver: transfer.Shop, Amount: units, Booked: units}
	}

	for name, c := range map[string]struct {
		applied rows
		surplus int64
		want    string
	}{
		"two additions":                {rows{in("b", 2), in("a", 3)}, 5, "[a:+3 b:+2]"},
		"an addition and a withdrawal": {rows{in("a", 9), out("b", 4)}, 5, "[a:+9 b:-4]"},
		"one that the journal has":     {rows{in("a", 5), in("known", 5)}, 5, "[a:+5]"},
		"after an obsolete one":        {rows{in("b", 5), in("a", 7)}, 5, "[b:+5]"},
		"beside a manual edit":         {rows{in("a", 5)}, 6, "[]"},
		"only a manual edit":           {rows{in("known", 5)}, 5, "[]"},
	} {
		var got []string
		for _, row := range lostAdjustments(transfer.Version{Transfers: rows{{ID: "known"}}}, c.applied, c.surplus) {
			got = append(got, fmt.Sprintf("%s:%+d", row.ID, row.Units()))
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}
