//go:build matrix

package console_test

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

var shots = flag.String("shots", "", "write pictures of every page, in both languages, light and dark, wide and narrow, into this `directory`")

// browserLimit bounds the whole browser session, and eventual bounds the wait for one condition. Both are generous, for
// busy machines.
const (
	browserLimit = 30 * time.Minute
	eventual     = 90 * time.Second
)

const (
	wide   = 1280
	narrow = 390
)

// tab is a browser tab. It records the browser's complaints.
type tab struct {
	t   *testing.T
	ctx context.Context
	s   *shop

	mu         sync.Mutex
	complaints []string
}

// startBrowser starts Chromium; tabs are opened in the context it returns.
func startBrowser(t *testing.T, chromium string) context.Context {
	t.Helper()
	// The allocator owns the browser's data directory. It removes it when the browser's last process has ended, which
	// may be later than the main process.
	options := append(slices.Clone(chromedp.DefaultExecAllocatorOptions[:]), chromedp.ExecPath(chromium),
		chromedp.NoSandbox, // it shows our own pages only, and root has no sandbox
		chromedp.DisableGPU, chromedp.Flag("disable-component-update", true), chromedp.Flag("lang", "en-US"), chromedp.Flag("disable-lcd-text", true),
		chromedp.WSURLReadTimeout(eventual), chromedp.WindowSize(wide, 900))
	limited, cancelLimit := context.WithTimeout(context.WithoutCancel(t.Context()), browserLimit)
	t.Cleanup(cancelLimit)
	allocator, cancel := chromedp.NewExecAllocator(limited, options...)
	t.Cleanup(cancel)
	ctx, cancelBrowser := chromedp.NewContext(allocator)
	t.Cleanup(cancelBrowser)
	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("start %s: %v", chromium, err)
	}
	t.Cleanup(func() { _ = chromedp.Cancel(ctx) })
	return ctx
}

// byHand stops the page's clocks, or the page would refresh itself in the middle of a slow step. window.tick runs the
// page's periodic work, and window.later advances its time.
const byHand = `{
	const opened = Date.now();
	let passed = 0;
	Date.now = () => opened + passed;
	window.later = milliseconds => { passed += milliseconds };
	window.setInterval = tick => { window.tick = tick; return 1 };
}`

// open opens a tab, with cookies of its own.
func (s *staged) open(t *testing.T) *tab {
	t.Helper()
	b := &tab{t: t, s: s.shop}
	ctx, cancel := chromedp.NewContext(s.browser, chromedp.WithNewBrowserContext(), chromedp.WithListener(b.hear))
	t.Cleanup(cancel)
	b.ctx = ctx
	if _, err := chromedp.Call(ctx, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: byHand}); err != nil {
		t.Fatal(err)
	}
	b.do(chromedp.EmulateViewport(wide, 900))
	return b
}

// hear records script errors, refused loads and violations of the content security policy.
func (b *tab) hear(event any) {
	var text string
	switch e := event.(type) {
	case *log.EventEntryAdded:
		if e.Entry.Level == log.EntryLevelError || e.Entry.Level == log.EntryLevelWarning {
			text = e.Entry.Text + " " + e.Entry.URL
		}
	case *runtime.EventExceptionThrown:
		text = e.ExceptionDetails.Text
	case *runtime.EventConsoleAPICalled:
		text = "console." + string(e.Type)
	}
	if text != "" {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.complaints = append(b.complaints, text)
	}
}

// heard returns the complaints since the last call.
func (b *tab) heard() []string {
	// Events arrive before the answer to a later command.
	evaluate[int](b, "1")
	b.mu.Lock()
	defer b.mu.Unlock()
	heard := b.complaints
	b.complaints = nil
	return heard
}

func (b *tab) do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	if err := chromedp.Do(b.ctx, steps...); err != nil {
		b.t.Fatal(err)
	}
}

func evaluate[T any](b *tab, script string) T {
	b.t.Helper()
	value, err := chromedp.Run(b.ctx, chromedp.Evaluate[T](script, chromedp.EvalAwaitPromise))
	if err != nil {
		b.t.Fatalf("%.200s: %v", script, err)
	}
	return value
}

func (b *tab) visit(path string) { b.t.Helper(); b.do(chromedp.Navigate(b.s.base + path)) }

