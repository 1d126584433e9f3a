//go:build integration

package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

func TestAnActivityIsChangedWholeOrInPart(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.reserveFor("waiting", time.Hour)
	lost := s.sellToo("bread", "milk", "lost")[2]
	s.redis.Del(t.Context(), reservation.DefaultKeyspace.Meta(lost), reservation.DefaultKeyspace.Stock(lost))
	v, page := s.browser(changeToken), s.activityPath()
	reads(t, v.page("/"), "Activities", "selling 3 cannot sell 1 ≥ 0 ≥ 299")
	reads(t, v.page(page), "1 sale cannot sell", "Close lost buckets", "to all 4", "lost cannot sell", "– –", "sku selling 0 0 199")
	reads(t, s.browser(readToken).page(page), "bread selling", "!Pause")
	preview := func(action string, form url.Values) string {
		form.Set("dry_run", "true")
		_, body := v.submit(page, page+"/"+action, form)
		return body
	}

	ticked := preview("pause", url.Values{"sku": {"bread", "milk"}, "listed": {"bread milk sku"}})
	reads(t, ticked, "Nothing has changed yet", "For 2 SKUs")
	s.wantScope("bread", 7, lua.StateActive)
	if refused := v.press(ticked, "pause", " "); !slices.Equal(marked(refused), []string{"reason"}) {
		t.Errorf("without a reason, %v is marked", marked(refused))
	}
	reads(t, v.press(ticked, "pause", "wrong prices"), "Paused.")
	s.wantScope("milk", 7, lua.StatePaused)
	s.wantScope("sku", 7, lua.StateActive)
	reads(t, v.press(preview("resume", url.Values{}), "resume", "right prices"), "Resumed.")
	s.wantScope("milk", 7, lua.StateActive)

	v.press(preview("pause", url.Values{"sku": {"milk"}}), "pause", "sour")
	reads(t, preview("resume", url.Values{}), "This lifts the following pauses", "sour")
	v.press(preview("pause", url.Values{}), "pause", "deployment")
	resume := preview("resume", url.Values{})
	reads(t, resume, "For 2 SKUs", "sour. It stays paused")
	v.press(resume, "resume", "deployed")
	s.wantScope("bread", 7, lua.StateActive)
	s.wantScope("milk", 7, lua.StatePaused)
	v.press(preview("resume", url.Values{"sku": {"milk"}}), "resume", "fresh")
	s.wantScope("milk", 7, lua.StateActive)

	longer := preview("reschedule", url.Values{"longer_by": {"2h"}})
	reads(t, longer, "For 3 SKUs", "1 skipped", "!shortens")
	reads(t, v.press(longer, "reschedule", "a good day"), "Change applied")
	reads(t, v.press(longer, "reschedule", "a good day"), "Change applied")
	if left := s.hoursLeft(); left != 3 {
		t.Errorf("a form that was sent twice leaves %d hours, want 3", left)
	}
	reads(t, preview("reschedule", url.Values{"ends": {"+1h"}}), "This shortens the sale", "Shorten the sale")

	reads(t, v.press(preview("close", url.Values{"lost": {"true"}}), "close", "given up"), "The sale is closed", "!Close lost buckets")
	s.wantScope("bread", 7, lua.StateActive)
	end := preview("close", url.Values{})
	reads(t, end, "For 4 SKUs", "left unsold ≥ 299", "cannot be reopened")
	s.sellToo("late")
	end = v.press(end, "close", "over")
	reads(t, end, "out of date", "For 5 SKUs")
	s.wantScope("late", 7, lua.StateActive) // it was not in the preview
	reads(t, v.press(end, "close", "over"), "The sale is closed")
	s.wantScope("bread", 7, lua.StateClosed)
	for _, path := range []string{"/activities/none", page + "?version=9", page + "/close?sku=typo"} {
		if status, _, _ := v.get(path); status != http.StatusNotFound {
			t.Errorf("%s: %d", path, status)
		}
	}
}

func TestAnActivityByTheAPI(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.sellToo("bread", "milk")
	api, activity := s.program(changeToken), s.activityPath()
	api.answers(activity+"/pause", fields{"sku": "", "reason": "x"}, 400, "it is empty")
	api.answers(activity+"/pause", fields{"skus": "bread", "reason": "x"}, 400, "no field")
	api.answers(activity+"/pause", fields{"sku": "bread milk", "reason": "x"}, 200, "sku_id:bread", "sku_id:milk")
	s.wantScope("milk", 7, lua.StatePaused)
	s.wantScope("sku", 7, lua.StateActive)
	api.answers(activity+"/resume", fields{"reason": "x"}, 200)
	_, preview := api.call(http.MethodPost, "/api/v1"+activity+"/reschedule", fields{"longer_by": "1h", "dry_run": "true"})
	for _, want := range []string{"already_so:false", "already_so:true"} {
		api.answers(activity+"/reschedule", fields{"longer_by": "1h", "ends_were": fmt.Sprint(preview["ends_were"]), "reason": "x"}, 200, want)
	}
	api.answers(activity+"/reschedule", fields{"longer_by": "2h", "ends_were": fmt.Sprint(preview["ends_were"]), "reason": "x"}, 409, "moved since the preview")
	if left := s.hoursLeft(); left != 2 {
		t.Errorf("%d hours are left, want 2", left)
	}
	api.answers(activity+"/close", fields{"dry_run": "true"}, 200, "available:200")
	s.wantScope("bread", 7, lua.StateActive)
	api.answers(activity+"/close", fields{"reason": "over"}, 200)
	api.answers(activity+"/resume", fields{"reason": "x"}, 409, "left out")
}

