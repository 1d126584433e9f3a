package required_test

import (
	"bytes"
	"io"
	"testing"

	"github.com/seckill/reconciler/internal/required"
)

type part struct{ Store *bytes.Buffer }

type deps struct {
	Writer io.Writer
	Now    func() int
	Part   part
	Count  int
}

func TestFieldsNamesWhatIsMissing(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*deps)
		want   string
	}{
		"nothing":                       {func(*deps) {}, ""},
		"an interface":                  {func(d *deps) { d.Writer = nil }, "required_test.deps lacks Writer"},
		"a nil pointer in an interface": {func(d *deps) { d.Writer = (*bytes.Buffer)(nil) }, "required_test.deps lacks Writer"},
		"everything":                    {func(d *deps) { *d = deps{} }, "required_test.deps lacks Writer, Now, Part.Store"},
	} {
		d := deps{Writer: io.Discard, Now: func() int { return 0 }, Part: part{new(bytes.Buffer)}}
		c.change(&d)
		got := ""
		if err := required.Fields(d); err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