// until waits for a condition, even across navigations.
func (b *tab) until(script string) {
	b.t.Helper()
	deadline := time.Now().Add(eventual)
	for {
		ok, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool]("!!("+script+")"))
		if ok {
			return
		}
		if time.Now().After(deadline) {
			b.t.Fatalf("waited in vain for %s (%v) on\n%s", script, err, evaluate[string](b, "document.body.innerText"))
		}
		b.do(chromedp.Sleep(100 * time.Millisecond))
	}
}

func (b *tab) speak(language string) {
	b.t.Helper()
	if _, err := chromedp.Call(b.ctx, emulation.SetUserAgentOverride, emulation.SetUserAgentOverrideParams{UserAgent: "console test", AcceptLanguage: language}); err != nil {
		b.t.Fatal(err)
	}
}

func (b *tab) scheme(name string) {
	b.t.Helper()
	if _, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: name}, {Name: "prefers-reduced-motion", Value: "reduce"}},
	}); err != nil {
		b.t.Fatal(err)
	}
}

// signIn signs in as an operator does, with the keyboard.
func (b *tab) signIn(token, next string) {
	b.t.Helper()
	b.visit(next)
	b.do(chromedp.SendKeys(chromedp.CSS("#actor"), "alice"), chromedp.SendKeys(chromedp.CSS("#token"), token+kb.Enter))
	b.until(`location.pathname === "` + next + `" && document.querySelector("nav") && document.readyState === "complete"`)
}

// violations returns the violations of WCAG 2 A and AA that axe finds.
func (b *tab) violations() []string {
	b.t.Helper()
	return evaluate[[]string](b, `axe.run(document, {runOnly: ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"], resultTypes: ["violations"]})
		.then(r => r.violations.flatMap(v => v.nodes.map(n => v.id + " at " + n.target.join(" ") + ": " + n.failureSummary)))`)
}

// overflow lists the elements that stick out of the page to the right.
func (b *tab) overflow(width int64) []string {
	b.t.Helper()
	b.do(chromedp.EmulateViewport(width, 900))
	return evaluate[[]string](b, `document.documentElement.scrollWidth <= innerWidth ? [] :
		[...document.querySelectorAll("body *")].filter(e => e.getBoundingClientRect().right > innerWidth + 1 && !e.closest(".scroll")).map(e => e.outerHTML.slice(0, 120))
		.concat("page is " + document.documentElement.scrollWidth + " wide")`)
}

// staged is a shop with something to see on every page, and a browser.
type staged struct {
	*shop
	browser context.Context
	axe     string
	orphan  string
	task    int64
	run     string // of the reconciliation
	pages   []string
}

func newStage(t *testing.T) *staged {
	t.Helper()
	chromium, axe := stacktest.Browser(t)
	// Use a separate Redis, so that the activities can have the same ids as in the guides.
	own := stacktest.Own(t, devstack.Options{Redis: true})
	s := &staged{shop: newShop(t, asOperator(t), func(c *config.Config) { c.Redis.Addrs = []string{own.Redis().Addr()} }), axe: axe}
	s.forget(t)
	s.spec = s.sell(reservation.Scope{ActivityID: "10001", SKUID: "88001"}, 7, 200, 2)
	broken := s.sell(reservation.Scope{ActivityID: "10002", SKUID: "88014"}, 1, 12_000, 4).Scopes()[2]
	for i := range 6 {
		s.sell(reservation.Scope{ActivityID: "10003", SKUID: strconv.Itoa(88020 + i)}, 1, 500, 1)
	}
	s.trade(t)
	s.redis.HIncrBy(t.Context(), reservation.DefaultKeyspace.Stock(broken), "available", 3)
	s.orphan, s.task = s.shop.orphan()
	s.work(t)
	runs, err := s.daemon.Postgres.Runs.List(t.Context(), pgstore.RunFilter{Limit: 2})
	if err != nil || len(runs) != 2 {
		t.Fatalf("stored comparisons: %v, %v; want two", runs, err)
	}
	s.run = runs[0].ID
	s.drawTrends(t)
	lease, err := s.daemon.Acquire(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { lease.Release(context.WithoutCancel(t.Context())) })
	s.pages = []string{
		"/", s.versionPath(), "/tasks", fmt.Sprintf("/tasks/%d", s.task), "/reports", "/reports/" + s.run,
		"/reservations", "/reservations?id=" + s.orphan, "/reservations?id=" + s.ids[0], "/jobs", "/audit",
		versionPath(broken), s.taskPage("invariant_broken"), s.versionPath() + "/supply?action=add&units=500",
		newSale(s.shop, "88002", "9").page(), s.versionPath() + "/reschedule?ends=%2B30m", s.versionPath() + "/close",
		"/activities/10003",
	}
	s.browser = startBrowser(t, chromium)
	return s
}