func TestSeveralSKUsAreCreatedInTheBrowsersZone(t *testing.T) {
	t.Parallel()
	s := newShop(t, asOperator(t))
	v, shanghai := s.browser(changeToken), time.FixedZone("", 8*3600)
	starts := time.Now().Add(24 * time.Hour).Truncate(time.Minute)
	sale := func() fields {
		return newSale(s, "a\r\nb\t70\r\n\r\nc\r\nd", "7").with("zone", "Asia/Shanghai").
			with("starts", starts.In(shanghai).Format("2006-01-02 15:04")).with("ends", starts.Add(time.Hour).In(shanghai).Format(time.DateTime))
	}
	for _, c := range [][2]string{
		{"activity", "a b"},
		{"sku", "a\na"},
		{"sku", "a 1 2"},
		{"sku", "a many"},
		{"sku", " "},
		{"version", "-1"},
		{"total", "10k"},
		{"buckets", "99"},
		{"starts", "2026-11-11"},
		{"ends", "now"},
	} {
		if status, page, _ := v.get(sale().with(c[0], c[1]).page()); status != http.StatusBadRequest || !slices.Equal(marked(page), c[:1]) {
			t.Errorf("%s = %q: %d, and %v is marked", c[0], c[1], status, marked(page))
		}
	}
	preview := v.page(sale().page())
	reads(t, preview, "4 SKUs", "Units 970", "a 300 b 70")
	reads(t, v.press(preview, "create", ""), "Change applied", "View the activity")
	if n := s.count(`seckill.scope WHERE starts_at = $1 AND ends_at = $1 + interval '1 hour'`, starts); n != 4 {
		t.Errorf("%d SKUs have the times that were typed, want 4", n)
	}
	reads(t, v.page("/"), "Upcoming 4", "/ a · v7 upcoming", "Starts "+starts.UTC().Format(time.DateTime), "!idle sale")
}

func TestAGroupOfTasksIsDecidedAsItWasShown(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	scopes := s.sellToo("a", "b", "c", "d")
	ask := func(scope reservation.Scope) int64 { return s.ask(scope, "config_missing", "") }
	ask(scopes[0])
	ask(scopes[1])
	grown, elsewhere := ask(scopes[2]), ask(reservation.Scope{ActivityID: "other", SKUID: "a"})
	s.ask(scopes[0], "release_storm", "max_release")
	s.ask(scopes[1], "release_storm", "max_release")
	v := s.browser(changeToken)
	reads(t, v.page("/tasks"), "4 tasks · config_missing", "!#1")
	reads(t, v.page("/tasks?activity=other"), fmt.Sprint("#", elsewhere), "!release_storm")
	reads(t, v.page("/tasks?severity=info"), "No open task matches", "!Nothing waits")
	if _, list := s.program(readToken).call(http.MethodGet, "/api/v1/tasks?kind=config_missing&activity="+s.spec.ActivityID, nil); len(list["tasks"].([]any)) != 3 {
		t.Errorf("the API lists %v, want each of three tasks", list)
	}
	reads(t, v.page("/tasks/group?kind=release_storm&cause=max_release&action=resolve"), "cannot be decided in bulk", "!Nothing has changed")
	reads(t, v.page("/tasks/group?kind=release_storm&action=resend"), "Decide in bulk", "!cannot be decided in bulk", "!add --activity")
	s.ask(reservation.Scope{ActivityID: "third", SKUID: "a"}, "release_storm", "max_release")
	reads(t, v.page("/tasks/group?kind=release_storm"), "Activity third")
	reads(t, v.page("/tasks/group?kind=release_storm&action=release"), "!skipped #")
	reads(t, v.page("/tasks/group?kind=release_storm&action=resend"), "3 skipped", "!add --activity")

	group := "/tasks/group?kind=config_missing&activity=" + s.spec.ActivityID
	preview := v.page(group + "&action=resolve")
	reads(t, preview, "does not repair anything", "Resolve 3 tasks")
	later := ask(scopes[3])
	s.exec(`UPDATE seckill.manual_task SET count = 9 WHERE id = $1`, grown)
	reads(t, v.press(preview, "resolve", ""), "Enter a reason")
	reads(t, v.press(preview, "resolve", "restored"), "2 tasks decided", "1 task is not finished", "has changed since you saw it")
	if open := s.count(`seckill.manual_task WHERE state = 'open' AND id = ANY ($1)`, []int64{grown, elsewhere, later}); open != 3 {
		t.Errorf("%d of the three tasks that were not shown as they are stay open", open)
	}
	if entries := s.count(`seckill.audit_log WHERE action = 'task_resolved' AND actor = 'alice'`); entries != 2 {
		t.Errorf("%d entries in the audit trail, want one for each task", entries)
	}
	reads(t, v.page("/tasks?all=1"), "3 tasks", "Decided", "resolved")
}

