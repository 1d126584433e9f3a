//go:build integration

package console_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

func TestSaleReportAndCustomerService(t *testing.T) {
	t.Parallel()
	s := newShop(t, asOperator(t))
	const user = "a-buyer-who-got-nothing"
	id, scope := s.reserve(user), s.scopeOf(user)
	if _, err := s.db.Exec(t.Context(), `SELECT seckill.reject_reservation($1, 'risk_control', $2)`, id, scope.Tag()); err != nil {
		t.Fatal(err)
	}
	batch := s.daemon.Redis.Writer().Batch()
	batch.Transition(scope, lua.TransitionArgs{ReservationID: id, Target: reservation.StatusReleasePending})
	batch.Compensate(scope, lua.CompensateArgs{ReservationID: id, UserID: user, Reason: "risk_control"})
	if err := batch.Run(t.Context()); err != nil {
		t.Fatal(err)
	}

	page, reader, changer := "/account?activity="+scope.ActivityID, s.browser(readToken), s.browser(changeToken)
	file := "/account/download?activity=" + scope.ActivityID + "&format="
	if status, body, _ := reader.get(page); status != http.StatusOK || !strings.Contains(body, "1 got no order") || strings.Contains(body, "/account/released") {
		t.Errorf("the page: %d\n%s", status, body)
	}
	if _, body, header := reader.get(file + "csv"); !strings.Contains(body, "risk_control") || !strings.HasPrefix(header.Get("Content-Disposition"), "attachment") {
		t.Errorf("the file: %v\n%s", header, body)
	}
	if status, answer := s.program(readToken).call(http.MethodGet, "/api/v1/accounts/"+scope.ActivityID, nil); status != http.StatusOK || answer["verdict"] != "consistent" {
		t.Errorf("the route: %d, %v", status, answer)
	}
	for path, want := range map[string]int{"/account?activity=nobody": http.StatusNotFound, "/account": http.StatusBadRequest, file + "xml": http.StatusBadRequest} {
		if status, _, _ := reader.get(path); status != want {
			t.Errorf("%s: status %d, want %d", path, status, want)
		}
	}
	if _, body := reader.submit(page, "/reservations", url.Values{"id": {user}}); !strings.Contains(body, "The shop refused the order at") || strings.Count(body, user) != strings.Count(body, "q-"+user) {
		t.Errorf("the search:\n%s", body)
	}

	export := url.Values{"activity": {scope.ActivityID}, "reason": {"vouchers"}}
	if status, body := reader.submit(page, "/account/released", export); status != http.StatusForbidden || strings.Contains(body, user) {
		t.Errorf("an export by a reader: status %d", status)
	}
	if _, body := changer.submit(page, "/account/released", export); !strings.Contains(body, user) {
		t.Errorf("the export:\n%s", body)
	}
	const lost = "It is unknown who got no order"
	reads(t, changer.page(page), "!"+lost)
	s.exec(`INSERT INTO seckill.audit_log (actor, action, scope) VALUES ('ann', 'rebuild_started', $1)`, scope.Tag())
	reads(t, changer.page(page), lost)
	if _, body := changer.submit(page, "/account/released", export); strings.Count(body, "\n") != 2 {
		t.Errorf("after a rebuild, want only the header and the buyer:\n%s", body)
	}
	if _, body, _ := reader.get("/audit"); !strings.Contains(body, "Buyers without an order exported") {
		t.Error("the export is not in the audit trail")
	}
}
