//go:build integration

package console_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/lua"
)

func TestASaleIsCreatedAfterItsPreview(t *testing.T) {
	t.Parallel()
	s := newShop(t, asOperator(t), func(c *config.Config) { c.Mode = config.ModeObserve }) // as in a shop's first week
	v := s.browser(changeToken)
	reads(t, v.page("/scopes/new"), "Create a sale", "!Nothing has changed")
	preview := v.page(newSale(s, "bread", "7").page())
	reads(t, preview, "Nothing has changed yet", "bread · v7 on sale Units 300", "now", "in 2 h", "!mistake")
	s.wantScope("bread", 7, "")
	for range 2 {
		reads(t, v.press(preview, "create", ""), "Change applied", "View the sale")
	}
	s.wantScope("bread", 7, lua.StateActive)
	if !s.audited("version_registered", "alice") {
		t.Error("the audit trail does not name alice")
	}

	for _, c := range []struct {
		form   fields
		status int
		says   string
	}{
		{newSale(s, "milk", "7").with("total", "10k"), 400, "whole numbers"},
		{newSale(s, "milk", "7").with("ends", "2026-11-11 20:00"), 400, "Invalid time format"},
		{newSale(s, "milk", "7").with("ends", ""), 400, "Invalid time format"},
		{newSale(s, "milk", "7").with("starts", "+3h"), 400, "not after the start"},
		{newSale(s, "milk", "7").with("buckets", "99999999999"), 400, "is not in [1, "},
		{newSale(s, "<b>:", "7"), 400, `SKU "<b>:"`},
		{newSale(s, "bread", "7").with("total", "301"), 409, "already exists with other values"},
	} {
		status, page, _ := v.get(c.form.page())
		if reads(t, page, c.says); status != c.status || strings.Contains(page, `value="create"`) || !strings.Contains(page, `value="`+c.form["total"]+`"`) {
			t.Errorf("%v: %d, want %d, what was typed, and no way to confirm", c.form, status, c.status)
		}
	}

	harmful := newSale(s, "bread", "8").with("starts", "+1h")
	preview = v.page(harmful.page())
	reads(t, preview, "on sale → not on sale", "looks like a mistake", "would stop at once", "Create anyway")
	reads(t, v.press(strings.ReplaceAll(preview, `name="force"`, `name="action"`), "true", ""), "Nothing was changed")
	s.wantScope("bread", 8, "")
	reads(t, v.press(preview, "true", ""), "Change applied")
	s.wantScope("bread", 8, lua.StateActive)
}

func TestACreationThatWouldStopHalfWayIsNotBegun(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	program := s.program(changeToken)
	program.answers("/scopes", newSale(s, "bread", "7"), http.StatusConflict, "seckill_operator")
	if status, _ := program.call(http.MethodGet, "/api/v1/scopes/"+s.spec.ActivityID+"/bread/7/supply", nil); status != http.StatusNotFound {
		t.Errorf("the version was registered: %d", status)
	}
	s.exec(`DROP TABLE shop.stock CASCADE`) // a shop with a stock table of its own needs no further right
	program.answers("/scopes", newSale(s, "bread", "7"), http.StatusOK)
}

func TestASaleIsRescheduledAndEnded(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.reserveFor("buyer", time.Hour)
	v := s.browser(changeToken)
	preview := v.page(s.versionPath() + "/reschedule?starts=&ends=now")
	reads(t, preview, "Nothing has changed yet", "Ends", "in ", "now")
	reads(t, v.press(preview, "reschedule", " "), "Enter a reason")
	if left := s.hoursLeft(); left != 1 {
		t.Fatalf("the preview has moved the end: %d h", left)
	}
	reads(t, v.press(preview, "reschedule", "sold enough"), "Change applied")
	if left := s.hoursLeft(); left != 0 || !s.audited("version_times", "alice") {
		t.Errorf("%d h are left, or the audit trail does not name alice", left)
	}
	for query, want := range map[string]int{"ends=tomorrow": 400, "ends=%2B999h": 409, "starts=%2B5m&ends=%2B10m": 409} {
		if status, page, _ := v.get(s.versionPath() + "/reschedule?" + query); status != want || strings.Contains(page, `name="reason"`) {
			t.Errorf("%s: %d, want %d and no way to confirm", query, status, want)
		}
	}

	preview = v.page(s.versionPath() + "/close")
	reads(t, preview, "left unsold 199", "still be processed 1", "cannot be reopened")
	s.wantScope(s.spec.SKUID, 7, lua.StateActive)
	reads(t, v.press(preview, "close", "over"), "The sale is closed", "!Reschedule")
	s.wantScope(s.spec.SKUID, 7, lua.StateClosed)
}

