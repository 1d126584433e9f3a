package allocator

import (
	"fmt"
	"testing"

	"github.com/seckill/reconciler/internal/transfer"
)

func TestLostAdjustmentsMustExplainTheSurplusExactly(t *testing.T) {
	t.Parallel()
	type markers = map[int64]map[string]transfer.Marker
	in := func(units int64) transfer.Marker { return transfer.Marker{Leg: transfer.LegIn, Amount: units} }
	out := func(units int64) transfer.Marker { return transfer.Marker{Leg: transfer.LegOut, Amount: units} }
	for name, c := range map[string]struct {
		markers markers
		surplus int64
		want    string
	}{
		"an addition to two buckets":   {markers{0: {"a": in(3)}, 1: {"b": in(2)}}, 5, "[a:0:+3 b:1:+2]"},
		"an addition and a withdrawal": {markers{0: {"a": in(9), "b": out(4)}}, 5, "[a:0:+9 b:0:-4]"},
		"one that the journal has":     {markers{0: {"a": in(5), "known": in(5)}}, 5, "[a:0:+5]"},
		"beside a lost transfer":       {markers{0: {"a": in(5), "b": out(2)}, 1: {"b": in(2)}}, 5, "[a:0:+5]"},
		"after an obsolete one":        {markers{0: {"a": in(7), "b": in(5)}}, 5, "[b:0:+5]"},
		"beside a manual edit":         {markers{0: {"a": in(5)}}, 6, "[]"},
		"only a manual edit":           {markers{0: {"known": in(5)}}, 5, "[]"},
	} {
		var got []string
		for _, row := range lostAdjustments(transfer.Version{Transfers: []transfer.Transfer{{ID: "known"}}}, c.markers, c.surplus) {
			got = append(got, fmt.Sprintf("%s:%d:%+d", row.ID, row.Scope().Bucket, row.Units()))
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}