// work runs one more pass of every job and records it, as the daemon does.
func (s *staged) work(t *testing.T) {
	t.Helper()
	for _, job := range s.daemon.Once(t.Context()).Jobs {
		if err := s.daemon.Postgres.Jobs.Record(t.Context(), pgstore.JobRun{
			Name: job.Job, StartedAt: time.Now(), FinishedAt: time.Now(), Result: job.Counts, Error: job.Error,
		}); err != nil {
			t.Fatal(err)
		}
	}
}

// forget drops the sale that every shop begins with, because it has a generated test id.
func (s *staged) forget(t *testing.T) {
	t.Helper()
	if _, err := s.db.Exec(t.Context(), `DELETE FROM seckill.scope WHERE activity_id = $1`, s.spec.ActivityID); err != nil {
		t.Fatal(err)
	}
	if _, err := s.db.Exec(t.Context(), `DELETE FROM seckill.scope_allocation WHERE activity_id = $1`, s.spec.ActivityID); err != nil {
		t.Fatal(err)
	}
}

// The stage's sale: most buyers have their orders, some wait for the consumer, and
// a few never came back and were released.
const (
	ordered  = 84
	waiting  = 12
	returned = 9
)

// trade makes the sale's reservations, and lets the daemon work on them.
func (s *staged) trade(t *testing.T) {
	t.Helper()
	for i := range ordered + waiting {
		id := s.reserveFor(fmt.Sprint("buyer-", i), 15*time.Minute)
		if i < ordered {
			s.buy(t, fmt.Sprint("buyer-", i), id)
		}
	}
	for i := range returned {
		id := s.reserve(fmt.Sprint("guest-", i))
		scope := s.scopeOf(fmt.Sprint("guest-", i))
		b := s.daemon.Redis.Writer().Batch()
		r := b.Transition(scope, lua.TransitionArgs{ReservationID: id, Target: reservation.StatusReleasePending})
		if err := b.Run(t.Context()); err != nil {
			t.Fatal(err)
		}
		if reply, err := r.Get(); err != nil || reply.Code != lua.TransitionUpdated {
			t.Fatalf("%+v, %v", reply, err)
		}
	}
	// Make every reservation due for one pass, so that messages are sent and orders marked without waiting for expiry.
	expiry := func(score int64) {
		for _, scope := range s.spec.Scopes() {
			for _, id := range s.redis.ZRange(t.Context(), reservation.DefaultKeyspace.Index(scope, reservation.ReservationExpiry), 0, -1).Val() {
				s.redis.ZAdd(t.Context(), reservation.DefaultKeyspace.Index(scope, reservation.ReservationExpiry), redis.Z{Score: float64(score), Member: id})
			}
		}
	}
	expiry(1)
	s.work(t)
	expiry(time.Now().Add(12 * time.Minute).UnixMilli())
}

// drawTrends stores a sample for each minute of the last hour, as the daemon does. The samples lead up to the current
// numbers of the sale's buckets.
func (s *staged) drawTrends(t *testing.T) {
	t.Helper()
	s.exec(`UPDATE seckill.scope SET starts_at = starts_at - interval '1 hour'`)
	if _, err := s.db.Exec(t.Context(), `
		INSERT INTO seckill.version_sample (activity_id, sku_id, activity_version, at, buckets_read, available, reserved, released_total, send_pending, undecided, oldest_wait_ms)
		SELECT $1, $2, $3, clock_timestamp() - make_interval(mins => 60 - n), 2, 200 - taken, taken, round($5 * n / 60.0),
		       round(14 * exp(-power((n - 22) / 9.0, 2))), round($6 * n / 60.0 + 34 * exp(-power((n - 24) / 12.0, 2))),
		       round(300 + 8000 * exp(-power((n - 27) / 6.0, 2)))
		FROM generate_series(0, 60) AS n, LATERAL (SELECT round($4 * (1 - exp(-n / 18.0)) / (1 - exp(-60 / 18.0)))) AS t (taken)`,
		s.spec.ActivityID, s.spec.SKUID, s.spec.Version, ordered+waiting+1, returned, waiting+1); err != nil {
		t.Fatal(err)
	}
}

