package notify

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/inspect"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
)

// Schema is the schema number of [Event] as JSON.
const Schema = 1

// The events. A receiver gets only the first two, unless notify.webhook.events is all.
const (
	EventTask       = "task_opened"
	EventHalt       = "halt_opened" // the task holds back releases or returns
	EventTaskClosed = "task_closed"
	EventHaltClosed = "halt_closed"
	EventHeadline   = "headline_changed"
	EventTest       = "test" // of `reconciler notify test`
)

// The headers of a request.
const (
	HeaderEvent     = "Seckill-Event"
	HeaderDelivery  = "Seckill-Delivery"  // the same for every attempt, to tell repeats apart
	HeaderTimestamp = "Seckill-Timestamp" // seconds since 1970, of the attempt
	HeaderSignature = "Seckill-Signature"
)

// Envelope begins the body of every request. No body holds a user id.
type Envelope struct {
	Schema int       `json:"schema"`
	Event  string    `json:"event"`
	ID     string    `json:"id"` // Seckill-Delivery
	SentAt time.Time `json:"sent_at"`
}

// Event is the body of a request that announces a task.
type Event struct {
	Envelope

	Task   Task         `json:"task"`
	Advice texts.Advice `json:"advice"`
}

// endEvent is the body of a request that announces the end of a task.
type endEvent struct {
	Envelope

	Task Task `json:"task"`
}

// HeadlineEvent is the body of a call, or of a test.
type HeadlineEvent struct {
	Envelope

	Headline Headline `json:"headline"`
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

// Headline is a call, as the webhook gets it.
type Headline struct {
	Level string   `json:"level"` // good once nothing calls for a person
	Lines []string `json:"lines"`
	URL   string   `json:"url"` // of the console; empty without admin.public_url
}

const maxSample = 5

func taskOf(t pgstore.Task) Task {
	return Task{
		ID: t.ID, Kind: t.Kind, Scope: t.Scope, Cause: t.Cause, Count: t.Count,
		Sample: append([]string{}, t.Sample[:min(len(t.Sample), maxSample)]...), FirstSeenAt: t.FirstSeenAt, LastSeenAt: t.LastSeenAt,
	}
}

func (t Task) halts() bool { return slices.Contains(inspect.HaltKinds, t.Kind) }

func opened(t pgstore.Task, lang texts.Language) Event {
	e := Event{Envelope{Event: EventTask, ID: fmt.Sprintf("task-%d", t.ID)}, taskOf(t), texts.Kind(t.Kind, t.About()).In(lang)}
	if e.Task.halts() {
		e.Event = EventHalt
	}
	return e
}

func closed(t Task) Event {
	e := Event{Envelope: Envelope{Event: EventTaskClosed, ID: fmt.Sprintf("task-%d-closed", t.ID)}, Task: t}
	if t.halts() {
		e.Event = EventHaltClosed
	}
	return e
}

func (e Event) body(stamped Envelope) any {
	if e.Event == EventTaskClosed || e.Event == EventHaltClosed {
		return endEvent{stamped, e.Task}
	}
	return Event{stamped, e.Task, e.Advice}
}

// signed is the request that carries the event now. body adds the content to the finished envelope.
func (e Envelope) signed(to config.Webhook, body func(Envelope) any) request {
	e.Schema, e.SentAt = Schema, time.Now().UTC()
	r := request{url: to.URLFile.Current(to.URL), secret: to.SecretFile.Current(to.Secret), header: http.Header{}, body: encode(body(e))}
	timestamp := strconv.FormatInt(e.SentAt.Unix(), 10)
	r.header.Set(HeaderEvent, e.Event)
	r.header.Set(HeaderDelivery, e.ID)
	r.header.Set(HeaderTimestamp, timestamp)
	r.header.Set(HeaderSignature, Sign(r.secret, timestamp, r.body))
	return r
}

// Sign is the value of [HeaderSignature].
func Sign(secret, timestamp string, body []byte) string {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(timestamp + "."))
	mac.Write(body)
	return "v1=" + hex.EncodeToString(mac.Sum(nil))
}

// webhookChannel posts calls to the webhook. Only a test minds a chat service's refusal: for the daemon, 2xx is delivered.
func webhookChannel(to config.Webhook) channel {
	return channel{
		name: "webhook", client: newClient(to.Timeout, nil),
		write: func(c call) request {
			e := Envelope{Event: EventHeadline, ID: fmt.Sprintf("headline-%d", c.changedAt.UnixMilli())}
			if c.test {
				e.Event, e.ID = EventTest, fmt.Sprintf("test-%d", c.changedAt.UnixMilli())
			}
			return e.signed(to, func(stamped Envelope) any { return HeadlineEvent{stamped, Headline{c.level, c.lines(), c.link()}} })
		},
		refuses: func(c call, answer codes) bool { return c.test && answer.ofChatService() },
	}
}
