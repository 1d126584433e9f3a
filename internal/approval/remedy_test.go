package approval

import (
	"testing"

	"github.com/seckill/reconciler/internal/taskkind"
)

func TestEveryRowFindsItsRemedy(t *testing.T) {
	t.Parallel()
	for _, id := range taskkind.Where(func(row taskkind.Traits) bool { return row.Remedy != taskkind.NoRemedy || row.SomeCauses }) {
		row := taskkind.Of(id)
		switch r := remedies[row.Remedy]; {
		case r.find == nil:
			t.Errorf("%s: no file registers the remedy %q", id, row.Remedy)
		case r.propose == nil && r.apply == nil:
			t.Errorf("%s: the remedy %q needs propose or apply", id, row.Remedy)
		case row.SomeCauses && r.helps == nil:
			t.Errorf("%s: the remedy %q does not say with which causes it helps", id, row.Remedy)
		}
	}
}