// The console in a real browser, from signing in to signing out.
func TestMatrixConsole(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	for _, step := range []struct {
		name string
		run  func(*staged, *tab)
	}{
		{"the watch sees a violation", (*staged).watchSees},
		{"every page", (*staged).everyPage},
		{"phone", (*staged).phone},
		{"time zone", (*staged).timeZone},
		{"search and filter", (*staged).searchAndFilter},
		{"keyboard", (*staged).keyboard},
		{"refresh", (*staged).refresh},
		{"language", (*staged).chooseLanguage},
		{"download", (*staged).downloadReport},
		{"jobs", (*staged).pauseJob},
		{"mode", (*staged).switchMode},
		{"without scripts", (*staged).withoutScripts},
		{"approve", (*staged).approveTask},
		{"add stock", (*staged).addStock},
	} {
		t.Run(step.name, func(t *testing.T) { step.run(s, s.open(t)) })
	}
}

// watchSees provokes complaints and a violation, to prove that the other steps would notice them.
func (s *staged) watchSees(b *tab) {
	b.visit("/login")
	if heard := b.heard(); len(heard) != 0 {
		b.t.Errorf("the sign-in page: %q", heard)
	}
	evaluate[chromedp.Void](b, `document.body.insertAdjacentHTML("beforeend", "<p style='color:red'>x</p><img src='http://elsewhere.example/x.png'>")`)
	heard := ""
	for deadline := time.Now().Add(eventual); !strings.Contains(heard, "style-src") || !strings.Contains(heard, "img-src"); b.do(chromedp.Sleep(100 * time.Millisecond)) {
		heard += strings.Join(b.heard(), "\n")
		if time.Now().After(deadline) {
			b.t.Fatalf("the policy lets foreign images and inline styles in, or nobody hears of it: %q", heard)
		}
	}
	b.do(chromedp.Evaluate[chromedp.Void](s.axe))
	evaluate[chromedp.Void](b, `document.querySelector("main").insertAdjacentHTML("beforeend", "<input>")`)
	if found := strings.Join(b.violations(), "\n"); !strings.Contains(found, "label") {
		b.t.Errorf("axe does not miss a label: %q", found)
	}
}

// Every page, in both languages, light and dark, wide and narrow.
func (s *staged) everyPage(b *tab) {
	b.speak("en")
	b.signIn(changeToken, "/")
	for _, language := range []string{"en", "zh-CN"} {
		b.speak(language)
		for _, path := range s.pages {
			b.visit(path)
			s.examine(b, language, path)
		}
	}
	stranger := s.open(b.t)
	for _, language := range []string{"en", "zh-CN"} {
		stranger.speak(language)
		stranger.visit("/login")
		s.examine(stranger, language, "/login")
	}
	b.visit("/tasks/999999")
	b.heard() // discard the browser's own complaint about the HTTP status
	s.examine(b, "zh-CN", "/tasks/999999")
}

// examine checks the page that a tab shows.
func (s *staged) examine(b *tab, language, path string) {
	b.t.Helper()
	if lang := evaluate[string](b, "document.documentElement.lang"); !strings.HasPrefix(lang, language[:2]) {
		b.t.Errorf("%s in %s is in %s", path, language, lang)
	}
	for _, width := range []int64{narrow, wide} {
		if out := b.overflow(width); len(out) > 0 {
			b.t.Errorf("%s in %s, %d px wide: scrolls sideways for %q", path, language, width, out)
		}
	}
	b.do(chromedp.Evaluate[chromedp.Void](s.axe))
	var background [2]string
	for i, scheme := range []string{"light", "dark"} {
		b.scheme(scheme)
		for _, width := range []int64{narrow, wide} {
			if *shots != "" {
				b.do(chromedp.EmulateViewport(width, 900))
				s.picture(b, fmt.Sprintf("%s-%s-%s-%d.png", strings.Trim(strings.NewReplacer("/", "_", "?", "_", "=", "_").Replace(path), "_"), language, scheme, width))
			}
		}
		background[i] = evaluate[string](b, "getComputedStyle(document.body).backgroundColor")
		for _, violation := range b.violations() {
			b.t.Errorf("%s in %s, %s: %s", path, language, scheme, violation)
		}
	}
	if background[0] == background[1] {
		b.t.Errorf("%s does not follow the dark setting", path)
	}
	if heard := b.heard(); len(heard) > 0 {
		b.t.Errorf("%s in %s: %q", path, language, heard)
	}
}

