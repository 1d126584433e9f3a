//go:build slow

package console_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/dev/devstack/faultproxy"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// The walk follows every link of a shop that has every kind of task, then sends the forms, then loses its services.
func TestSlowChinesePagesHaveNoEnglish(t *testing.T) {
	t.Parallel()
	var wires breakable
	s := newShop(t, asOperator(t), wires.settings(t))
	s.buy(t, "buyer", s.reserveFor("buyer", time.Hour))
	s.reserveFor("waiting", time.Hour)
	broken := s.sell(reservation.Scope{ActivityID: s.spec.ActivityID, SKUID: "88002"}, 7, 200, 2).Scopes()
	s.redis.HIncrBy(t.Context(), reservation.DefaultKeyspace.Stock(broken[0]), "available", 3)
	lost := s.sell(reservation.Scope{ActivityID: s.spec.ActivityID, SKUID: "88003"}, 7, 10, 1).Scopes()[0]
	s.redis.Del(t.Context(), reservation.DefaultKeyspace.Meta(lost), reservation.DefaultKeyspace.Stock(lost))
	s.exec(`UPDATE shop.stock SET sold = sold + 5 WHERE sku_id = $1`, s.spec.SKUID)
	s.orphan()

	v := s.browser(changeToken)
	v.header.Set("Accept-Language", "zh-CN")
	queue, reported := []string{"/", "/login", "/nowhere", "/tasks/0", "/tasks/x", "/reports/x", "/scopes/1/2/3", "/audit?before=x"}, map[string]bool{}
	withoutNames := strings.NewReplacer(s.spec.ActivityID, "10001", s.daemon.Config().RocketMQ.ConsumerGroup, "20002")
	check := func(where, page string) string {
		t.Helper()
		for _, text := range english(withoutNames.Replace(page)) {
			if !reported[text] {
				reported[text] = true
				t.Errorf("%s: %q", where, text)
			}
		}
		for _, a := range elements(page, "a") {
			to, _, _ := strings.Cut(attribute(a, "href"), "#")
			if strings.HasPrefix(to, "/") && !strings.HasPrefix(to, "/?") && !strings.Contains(to, "/download") && !slices.Contains(queue, to) {
				queue = append(queue, to)
			}
		}
		return page
	}
	visit := func(path string) string {
		t.Helper()
		status, page, _ := v.get(path)
		if status == http.StatusInternalServerError {
			t.Errorf("%s: %s", path, textOf(elements(page, "body")...))
		}
		return check(path, page)
	}
	searches := func() {
		for _, id := range append([]string{"buyer", "q-waiting", "1", "88002", "nobody", "no id"}, s.ids...) {
			check("search for "+id, v.search(id))
		}
	}
	searches()
	check("a refusal", v.press(visit(s.taskPage("orphan_member")), "approve", ""))
	check("an approval", v.press(visit(s.taskPage("orphan_member")), "approve", "已核对"))
	check("a pause", v.press(visit(s.taskPage("invariant_broken")), "pause", "盘点"))
	check("a recount", v.press(visit(s.taskPage("invariant_broken")), "approve", "盘点"))
	check("a supply", v.press(visit(s.versionPath()+"/supply?action=add&units=10"), "add", "补货"))
	queue = append(queue, s.versionPath()+"/supply?action=withdraw&units=9999", s.versionPath()+"/supply?action=add&units=x", "/?q=0x")
	check("new times", v.press(visit(s.versionPath()+"/reschedule?ends=%2B50m"), "reschedule", "提前"))
	check("a new sale", v.press(visit(newSale(s, "88004", "7").page()), "create", ""))
	queue = append(queue, newSale(s, "88005", "9").page(), newSale(s, "88005", "x").page(), s.versionPath()+"/reschedule?ends=x", s.versionPath()+"/reschedule?ends=%2B999h")
	queue = append(queue, s.activityPath()+"/pause", s.activityPath()+"/close", s.activityPath()+"/reschedule?longer_by=1h", s.activityPath()+"/reschedule?ends=%2B5m")
	check("a paused job", v.press(visit("/jobs"), "pause", "维护"))
	check("the switch", v.press(visit("/"), "observe", "排查"))
	for _, entry := range texts.Kinds() {
		kind, cause, _ := strings.Cut(entry, "/")
		s.exec(`INSERT INTO seckill.manual_task (kind, scope, cause, count, sample) VALUES ($1, $2, $3, 1, $4) ON CONFLICT DO NOTHING`,
			kind, s.scopeOf("waiting").Tag(), cause, s.ids[1:2])
	}
	for i := 0; i < len(queue); i++ { //nolint:intrange // the queue grows
		visit(queue[i])
	}
	if len(queue) < len(texts.Kinds())+20 {
		t.Errorf("the walk reached only %q", queue)
	}
	check("a hold", v.press(visit(s.versionPath()), "hold", "排查"))
	searches()
	for _, wire := range []*faultproxy.Proxy{wires.postgres, wires.redis} {
		cut(wire)
		for _, path := range []string{"/", s.versionPath(), "/tasks", "/reservations?id=" + s.ids[1]} {
			visit(path)
		}
		wire.Set(faultproxy.Faults{})
	}
}
