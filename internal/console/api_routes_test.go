package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

func TestEveryPostRefusesUnknownFields(t *testing.T) {
	t.Parallel()

	for _, rt := range new(Console).apiRoutes() {
		if !strings.HasPrefix(rt.pattern, http.MethodPost) {
			continue
		}

		previews := hasField(rt.body, "dry_run")
		for _, c := range []struct {
			query, body string
			served      bool
			names       string
		}{
			{"", rt.body[0].name + "=x", true, ""},
			{"", "dryrun=true", false, `"dryrun"`},
			{"", "buckit=", false, `"buckit"`},
			{"reason=x", "", false, `"reason"`},
			{"sku=1", "", hasField(rt.query, "sku"), `"sku"`},
			{"", "dry_run=false", true, ""},
			{"", "dry_run=true", previews, "dry_run"},
			{"", "dry_run=", false, "dry_run"},
			{"dry_run=false", "", !previews, "dry_run"},
			{"dry_run=false&dry_run=true", "", false, "dry_run"},
		} {
			served := false
			rt.serve = func(http.ResponseWriter, *http.Request) error { served = true; return nil }

			r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/?"+c.query, nil)
			r.PostForm, _ = url.ParseQuery(c.body)

			err := rt.checked(httptest.NewRecorder(), r)
			refused := err != nil && statusOf(err) == http.StatusBadRequest && strings.Contains(fmt.Sprint(err), c.names)
			if served != c.served || refused == c.served {
				t.Errorf("%s?%s with %q: served %t, %v", rt.pattern, c.query, c.body, served, err)
			}
		}
	}
}