// mark numbers every visible control.
const mark = `[...document.querySelectorAll("a[href],button,input:not([type=hidden],[aria-hidden]),select,textarea,summary")]
	.filter(e => e.checkVisibility()).map((e, i) => { e.dataset.tab = i; return e.outerHTML.slice(0, 100) })`

// focused returns the element that has the focus, and whether its focus ring is visible.
const focused = `(() => {
	const e = document.activeElement, style = getComputedStyle(e), r = e.getBoundingClientRect();
	return {tab: e.dataset.tab ?? "", visible: style.outlineStyle !== "none" && parseFloat(style.outlineWidth) >= 2
		&& r.right > 0 && r.left < innerWidth && r.bottom > 0 && r.top < innerHeight};
})()`

// keyboard walks over every page with the tab key.
func (s *staged) keyboard(b *tab) {
	b.signIn(changeToken, "/")
	for _, path := range s.pages {
		b.visit(path)
		all := evaluate[[]string](b, mark)
		reached := map[string]bool{}
		for range 2*len(all) + 20 { // scrollable areas are tab stops too
			b.do(chromedp.KeyEvent(kb.Tab))
			at := evaluate[struct {
				Tab     string
				Visible bool
			}](b, focused)
			if at.Tab == "" {
				continue
			}
			if !at.Visible {
				b.t.Errorf("%s: nobody sees the focus on %s", path, evaluate[string](b, "document.activeElement.outerHTML.slice(0, 200)"))
			}
			if reached[at.Tab] = true; len(reached) == len(all) {
				break
			}
		}
		for i, element := range all {
			if !reached[strconv.Itoa(i)] {
				b.t.Errorf("%s: the tab key does not get to %s", path, element)
			}
		}
	}
	b.visit("/")
	b.do(chromedp.KeyEvent(kb.Tab), chromedp.KeyEvent(kb.Enter))
	b.until(`location.hash === "#main"`)
}

// refresh lets the page fetch itself again.
func (s *staged) refresh(b *tab) {
	b.signIn(changeToken, s.versionPath())
	hold := func(reason string) {
		b.t.Helper()
		s.exec(`UPDATE seckill.scope SET held_at = now(), held_by = 'bob', held_reason = $2 WHERE activity_id = $1 AND sku_id = $3 AND activity_version = $4`,
			s.spec.ActivityID, reason, s.spec.SKUID, s.spec.Version)
	}
	shows := func(text string) bool {
		return evaluate[bool](b, fmt.Sprintf(`window.tick().then(() => document.querySelector("main").innerText.includes(%q))`, text))
	}
	defer func() {
		if err := s.daemon.Postgres.Registry.UnholdScopes(context.WithoutCancel(b.t.Context()), s.spec.Scopes(), "bob", "done"); err != nil {
			b.t.Error(err)
		}
	}()
	hold("first-hold")
	if !shows("first-hold") {
		b.t.Error("the page does not fetch itself again")
	}
	b.do(chromedp.SendKeys(chromedp.CSS("#reason"), "half a sent"))
	hold("second-hold")
	if shows("second-hold") {
		b.t.Error("the page was fetched again under a person who types")
	}
	if line := evaluate[string](b, `(window.later(300000), window.tick().then(() => document.querySelector("#age").innerText))`); !strings.Contains(line, "5 min") {
		b.t.Errorf("the page does not say how old it is: %q", line)
	}
	evaluate[chromedp.Void](b, `document.activeElement.blur()`)
	if shows("second-hold") || evaluate[string](b, `document.querySelector("#reason").value`) != "half a sent" {
		b.t.Error("what a person has typed is gone")
	}
	evaluate[chromedp.Void](b, `document.querySelector("#reason").value = ""; document.querySelector("main a").focus()`)
	if shows("second-hold") || !evaluate[bool](b, `document.activeElement.matches("main a")`) {
		b.t.Error("the focus of a keyboard was taken away")
	}
	evaluate[chromedp.Void](b, `document.activeElement.blur(); getSelection().selectAllChildren(document.querySelector("h1"))`)
	if shows("second-hold") {
		b.t.Error("what a person has selected, to copy it, was taken away")
	}
	evaluate[chromedp.Void](b, `getSelection().removeAllRanges()`)
	if !shows("second-hold") {
		b.t.Error("the page does not fetch itself again once nobody types")
	}
	if n := evaluate[int](b, `(() => { const real = window.fetch; let n = 0; window.fetch = (...to) => { n++; return real(...to) };
		return Promise.all([window.tick(), window.tick()]).then(() => { window.fetch = real; return n }) })()`); n != 1 {
		b.t.Errorf("%d pages are fetched at once", n)
	}
	s.alertOnce(b)
	if heard := b.heard(); len(heard) > 0 {
		b.t.Errorf("%q", heard)
	}
}