func TestAGroupOfOrphansIsApproved(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	for i := range 8 { // enough for both buckets
		user := fmt.Sprint("orphan-", i)
		s.redis.Del(t.Context(), reservation.DefaultKeyspace.Reservation(s.scopeOf(user), s.reserve(user)))
	}
	s.daemon.Once(t.Context())
	tasks, err := s.daemon.Postgres.Tasks.List(t.Context(), pgstore.TaskFilter{Kinds: []string{"orphan_member"}, States: pgstore.Unresolved})
	if err != nil {
		t.Fatal(err)
	}
	v := s.browser(changeToken)
	reads(t, v.press(v.page("/tasks/group?kind=orphan_member&action=approve"), "approve", "lost in a failover"), "decided", "!not finished")
	reads(t, v.page(s.activityPath()), "Available 200")
	if entries := s.count(`seckill.audit_log WHERE action = 'task_resolved'`); entries != len(tasks) {
		t.Errorf("%d entries in the audit trail for %d tasks", entries, len(tasks))
	}
}

// The advice of a lost sale leads to its end by buttons alone.
func TestAdviceIsAButton(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	lost := s.sellToo("lost")[0]
	s.redis.Del(t.Context(), reservation.DefaultKeyspace.Meta(lost), reservation.DefaultKeyspace.Stock(lost))
	task, v := fmt.Sprint("/tasks/", s.ask(lost, "config_missing", "")), s.browser(changeToken)
	reads(t, s.browser(readToken).page(task), "reconciler sale close", "!End permanently")
	page := v.page(task)
	reads(t, page, "reconciler doctor", "!reconciler sale close")
	for _, a := range elements(page, "a") {
		if textOf(a) == "End permanently…" {
			reads(t, v.press(v.page(attribute(a, "href")), "close", "given up"), "The sale is closed")
		}
	}
	if s.count(`seckill.scope WHERE state = 'CLOSED'`) != 1 {
		t.Error("the button has not closed the lost sale alone")
	}
}

func TestTextAndRequestsHaveALimit(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	v, api, longest := s.browser(changeToken), s.program(changeToken), strings.Repeat("长", texts.MaxTyped)
	for path, action := range map[string]fields{"/jobs/fencer": {"action": "pause"}, "/mode": {"mode": "observe"}, s.versionPath(): {"action": "hold"}} {
		api.answers(path, action.with("reason", longest+"x"), http.StatusBadRequest, "characters")
		api.answers(path, action.with("reason", longest), http.StatusOK)
	}
	patient := v.insistent()
	patient.client.Jar = v.client.Jar
	for _, path := range []string{"/jobs/scanner", "/reservations", "/login"} {
		status, page := patient.submit("/jobs", path, url.Values{"action": {"pause"}, "reason": {strings.Repeat("x", 2<<20)}})
		if reads(t, page, "larger than 1 MiB"); status != http.StatusRequestEntityTooLarge {
			t.Errorf("%s: %d", path, status)
		}
	}
	if status, _, _ := s.stranger().post("/login", url.Values{"token": {readToken}, "actor": {strings.Repeat("名", 128)}}); status != http.StatusOK {
		t.Errorf("a name of 128 characters: %d", status)
	}
}

func TestTheAdvisedResendResolvesDeadLetterTasksThatHaveNobodyLeft(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	var tasks []int64
	for _, scope := range s.sellToo("a", "b", "c") {
		tasks = append(tasks, s.ask(scope, "dead_letter", "dead_letter"))
	}
	form := map[string]string{"action": "resend", "reason": "replayed"}
	if status, answer := s.program(changeToken).call(http.MethodPost, fmt.Sprint("/api/v1/tasks/", tasks[0]), form); status != http.StatusOK {
		t.Errorf("over the API: %d %v", status, answer)
	}
	v := s.browser(changeToken)
	preview := v.page("/tasks/group?kind=dead_letter&action=resend")
	reads(t, preview, "Resolve 2 tasks")
	reads(t, v.press(preview, "resend", "replayed"), "2 tasks decided")
	if resolved := s.count(`seckill.manual_task WHERE state = 'resolved' AND id = ANY ($1)`, tasks); resolved != 3 {
		t.Errorf("%d of 3 tasks are resolved", resolved)
	}
}
