package render_test

import (
	"strings"
	"testing"

	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reconcile/render"
)

func TestEveryFormatListsWhatWasNotCheckedInRedis(t *testing.T) {
	t.Parallel()

	r := &reconcile.Report{
		Schema: 1, Verdict: reconcile.VerdictConsistent, NotCheckedInRedis: []reconcile.Scope{{ActivityID: "noon", SKUID: "tee", Version: 1}},
	}

	for _, format := range render.Formats() {
		var out strings.Builder
		if err := render.Write(&out, format, r); err != nil {
			t.Fatal(err)
		}

		words := strings.NewReplacer("_", " ").Replace(strings.ToLower(out.String()))
		if !strings.Contains(words, "not checked in redis") || !strings.Contains(words, "noon") {
			t.Errorf("%s:\n%s", format, &out)
		}
	}
}
