// Package notify posts each new task to a webhook.
//
// It polls the tasks in PostgreSQL, so no worker waits for the receiver and an outage loses nothing. Delivery is at
// least once: after a restart, all unresolved tasks are sent again under the same ids. A task that is resolved
// before its delivery is not sent.
//
// # Signature
//
// Every request carries the headers
//
//	Seckill-Event      task_opened or halt_opened
//	Seckill-Delivery   task-<id>: the same for every attempt, to tell repeats apart
//	Seckill-Timestamp  seconds since 1970, of the attempt
//	Seckill-Signature  v1=<hex of HMAC-SHA256(secret, timestamp + "." + body)>
package notify

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
)

// Schema is the schema number of [Event] as JSON.
const Schema = 1

// The events.
const (
	EventTask = "task_opened"
	EventHalt = "halt_opened" // the task holds back releases or returns
)

// The headers of a request.
const (
	HeaderEvent     = "Seckill-Event"
	HeaderDelivery  = "Seckill-Delivery"
	HeaderTimestamp = "Seckill-Timestamp"
	HeaderSignature = "Seckill-Signature"
)

// Event is the body of a request. It holds no user id.
type Event struct {
	Schema int          `json:"schema"`
	Event  string       `json:"event"`
	ID     string       `json:"id"` // Seckill-Delivery
	SentAt time.Time    `json:"sent_at"`
	Task   Task         `json:"task"`
	Advice texts.Advice `json:"advice"`
}

// Task is the task that an event announces.
type Task struct {
	ID          int64     `json:"id"`
	Kind        string    `json:"kind"`
	Scope       string    `json:"scope"` // empty: the whole installation
	Cause       string    `json:"cause"`
	Count       int64     `json:"count"`
	Sample      []string  `json:"sample"` // a few reservations or requests
	FirstSeenAt time.Time `json:"first_seen_at"`
	LastSeenAt  time.Time `json:"last_seen_at"`
}

// Tasks reads tasks. *[pgstore.Store] implements it.
type Tasks interface {
	UnresolvedIDs(ctx context.Context, limit int) ([]int64, error)
	TasksOf(ctx context.Context, ids []int64) ([]pgstore.Task, error)
}

// Options configure a [Notifier].
type Options struct {
	Language texts.Language
	URL      string
	Secret   string
	// URLFile and SecretFile, if set, are read again for each post.
	URLFile, SecretFile config.SecretFile

	Timeout time.Duration // of one request
	Every   time.Duration // between two looks
	Tasks   Tasks
	// Halts are the kinds of task that hold back releases or returns.
	Halts []string
	Log   *slog.Logger
	// Delivered counts the attempts: "delivered", "refused" or "failed".
	Delivered func(result string)
	// BackoffMin and BackoffMax bound the pause after a failure, which doubles
	// each time; 0 means 1 s and 5 min.
	BackoffMin, BackoffMax time.Duration
}

// Limits of one poll.
const (
	maxKnown  = 10_000 // unresolved tasks that are looked at
	maxQueued = 100    // tasks that are posted before the next look
	maxSample = 5
)

// Notifier posts tasks. Only one [Notifier.Run] may be active at a time.
type Notifier struct {
	o         Options
	client    *http.Client
	delivered map[int64]bool // of those that are unresolved
	paused    map[int64]*pause
	away      pause // of the receiver as a whole
}

// pause is a wait after failures.
type pause struct {
	failures int
	until    time.Time
}

// New makes a notifier. It connects to nothing.
func New(o Options) *Notifier {
	if o.BackoffMin <= 0 {
		o.BackoffMin = time.Second
	}
	if o.BackoffMax <= 0 {
		o.BackoffMax = 5 * time.Minute
	}
	if o.Delivered == nil {
		o.Delivered = func(string) {}
	}
	transport := &http.Transport{
		DialContext:         (&net.Dialer{Timeout: o.Timeout}).DialContext,
		TLSHandshakeTimeout: o.Timeout, ForceAttemptHTTP2: true, MaxIdleConns: 1, IdleConnTimeout: time.Minute,
	}
	return &Notifier{
		o: o, delivered: map[int64]bool{}, paused: map[int64]*pause{},
		client: &http.Client{Transport: transport, Timeout: o.Timeout, CheckRedirect: func(*http.Request, []*http.Request) error {
			return http.ErrUseLastResponse // what is signed for one endpoint is not carried to another
		}},
	}
}