// alertOnce checks that a screen reader announces a halt only once, and that the end of a session leads to the sign-in
// page.
func (s *staged) alertOnce(b *tab) {
	turn := func(to string) {
		if _, err := s.daemon.SwitchMode(context.WithoutCancel(b.t.Context()), to, "bob", "for a moment"); err != nil {
			b.t.Fatal(err)
		}
	}
	b.visit("/")
	turn(config.ModeObserve)
	defer turn(config.ModeAct)
	for i, want := range []int{1, 0} {
		if n := evaluate[int](b, `window.tick().then(() => [...document.querySelectorAll("[role=alert]")].filter(e => e.innerText.includes("for a moment")).length)`); n != want {
			b.t.Errorf("%d alerts after refresh %d, want %d", n, i+1, want)
		}
	}
	evaluate[chromedp.Void](b, `fetch("/logout", {method: "POST"}).then(() => { window.tick() })`)
	b.until(`location.pathname === "/login"`)
}

func (s *staged) chooseLanguage(b *tab) {
	b.speak("en")
	b.signIn(readToken, "/jobs")
	b.do(chromedp.Click(chromedp.CSS(`button[value="zh-Hans"]`)))
	b.until(`document.documentElement.lang === "zh-Hans" && location.pathname === "/jobs" && document.querySelector("h1").innerText === "作业"`)
	b.do(chromedp.Click(chromedp.CSS(`form[action="/logout"] button`)))
	b.until(`location.pathname === "/login" && document.documentElement.lang === "zh-Hans"`)
	b.visit("/jobs")
	b.until(`location.pathname === "/login"`)
}

// A report is read, and its JSON saved.
func (s *staged) downloadReport(b *tab) {
	b.speak("en")
	b.signIn(readToken, "/reports")
	b.do(chromedp.Click(chromedp.CSS(`a[href="/reports/` + s.run + `"]`)))
	b.until(`document.querySelector("h1").innerText === "Redis and PostgreSQL differ" && document.querySelector("main").innerText.includes("orphan_member")`)
	dir := b.t.TempDir()
	id := chromedp.FromContext(b.ctx).BrowserContextID
	if _, err := chromedp.CallBrowser(b.ctx, browser.SetDownloadBehavior, browser.SetDownloadBehaviorParams{
		Behavior: browser.SetDownloadBehaviorBehaviorAllow, DownloadPath: dir, BrowserContextID: id,
	}); err != nil {
		b.t.Fatal(err)
	}
	b.do(chromedp.Click(chromedp.CSS(`a[href$="format=json"]`)))
	var report struct {
		RunID   string `json:"run_id"`
		Verdict string `json:"verdict"`
	}
	for deadline := time.Now().Add(eventual); ; b.do(chromedp.Sleep(100 * time.Millisecond)) {
		raw, err := os.ReadFile(filepath.Join(dir, "reconciliation-"+s.run+".json"))
		if err == nil && json.Unmarshal(raw, &report) == nil {
			break
		}
		if time.Now().After(deadline) {
			b.t.Fatalf("no report was saved: %v", err)
		}
	}
	if report.RunID != s.run || report.Verdict != "drift" {
		b.t.Errorf("saved %+v, want %s with its drift", report, s.run)
	}
}

// rowOf returns a script that reads a job's table row.
func rowOf(job string) string {
	return `document.querySelector("#job-` + job + `").innerText`
}

