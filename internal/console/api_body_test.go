package console

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestTheAPINeverChangesAnID(t *testing.T) {
	t.Parallel()

	const refused = ""

	for _, c := range []struct{ field, value, want string }{
		{"sku", `10002`, "10002"},
		{"sku", `"10002.0"`, "10002.0"},
		{"sku", `["10002.10"]`, "10002.10"},
		{"sku", `[{"sku": 10002, "total": 5.0}]`, "10002"},
		{"sku", `10002.0`, refused},
		{"sku", `10002.10`, refused},
		{"sku", `1e4`, refused},
		{"sku", `[10002.0]`, refused},
		{"sku", `[{"sku": 10002.00, "total": 5}]`, refused},
		{"activity", `7.0`, refused},
		{"user_id", `7.0`, refused},
		{"id", `7.0`, refused},
		{"reason", `7.0`, refused},
		{"bucket", `7.0`, "7"},
		{"buckets", `7.0`, "7"},
		{"total", `7.00`, "7"},
		{"units", `7.0`, "7"},
		{"version", `7.0`, "7"},
		{"total", `7.5`, refused},
	} {
		got := refused
		rt := route{body: []field{optional(c.field, "")}, serve: func(_ http.ResponseWriter, r *http.Request) error {
			got = r.PostForm.Get(c.field)
			return nil
		}}

		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", strings.NewReader(`{"`+c.field+`": `+c.value+`}`))
		r.Header.Set("Content-Type", "application/json")

		err := withJSON(rt)(httptest.NewRecorder(), r)
		if got != c.want || (c.want == refused && statusOf(err) != http.StatusBadRequest) {
			t.Errorf("%s %s is read as %q, want %q: %v", c.field, c.value, got, c.want, err)
		}
	}
}
