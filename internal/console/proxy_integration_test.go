//go:build integration

package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/pgstore"
)

// trusting believes the headers of the given address.
func trusting(address string) func(*config.Config) {
	return func(c *config.Config) {
		p := &c.Admin.TrustedProxy
		p.Addresses, p.UserHeader, p.RoleHeader = []string{address}, "X-Forwarded-User", "X-Forwarded-Groups"
	}
}

func stay(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

func TestEverythingStaysUnderThePublicPath(t *testing.T) {
	t.Parallel()
	const public = "/shop/seckill"
	s := newShop(t, asOperator(t), func(c *config.Config) { c.Admin.PublicURL = "http://ops.example" + public })
	s.orphan()
	v := s.stranger()
	v.client.CheckRedirect = func(r *http.Request, _ []*http.Request) error {
		if !strings.HasPrefix(r.URL.Path, public+"/") {
			t.Errorf("a redirect leads to %s", r.URL)
		}
		return nil
	}
	reads(t, v.page(public+"/jobs"), "Sign in")
	_, page, _ := v.post(public+"/login", url.Values{"token": {changeToken}, "actor": {"alice"}, "next": {"/jobs"}})
	reads(t, v.press(page, "pause", `see href="/wiki"`), "Paused.", `see href="/wiki"`)

	queue := []string{public + "/", public + newSale(s, "2", "7").page(), public + s.versionPath() + "/reschedule?ends=now", public + s.versionPath() + "/supply?action=add&units=5"}
	for i := 0; i < len(queue); i++ { // the queue grows
		for _, root := range elements(v.page(queue[i]), "html") {
			for n := range root.Descendants() {
				for _, name := range []string{"href", "src", "action", "formaction"} {
					to, _, _ := strings.Cut(attribute(n, name), "#")
					switch {
					case !strings.HasPrefix(to, "/") || slices.Contains(queue, to):
					case !strings.HasPrefix(to, public+"/") || strings.HasPrefix(to, public+public):
						t.Errorf("%s leads to %s", queue[i], to)
					case (name == "href" || name == "src") && !strings.HasPrefix(to, public+"/?"):
						queue = append(queue, to)
					}
				}
			}
		}
	}
	if len(queue) < 15 {
		t.Errorf("the walk reached only %q", queue)
	}

	v.header.Set("Referer", "http://ops.example"+public+"/jobs")
	if page := v.press(v.page(public+"/jobs"), "pause", ""); !strings.Contains(page, `class="button" href="`+public+`/jobs"`) {
		t.Errorf("a refusal does not lead back to its form: %s", page)
	}
	if status, _ := s.program(readToken).call(http.MethodGet, "/api/v1/mode", nil); status != http.StatusOK {
		t.Errorf("a program that goes to the instance itself: %d", status)
	}
}

func TestASessionHoldsOnEveryInstance(t *testing.T) {
	t.Parallel()
	var wires breakable
	s := newShop(t, wires.settings(t), func(c *config.Config) {
		c.Admin.PublicURL, c.UserIDs.UserHashKey = "http://ops.example", "a key from the settings"
	})
	first := s.base
	stays, leaves := s.browser(changeToken), s.browser(readToken)
	form := stays.page("/jobs")
	at, err := url.Parse(first)
	if err != nil {
		t.Fatal(err)
	}
	copied := s.stranger()
	copied.client.Jar.SetCookies(at, leaves.client.Jar.Cookies(at))
	reads(t, copied.page("/jobs"), "Jobs")
	s.exec(`INSERT INTO seckill.ended_session VALUES ('long ago', now() - interval '1 day')`)
	leaves.post("/logout", nil)
	if ended, err := s.daemon.Postgres.SessionEnded(t.Context(), "long ago"); ended || err != nil {
		t.Errorf("a sign-out is kept for ever: %v", err)
	}

	s.serve(s.daemon.Config())
	reads(t, stays.press(form, "pause", "on the other instance"), "Paused.")
	reads(t, copied.page("/jobs"), "Sign in")

	renewed := s.daemon.Config()
	renewed.Admin.ChangeTokenSHA256 = hashed("a new token")
	s.serve(renewed)
	reads(t, stays.page("/jobs"), "Sign in")

	s.serve(s.daemon.Config()) // it has not seen the session yet
	cut(wires.postgres)
	if page := stays.page("/"); !strings.Contains(page, "alice") {
		t.Errorf("without PostgreSQL: %s", textOf(elements(page, "main")...))
	}
	s.base = first
	s.browser(readToken)
}

func TestTheTrailTellsWhoWasVerified(t *testing.T) {
	t.Parallel()
	s := newShop(t, trusting("127.0.0.1"))
	ann := s.named("ann", "staff, change")
	page := ann.page("/login?next=/jobs")
	if strings.Contains(page, "/logout") {
		t.Error("the page offers a sign-out that only the proxy could make")
	}
	reads(t, ann.press(page, "pause", "by the proxy"), "Paused.")
	if status, answer := ann.call(http.MethodPost, "/api/v1"+s.versionPath(), map[string]string{"action": "hold", "reason": "by its API"}); status != http.StatusOK {
		t.Errorf("%d %v", status, answer)
	}
	for _, turn := range [][2]string{{"ann", "observe"}, {"reconciler", "act"}} {
		program := s.program(changeToken)
		program.header.Set("Reconciler-Actor", turn[0])
		program.call(http.MethodPost, "/api/v1/mode", map[string]string{"mode": turn[1], "reason": "by a token"})
	}
	entries, err := s.daemon.Postgres.AuditTrail(t.Context(), pgstore.AuditFilter{Limit: 5})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range entries {
		got = append(got, fmt.Sprint(e.Actor, " ", e.Verified(), e.SelfNamed()))
	}
	if want := []string{"reconciler false true", "ann false true", "ann true false", "ann true false", "ann true false"}; !slices.Equal(got, want) {
		t.Errorf("verified and self-named: %q, want %q", got, want)
	}
	if held, err := s.daemon.Postgres.AuditTrail(t.Context(), pgstore.AuditFilter{ActivityID: s.spec.ActivityID, Actor: "aNN", Limit: 5}); err != nil || len(held) != 2 {
		t.Errorf("the entries of the activity: %v, %v; want one for each bucket", held, err)
	}
	rows := elements(ann.page("/audit"), "tr")
	if !strings.Contains(textOf(rows[2]), "name not verified") || strings.Contains(textOf(rows[3]), "name not verified") {
		t.Errorf("the page marks the wrong entries: %s", textOf(rows...))
	}

	elsewhere := s.daemon.Config()
	trusting("192.0.2.7")(&elsewhere)
	s.serve(elsewhere)
	reads(t, ann.page("/jobs"), "Sign in")
}

// The routes are those that the console registers, so a new one is covered at once.
func TestTheReadingRoleChangesNothingOnAnyRoute(t *testing.T) {
	t.Parallel()
	s := newShop(t, asOperator(t), trusting("127.0.0.1"))
	_, task := s.orphan()
	fill := strings.NewReplacer("{$}", "", "{activity}", s.spec.ActivityID, "{sku}", s.spec.SKUID, "{version}", "7", "{id}", strconv.FormatInt(task, 10), "{name}", "fencer")
	changeNothing := []string{"POST /login", "POST /logout", "POST /language", "POST /reservations", "POST /api/v1/users/history"}
	entries := func() (n int) {
		if err := s.db.QueryRow(t.Context(), `SELECT count(*) FROM seckill.audit_log`).Scan(&n); err != nil {
			t.Fatal(err)
		}
		return n
	}
	before := entries()
	for who, v := range map[string]*visitor{"a session": s.browser(readToken), "a program": s.program(readToken), "the proxy's reader": s.named("bob", "read")} {
		v.client.CheckRedirect = stay
		for _, route := range s.routes {
			method, path, _ := strings.Cut(fill.Replace(route), " ")
			form := url.Values{"action": {"pause"}, "mode": {"observe"}, "reason": {"x"}}
			var status int
			switch {
			case slices.Contains(changeNothing, route):
				continue
			case method == http.MethodGet:
				v.get(path)
				continue
			case strings.HasPrefix(path, "/api/"):
				status, _ = v.call(method, path, map[string]string{"action": "pause", "mode": "observe", "reason": "x"})
			default:
				status, _ = v.submit("/reservations", path, form)
			}
			if status != http.StatusForbidden {
				t.Errorf("%s, %s: %d", who, route, status)
			}
		}
	}
	if after := entries(); after != before {
		t.Errorf("the audit trail has grown from %d to %d entries", before, after)
	}
}
