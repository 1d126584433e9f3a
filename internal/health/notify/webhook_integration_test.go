//go:build integration

package notify_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/health/notify"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

const secret = "a secret of the test"

// receiver is a webhook endpoint that records the events it accepts.
type receiver struct {
	t      *testing.T
	server *httptest.Server
	answer func(e notify.Event) int // status; nil: 204
	asked  atomic.Int64

	mu    sync.Mutex
	taken []notify.Event
}

func newReceiver(t *testing.T, answer func(e notify.Event) int) *receiver {
	t.Helper()
	r := &receiver{t: t, answer: answer}
	r.server = httptest.NewServer(http.HandlerFunc(r.serve))
	t.Cleanup(r.server.Close)
	return r
}

func (r *receiver) serve(w http.ResponseWriter, request *http.Request) {
	r.asked.Add(1)
	body, err := io.ReadAll(request.Body)
	if err != nil {
		return // the sender gave up
	}
	var e notify.Event
	if err := json.Unmarshal(body, &e); err != nil {
		r.t.Errorf("%v in %s", err, body)
	}
	timestamp := request.Header.Get(notify.HeaderTimestamp)
	if got := request.Header.Get(notify.HeaderSignature); got != notify.Sign(secret, timestamp, body) || len(got) != len("v1=")+64 {
		r.t.Errorf("signature %q", got)
	}
	if request.Header.Get(notify.HeaderDelivery) != e.ID || request.Header.Get(notify.HeaderEvent) != e.Event || e.Schema != 1 {
		r.t.Errorf("headers %v, body %s", request.Header, body)
	}
	status := http.StatusNoContent
	if r.answer != nil {
		status = r.answer(e)
	}
	if status == http.StatusFound {
		w.Header().Set("Location", "/elsewhere")
	}
	if status < 300 {
		r.mu.Lock()
		r.taken = append(r.taken, e)
		r.mu.Unlock()
	}
	w.WriteHeader(status)
}

func (r *receiver) kinds() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var kinds []string
	for _, e := range r.taken {
		kinds = append(kinds, e.Event+" "+e.Task.Kind)
	}
	slices.Sort(kinds)
	return kinds
}

// office holds the tasks of a test.
type office struct {
	t         *testing.T
	store     *pgstore.Store
	log       bytes.Buffer // complete once the notifier has been stopped
	delivered atomic.Int64 // counted by the notifier, a moment after the receiver
}

func newOffice(t *testing.T) *office {
	t.Helper()
	store, err := pgstore.Open(t.Context(), saletest.Postgres(stacktest.Database(t, stacktest.Shared(t))))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(store.Close)
	return &office{t: t, store: store}
}

func (o *office) report(kinds ...string) {
	o.t.Helper()
	var reports []reservation.TaskReport
	for _, kind := range kinds {
		reports = append(reports, reservation.TaskReport{Kind: kind, Scope: "a:1:s:2:v:3:b:0", Cause: "test", Count: 2, Sample: []string{"r1", "r2"}})
	}
	if err := o.store.ReportTasks(o.t.Context(), reports); err != nil {
		o.t.Fatal(err)
	}
}

// run notifies until the test or stop ends it.
func (o *office) run(url string, tasks notify.Tasks, change ...func(*notify.WebhookOptions)) (stop func()) {
	options := notify.WebhookOptions{
		Settings: config.Webhook{URL: url, Secret: secret, Timeout: time.Minute, Every: 20 * time.Millisecond}, Tasks: tasks,
		Log:        slog.New(slog.NewTextHandler(&o.log, nil)),
		BackoffMin: 20 * time.Millisecond, BackoffMax: 100 * time.Millisecond,
		Delivered: func(result string) {
			if result == "delivered" {
				o.delivered.Add(1)
			}
		},
	}
	for _, f := range change {
		f(&options)
	}
	ctx, cancel := context.WithCancel(o.t.Context())
	var running sync.WaitGroup
	running.Go(func() { notify.NewWebhook(options).Run(ctx) })
	stop = func() { cancel(); running.Wait() }
	o.t.Cleanup(stop)
	return stop
}

func (r *receiver) takes(want ...string) func() error {
	return func() error {
		if got := r.kinds(); !slices.Equal(got, want) {
			return fmt.Errorf("taken %q, want %q", got, want)
		}
		return nil
	}
}

// watched counts the polls for new tasks.
type watched struct {
	notify.Tasks
	polls atomic.Int64
}

func (w *watched) UnresolvedIDs(ctx context.Context, limit int, first ...string) ([]int64, error) {
	w.polls.Add(1)
	return w.Tasks.UnresolvedIDs(ctx, limit, first...)
}