func (s *staged) pauseJob(b *tab) {
	b.speak("en")
	b.signIn(changeToken, "/jobs")
	press := func(action string) {
		b.do(chromedp.Click(chromedp.CSS(`form[action="/jobs/scanner"] button[value="` + action + `"]`)))
	}
	s.openPause(b, "scanner")
	press("pause")
	if !evaluate[bool](b, `location.pathname === "/jobs" && document.querySelector("#why-scanner:invalid") !== null`) {
		b.t.Error("a pause without a reason is sent")
	}
	b.do(chromedp.SendKeys(chromedp.CSS("#why-scanner"), "consumer is being replaced"))
	press("pause")
	b.until(rowOf("scanner") + `.includes("alice: consumer is being replaced") && document.querySelector("[role=status]").innerText === "Paused."`)
	press("resume")
	b.until(rowOf("scanner") + `.includes("scheduled")`)
	for _, action := range []string{"job_paused", "job_resumed"} {
		if !s.audited(action, "alice") {
			b.t.Errorf("the audit trail has no %s by alice", action)
		}
	}
	if heard := b.heard(); len(heard) > 0 {
		b.t.Errorf("%q", heard)
	}
}

// openPause unfolds the form that asks why a job is to be paused.
func (s *staged) openPause(b *tab, job string) {
	b.do(chromedp.Click(chromedp.CSS(`details:has(form[action="/jobs/` + job + `"]) summary`)))
}

// The mode is switched from the overview, seen on every page, and switched back.
func (s *staged) switchMode(b *tab) {
	b.speak("en")
	b.signIn(changeToken, "/")
	b.do(chromedp.SendKeys(chromedp.CSS("#mode-reason"), "the numbers look wrong"), chromedp.Click(chromedp.CSS(`button[value="observe"]`)))
	b.until(`document.querySelector(".banner.bad[role=alert]")?.innerText.includes("the numbers look wrong")`)
	for _, language := range []string{"en", "zh-CN"} {
		b.speak(language)
		b.visit("/")
		s.examine(b, language, "/")
	}
	s.picture(b, "switched.png")
	b.speak("en")
	b.visit("/jobs")
	b.until(`document.querySelector(".who a.badge.bad").innerText === "Mode: observe"`)
	b.do(chromedp.Click(chromedp.CSS(".who a.badge")))
	b.until(`location.hash === "#mode" && document.querySelector("#mode-reason")`)
	b.do(chromedp.SendKeys(chromedp.CSS("#mode-reason"), "compared by hand, all is well"), chromedp.Click(chromedp.CSS(`button[value="act"]`)))
	b.until(`document.querySelector("[role=status]")?.innerText === "Switched to act mode." && !document.querySelector(".banner.bad h2")?.innerText.includes("All repairs are stopped")`)
	if !s.audited("mode_switched", "alice") {
		b.t.Error("the audit trail has no switch by alice")
	}
}

// picture saves a screenshot of the whole page, if -shots is set.
func (s *staged) picture(b *tab, name string) {
	b.t.Helper()
	if *shots == "" {
		return
	}
	picture, err := chromedp.Run(b.ctx, chromedp.FullScreenshot(100))
	if err != nil {
		b.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(*shots, name), picture, 0o644); err != nil {
		b.t.Fatal(err)
	}
}

// Everything can be done in a browser without scripts.
func (s *staged) withoutScripts(b *tab) {
	b.speak("en")
	if _, err := chromedp.Call(b.ctx, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true}); err != nil {
		b.t.Fatal(err)
	}
	b.signIn(changeToken, "/jobs")
	s.openPause(b, "fencer")
	b.do(chromedp.SendKeys(chromedp.CSS("#why-fencer"), "without scripts"), chromedp.Click(chromedp.CSS(`form[action="/jobs/fencer"] button[value="pause"]`)))
	b.until(rowOf("fencer") + `.includes("paused")`)
	b.do(chromedp.Click(chromedp.CSS(`form[action="/jobs/fencer"] button[value="resume"]`)))
	b.until(rowOf("fencer") + `.includes("scheduled")`)
	b.visit("/reservations")
	b.do(chromedp.SendKeys(chromedp.CSS("#id"), s.ids[0]+kb.Enter))
	b.until(`document.querySelector("main").innerText.includes("What happens next")`)
	for _, path := range s.pages {
		b.visit(path)
		if text := evaluate[string](b, `document.querySelector("main").innerText`); len(text) < 20 {
			b.t.Errorf("%s shows %q", path, text)
		}
	}
}