// Run looks for tasks and posts them until ctx ends.
func (n *Notifier) Run(ctx context.Context) {
	defer n.client.CloseIdleConnections()
	ticker := time.NewTicker(n.o.Every)
	defer ticker.Stop()
	for {
		n.poll(ctx)
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// poll posts the tasks that are not delivered yet.
func (n *Notifier) poll(ctx context.Context) {
	if time.Now().Before(n.away.until) {
		return
	}
	ids, err := n.o.Tasks.UnresolvedIDs(ctx, maxKnown)
	if err != nil {
		n.o.Log.Debug("cannot list tasks for the webhook", "error", err)
		return
	}
	n.forget(ids)
	queue := slices.DeleteFunc(ids, func(id int64) bool {
		return n.delivered[id] || (n.paused[id] != nil && time.Now().Before(n.paused[id].until))
	})
	tasks, err := n.o.Tasks.TasksOf(ctx, queue[:min(len(queue), maxQueued)])
	if err != nil {
		n.o.Log.Debug("cannot read tasks for the webhook", "error", err)
		return
	}
	for _, t := range tasks {
		if ctx.Err() != nil || !n.deliver(ctx, t) {
			return
		}
	}
}

// forget drops the state of resolved tasks.
func (n *Notifier) forget(unresolved []int64) {
	still := make(map[int64]bool, len(unresolved))
	for _, id := range unresolved {
		still[id] = true
	}
	maps.DeleteFunc(n.delivered, func(id int64, _ bool) bool { return !still[id] })
	maps.DeleteFunc(n.paused, func(id int64, _ *pause) bool { return !still[id] })
}

// RefusedError means that the receiver works but rejects this request.
type RefusedError struct{ Status int }

func (e *RefusedError) Error() string { return fmt.Sprintf("the receiver answered %d", e.Status) }

// deliver posts one task and reports whether to go on with the next. A failed task backs off by itself, so it
// cannot block the others.
func (n *Notifier) deliver(ctx context.Context, t pgstore.Task) bool {
	err := n.post(ctx, t)
	if err == nil {
		n.o.Delivered("delivered")
		n.delivered[t.ID] = true
		delete(n.paused, t.ID)
		if n.away.failures > 0 {
			n.o.Log.Info("the webhook takes tasks again", "failures", n.away.failures)
			n.away = pause{}
		}
		return true
	}
	if ctx.Err() != nil {
		return false
	}
	p := n.paused[t.ID]
	if p == nil {
		p = &pause{}
		n.paused[t.ID] = p
	}
	refused, isRefused := errors.AsType[*RefusedError](err)
	if isRefused {
		n.o.Delivered("refused")
		if p.failures == 0 {
			n.o.Log.Warn("the webhook rejected a task; retrying later", "task", t.ID, "kind", t.Kind, "error", refused)
		}
	} else {
		n.o.Delivered("failed")
		if n.away.failures == 0 { // one line, however long it is away
			n.o.Log.Warn("the webhook is failing; tasks are delivered once it recovers", "error", err)
		}
		n.wait(&n.away)
	}
	n.wait(p)
	return isRefused
}

// wait doubles the pause, with jitter.
func (n *Notifier) wait(p *pause) {
	const mostDoublings = 20
	d := min(n.o.BackoffMin<<min(p.failures, mostDoublings), n.o.BackoffMax)
	p.failures++
	p.until = time.Now().Add(d/2 + rand.N(d/2+1)) //nolint:gosec // jitter
}

// refusals are the statuses that concern one request. Any other, such as 404, concerns the receiver.
var refusals = []int{http.StatusBadRequest, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity}

func (n *Notifier) post(ctx context.Context, t pgstore.Task) error {
	now := time.Now()
	event := n.event(t, now)
	body, err := json.Marshal(event)
	if err != nil {
		return fmt.Errorf("encode task %d: %w", t.ID, err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, n.o.URLFile.Current(n.o.URL), bytes.NewReader(body))
	if err != nil {
		return errors.New("notify.webhook.url is not a valid URL") // the cause would show it
	}
	timestamp := strconv.FormatInt(now.Unix(), 10)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("User-Agent", "seckill-reconciler")
	request.Header.Set(HeaderEvent, event.Event)
	request.Header.Set(HeaderDelivery, event.ID)
	request.Header.Set(HeaderTimestamp, timestamp)
	request.Header.Set(HeaderSignature, Sign(n.o.SecretFile.Current(n.o.Secret), timestamp, body))
	response, err := n.client.Do(request)
	if ue, ok := errors.AsType[*url.Error](err); ok {
		return fmt.Errorf("post task %d: %w", t.ID, ue.Err) // without the URL, which may hold a token
	}
	if err != nil {
		return fmt.Errorf("post task %d: %w", t.ID, err)
	}
	defer func() { _ = response.Body.Close() }()
	const drained = 4 << 10 // so that the connection can be used again
	_, _ = io.CopyN(io.Discard, response.Body, drained)
	switch status := response.StatusCode; {
	case status >= 200 && status < 300:
		return nil
	case slices.Contains(refusals, status):
		return &RefusedError{status}
	case status >= 300 && status < 400:
		return fmt.Errorf("post task %d: the receiver redirects (%d), and redirects are not followed: set notify.webhook.url to the new address", t.ID, status)
	default:
		return fmt.Errorf("post task %d: the receiver answered %d", t.ID, status)
	}
}

func (n *Notifier) event(t pgstore.Task, now time.Time) Event {
	e := Event{
		Schema: Schema, Event: EventTask, ID: fmt.Sprintf("task-%d", t.ID), SentAt: now.UTC(), Advice: texts.Kind(t.Kind, t.About()).In(n.o.Language),
		Task: Task{
			ID: t.ID, Kind: t.Kind, Scope: t.Scope, Cause: t.Cause, Count: t.Count,
			Sample: append([]string{}, t.Sample[:min(len(t.Sample), maxSample)]...), FirstSeenAt: t.FirstSeenAt, LastSeenAt: t.LastSeenAt,
		},
	}
	if slices.Contains(n.o.Halts, t.Kind) {
		e.Event = EventHalt
	}
	return e
}

// Sign is the value of [HeaderSignature].
func Sign(secret, timestamp string, body []byte) string {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(timestamp + "."))
	mac.Write(body)
	return "v1=" + hex.EncodeToString(mac.Sum(nil))
}