func TestASaleFromBeginningToEndByTheAPI(t *testing.T) {
	t.Parallel()
	s := newShop(t, asOperator(t))
	api, sale := s.program(changeToken), "/scopes/"+s.spec.ActivityID+"/bread/7"
	api.answers("/scopes", newSale(s, "bread", "7").with("dry_run", "true"), 200, "after:on_sale", "dry_run:true")
	api.answers("/scopes", newSale(s, "bread", "7").with("dryrun", "true"), 400, "no field")
	api.answers("/scopes", newSale(s, "bread", "7").with("dry_run", "maybe"), 400, "true or false")
	api.answers("/scopes", newSale(s, "bread", "7").with("dry_run", ""), 400, "true or false")
	api.answers("/scopes?dry_run=true", newSale(s, "bread", "7"), 400, "in the body")
	api.answers("/scopes", newSale(s, "bread", "70"), 409, "did you mean 8", "add force")
	s.wantScope("bread", 7, "")
	api.answers("/scopes", newSale(s, "bread", "7").with("buckets", "2"), 200, "dry_run:false")

	api.answers(sale+"/reschedule", fields{"ends": "+5h", "dry_run": "true"}, 200, "ends_at_before")
	api.answers(sale+"/reschedule", fields{"ends": "+5h"}, 400, "say why")
	api.answers(sale+"/reschedule", fields{"ends": "+5h", "reason": "a good day"}, 200, "dry_run:false")

	api.answers(sale+"/supply", fields{"action": "add", "units": "50", "dry_run": "true"}, 200, "total:350")
	for _, repeated := range []string{"false", "true"} {
		api.answers(sale+"/supply", fields{"action": "add", "units": "50", "reason": "a delivery"}, 200, "total:350", "repeated:"+repeated)
	}
	current := "/scopes/" + s.spec.ActivityID + "/bread/supply"
	api.answers(current, fields{"action": "add", "units": "50", "reason": "a delivery"}, 200, "total:350", "repeated:true")
	api.answers(current, fields{"action": "add", "units": "7", "dry_run": "true"}, 200, "total:357")
	api.answers("/scopes/"+s.spec.ActivityID+"/cake/supply", fields{"action": "add", "units": "7", "reason": "no such SKU"}, 404)
	api.answers(sale+"/supply", fields{"action": "withdraw", "units": "5", "bucket": "1", "id": "w1", "reason": "damaged"}, 200, "available:345")
	api.answers(sale+"/supply", fields{"action": "withdraw", "units": "999", "reason": "all"}, 409)
	if _, list := s.program(readToken).call(http.MethodGet, "/api/v1"+sale+"/supply", nil); len(list["transfers"].([]any)) != 3 {
		t.Errorf("want two transfers that added and one that withdrew: %v", list)
	}

	// A route without a preview refuses only the wish for one.
	for _, wish := range []string{"true", "1", "maybe", ""} {
		api.answers(sale, fields{"action": "close", "reason": "x", "dry_run": wish}, 400, "nothing was changed")
	}
	api.answers(sale+"?dry_run", fields{"action": "close", "reason": "x"}, 400, "nothing was changed")
	api.answers(sale, fields{"action": "pause", "reason": "x", "dry_run": "false"}, 200)
	s.wantScope("bread", 7, lua.StatePaused)
	api.answers(sale, fields{"action": "resume", "reason": "x"}, 200)

	api.answers(sale+"/close", fields{"dry_run": "true"}, 200, "available:345")
	api.answers(sale+"/close", fields{}, 400, "say why")
	s.wantScope("bread", 7, lua.StateActive)
	api.answers(sale+"/close", fields{"reason": "over"}, 200, "available:345")
	s.wantScope("bread", 7, lua.StateClosed)
	api.answers(sale+"/reschedule", fields{"ends": "+6h", "reason": "again"}, 409, "permanently closed")
	api.answers(sale+"0/close", fields{"dry_run": "true"}, 404)
}