// While the daemon runs, each task is posted once, however it changes. A new task of the same kind is posted
// separately.
func TestEachTaskOnce(t *testing.T) {
	t.Parallel()
	o := newOffice(t)
	r := newReceiver(t, nil)
	o.report("dead_letter")
	tasks := &watched{Tasks: o.store.Tasks}
	stop := o.run(r.server.URL, tasks)
	stacktest.Eventually(t, r.takes("task_opened dead_letter"))
	o.report("dead_letter", reservation.TaskReleaseStorm)
	stacktest.Eventually(t, r.takes("halt_opened release_storm", "task_opened dead_letter"))
	seen := tasks.polls.Load()
	stacktest.Eventually(t, func() error {
		if tasks.polls.Load() < seen+3 {
			return errors.New("it looks no more")
		}
		return r.takes("halt_opened release_storm", "task_opened dead_letter")()
	})
	if e := r.taken[0]; e.Task.Scope != "a:1:s:2:v:3:b:0" || e.Task.Count != 2 || len(e.Task.Sample) != 2 || e.Task.FirstSeenAt.IsZero() {
		t.Errorf("%+v", e)
	}
	if err := o.store.Tasks.Resolve(t.Context(), r.taken[0].Task.ID, "alice", "test"); err != nil {
		t.Fatal(err)
	}
	o.report("dead_letter")
	stacktest.Eventually(t, r.takes("halt_opened release_storm", "task_opened dead_letter", "task_opened dead_letter"))

	// A restarted daemon cannot know what was delivered. It posts the tasks again under the same ids.
	stop()
	ids := map[string]bool{}
	for _, e := range r.taken {
		ids[e.ID] = true
	}
	o.run(r.server.URL, o.store.Tasks)
	stacktest.Eventually(t, func() error {
		if got := len(r.kinds()); got != 5 {
			return fmt.Errorf("%d deliveries, want two again", got)
		}
		return nil
	})
	for _, e := range r.taken[3:] {
		if !ids[e.ID] {
			t.Errorf("%s is new", e.ID)
		}
	}
}

// A receiver that fails or has moved causes one line in the log. Once it is back, it gets every task that is still
// unresolved.
func TestReceiverDown(t *testing.T) {
	t.Parallel()
	for name, broken := range map[string]int{"500": http.StatusInternalServerError, "404": http.StatusNotFound, "redirect": http.StatusFound} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := newOffice(t)
			var healed atomic.Bool
			r := newReceiver(t, func(_ notify.Event) int {
				if healed.Load() {
					return http.StatusNoContent
				}
				return broken
			})
			o.report("dead_letter", "orphan_member", "invariant_broken")
			stop := o.run(r.server.URL, o.store.Tasks)
			stacktest.Eventually(t, func() error {
				if n := r.asked.Load(); n < 4 {
					return fmt.Errorf("%d attempts", n)
				}
				return nil
			})
			if got := r.kinds(); len(got) != 0 {
				t.Fatalf("taken %q", got)
			}
			unresolved, err := o.store.Tasks.UnresolvedIDs(t.Context(), 10)
			if err != nil {
				t.Fatal(err)
			}
			if err := o.store.Tasks.Resolve(t.Context(), unresolved[0], "alice", "test"); err != nil {
				t.Fatal(err)
			}
			healed.Store(true)
			stacktest.Eventually(t, func() error {
				if got := o.delivered.Load(); got < 2 {
					return fmt.Errorf("%d of 2 delivered", got)
				}
				return nil
			})
			stop()
			log := o.log.String()
			if strings.Count(log, "level=WARN") != 1 || !strings.Contains(log, "takes tasks again") || strings.Contains(log, r.server.URL) || strings.Contains(log, secret) {
				t.Errorf("log:\n%s", log)
			}
		})
	}
}

// A task that the receiver refuses does not hold up the others.
func TestOneTaskIsRefused(t *testing.T) {
	t.Parallel()
	for _, status := range []int{http.StatusBadRequest, http.StatusInternalServerError} {
		t.Run(strconv.Itoa(status), func(t *testing.T) {
			t.Parallel()
			o := newOffice(t)
			r := newReceiver(t, func(e notify.Event) int {
				if e.Task.Kind == "dead_letter" {
					return status
				}
				return http.StatusOK
			})
			o.report("dead_letter", "orphan_member", "invariant_broken")
			o.run(r.server.URL, o.store.Tasks)
			stacktest.Eventually(t, r.takes("task_opened invariant_broken", "task_opened orphan_member"))
		})
	}
}

