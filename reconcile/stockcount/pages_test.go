package stockcount_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/seckill/reconciler/reconcile/stockcount"
)

func TestPagesEndByNumberOrUnits(t *testing.T) {
	t.Parallel()
	for want, units := range map[string][]int64{
		"[]":                           nil,
		"[[1 2 3] [4]]":                {1, 2, 3, 4},
		"[[1] [2000000] [3 4]]":        {1, 2_000_000, 3, 4},
		"[[500000 500000] [1 999999]]": {500_000, 500_000, 1, 999_999},
	} {
		if got := fmt.Sprint(slices.Collect(stockcount.Pages(units, 3, func(n int64) int64 { return n }))); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