// A task is read, approved and seen to be done.
func (s *staged) approveTask(b *tab) {
	b.speak("en")
	b.signIn(changeToken, "/tasks")
	b.do(chromedp.Click(chromedp.CSS(fmt.Sprintf(`main a[href="/tasks/%d"]`, s.task))))
	b.until(`document.querySelector("#proposals") && document.querySelector("main").innerText.includes("` + s.orphan + `")`)
	b.do(chromedp.SendKeys(chromedp.CSS("#reason"), "lost in a failover"), chromedp.Click(chromedp.CSS(`button[value="approve"]`)))
	b.until(`document.querySelector(".banner.good") && document.querySelector("main").innerText.includes("the task is resolved")`)
	for _, violation := range s.flaws(b) {
		b.t.Error(violation)
	}
	if !s.audited("repair_ended", "alice") {
		b.t.Error("the audit trail does not name alice")
	}
	b.visit(fmt.Sprintf("/tasks/%d", s.task))
	b.until(`document.querySelector("main").innerText.includes("resolved") && !document.querySelector("#proposals")`)
	if heard := b.heard(); len(heard) > 0 {
		b.t.Errorf("%q", heard)
	}
}

// flaws is a short examination, on a phone, of a page that has no address of its own.
func (s *staged) flaws(b *tab) []string {
	found := b.overflow(narrow)
	b.do(chromedp.Evaluate[chromedp.Void](s.axe))
	return append(found, b.violations()...)
}

// A phone shows the three answers without scrolling, and each sale's status without scrolling sideways.
func (s *staged) phone(b *tab) {
	b.signIn(readToken, "/")
	b.do(chromedp.EmulateViewport(narrow, 664))
	for _, language := range []string{"en", "zh-CN"} {
		b.speak(language)
		b.visit("/")
		if !evaluate[bool](b, `document.querySelector("#headline > :first-child").matches(".bad")
			&& document.querySelector("#headline").getBoundingClientRect().bottom <= innerHeight
			&& document.querySelector("tr.level-bad").getBoundingClientRect().right <= innerWidth`) {
			b.t.Errorf("in %s, the verdict is not in sight", language)
		}
	}
}

func (s *staged) timeZone(b *tab) {
	b.inZone("Asia/Shanghai")
	b.signIn(readToken, s.versionPath())
	ends := s.spec.EndsAt.UTC()
	want := []string{ends.Add(8 * time.Hour).Format(time.DateTime), ends.Format(time.DateTime) + " UTC", "Asia/Shanghai"}
	for _, first := range []string{"Promise.resolve()", "window.tick()"} {
		got := evaluate[[]string](b, first+`.then(() => document.querySelectorAll("time")[1]).then(t => [t.innerText, t.title, zone.innerText])`)
		if !slices.Equal(got, want) {
			b.t.Errorf("after %s: %q, want %q", first, got, want)
		}
	}
}

func (s *staged) searchAndFilter(b *tab) {
	b.signIn(readToken, "/")
	b.do(chromedp.SendKeys(chromedp.CSS(`input[name="q"]`), "10003"+kb.Enter))
	b.until(`document.querySelectorAll("table[aria-labelledby=sales] tbody tr").length === 6 && document.readyState === "complete"`)
	b.do(chromedp.KeyEvent("/"))
	b.until(`document.activeElement.id === "search"`)
	evaluate[string](b, `document.activeElement.value = "buyer-0"`)
	b.do(chromedp.KeyEvent(kb.Enter))
	b.until(`document.querySelector("main").innerText.includes("` + s.ids[0] + `") && !location.href.includes("buyer")`)
}

func (s *staged) addStock(b *tab) {
	b.speak("en")
	b.signIn(changeToken, s.versionPath())
	b.do(chromedp.SendKeys(chromedp.CSS("#units"), "500"+kb.Enter))
	b.until(`location.pathname.endsWith("/supply") && document.readyState === "complete"`)
	b.do(chromedp.SendKeys(chromedp.CSS("#reason"), "a second delivery"+kb.Enter))
	b.until(`document.querySelector(".banner.good")`)
	b.visit(s.versionPath())
	b.until(`document.querySelector("main").innerText.includes("Total: 700")`)
	s.examine(b, "en", "/supplied")
}