// If nobody listens, the notifier keeps retrying. It logs one warning, which does not show the URL's token.
func TestNobodyThere(t *testing.T) {
	t.Parallel()
	o := newOffice(t)
	var failed atomic.Int64
	stop := o.run("http://"+stacktest.DeadAddr(t)+"/hook?token=t0ken", o.store.Tasks, func(o *notify.WebhookOptions) {
		o.Delivered = func(result string) {
			if result == "failed" {
				failed.Add(1)
			}
		}
	})
	o.report("dead_letter")
	stacktest.Eventually(t, func() error {
		if n := failed.Load(); n < 3 {
			return fmt.Errorf("%d attempts", n)
		}
		return nil
	})
	stop()
	if log := o.log.String(); strings.Count(log, "level=WARN") != 1 || strings.Contains(log, "t0ken") || strings.Contains(log, "http://") {
		t.Errorf("log:\n%s", log)
	}
}

func TestEventsCarryAdvice(t *testing.T) {
	t.Parallel()
	o := newOffice(t)
	o.report("invariant_broken")
	for lang, title := range map[texts.Language]string{"": "The stock numbers do not add up", texts.Chinese: "库存账目不平"} {
		r := newReceiver(t, nil)
		stop := o.run(r.server.URL, o.store.Tasks, func(o *notify.WebhookOptions) { o.Language = lang })
		stacktest.Eventually(t, r.takes("task_opened invariant_broken"))
		stop()
		if a := r.taken[0].Advice; a.Title != title || !strings.Contains(a.Steps[0], "sale pause --activity 1 --sku 2 --version 3 --bucket 0") {
			t.Errorf("in %q: %+v", lang, a)
		}
	}
}

func TestHaltsArePostedFirst(t *testing.T) {
	t.Parallel()
	o := newOffice(t)
	r := newReceiver(t, nil)
	o.report("dead_letter")
	o.report(reservation.TaskReleaseStorm)
	stop := o.run(r.server.URL, o.store.Tasks)
	stacktest.Eventually(t, r.takes("halt_opened release_storm", "task_opened dead_letter"))
	stop()
	if first := r.taken[0].Event; first != notify.EventHalt {
		t.Errorf("%s came first", first)
	}
}

// The end of a task reaches only a receiver that has asked for all events.
func TestEndsArePostedOnRequest(t *testing.T) {
	t.Parallel()
	o := newOffice(t)
	plain, all := newReceiver(t, nil), newReceiver(t, nil)
	o.report("dead_letter", reservation.TaskReleaseStorm)
	o.run(plain.server.URL, o.store.Tasks)
	o.run(all.server.URL, o.store.Tasks, func(o *notify.WebhookOptions) { o.Settings.Events = config.EventsAll })
	stacktest.Eventually(t, plain.takes("halt_opened release_storm", "task_opened dead_letter"))
	stacktest.Eventually(t, all.takes("halt_opened release_storm", "task_opened dead_letter"))
	for id := range int64(2) {
		if err := o.store.Tasks.Resolve(t.Context(), id+1, "alice", "test"); err != nil {
			t.Fatal(err)
		}
	}
	o.report("orphan_member")
	stacktest.Eventually(t, all.takes("halt_closed release_storm", "halt_opened release_storm", "task_closed dead_letter", "task_opened dead_letter", "task_opened orphan_member"))
	stacktest.Eventually(t, plain.takes("halt_opened release_storm", "task_opened dead_letter", "task_opened orphan_member"))
}

// Receivers may rely on 2xx ending the attempts. But if the receiver is a chat service, nobody has read the post.
func TestAChatServiceBehindTheWebhookIsWarnedOf(t *testing.T) {
	t.Parallel()
	for answer, warnings := range map[string]int{
		`{"errcode":40035,"errmsg":"missing msgtype"}`: 1, `{"code":19002,"data":{},"msg":"params error"}`: 1,
		`{"errcode":0}`: 0, `{"code":200,"msg":"ok"}`: 0, `{"code":1}`: 0, "ok": 0,
	} {
		o := newOffice(t)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, answer) }))
		t.Cleanup(server.Close)
		o.report("dead_letter", "orphan_member")
		stop := o.run(server.URL, o.store.Tasks)
		stacktest.Eventually(t, func() error {
			if got := o.delivered.Load(); got != 2 {
				return fmt.Errorf("%d of 2 delivered", got)
			}
			return nil
		})
		stop()
		if log := o.log.String(); strings.Count(log, "level=WARN") != warnings {
			t.Errorf("after %s, the log is:\n%s", answer, log)
		}
	}
}
