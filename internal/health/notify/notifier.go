package notify

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/health/status"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/schedule"
)

const (
	warnInterval    = 10 * time.Minute // for a receiver that keeps failing
	maxPollInterval = 15 * time.Second // between two polls
	dormantInterval = time.Minute      // between two polls: see [Notifier.dormant]
	minBackoff      = 2 * time.Second
	maxBackoff      = time.Minute
	// recordTimeout bounds how long storing incidents delays the next poll.
	recordTimeout = 3 * time.Second
	// maxRetryAfter bounds the wait that a receiver may ask for.
	maxRetryAfter = 10 * time.Minute
)

// NotifierOptions configure a [Notifier].
type NotifierOptions struct {
	Config config.Config
	// Read reads the status summary.
	Read func(context.Context) status.Summary
	// MayNotify reports whether this instance sends the notifications. After it stops, it still resolves those it sent.
	MayNotify func() bool
	Log       *slog.Logger
	// Answered counts the attempts: [Delivered], [Refused] or [Failed].
	Answered func(channel, result string)
	// Record stores an incident for the timeline.
	Record func(context.Context, pgstore.Incident) error
	// EndedWaits reads the buyers' waits that have ended since a time. Without it, incidents keep the figures of the polls.
	EndedWaits func(ctx context.Context, since time.Time) ([]status.EndedWait, error)
	// SalesAreOver reports whether every registered sale is known to have ended. Only a notifier without channels asks.
	SalesAreOver func(context.Context) bool
}

// Notifier polls the status summary, notifies the channels, and records the incidents.
//
// It keeps no queue. Each channel gets the difference between the last state delivered to it and the current one, so
// a channel that is slow or down gets one up-to-date message and delays no other.
type Notifier struct {
	o        NotifierOptions
	channels []channel
	read     func(context.Context) reading
	current  atomic.Pointer[state]
	history  history
	calmAt   time.Time // of the last poll, if it found no trouble and nothing at stake
}

// NewNotifier connects to nothing. Without a channel, the notifier only records.
func NewNotifier(o NotifierOptions) *Notifier {
	channels := channelsOf(o.Config.Notify, o.Config.Notify.Webhook.Events == config.EventsAll)
	return &Notifier{o: o, channels: channels, history: history{routeOf: o.Config.RocketMQ.RouteOf}, read: func(ctx context.Context) reading {
		h := o.Read(ctx)
		return reading{h, h.Troubles()}
	}}
}

// Run sends notifications until ctx ends.
func (c *Notifier) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	polled := make([]chan struct{}, len(c.channels))
	for i, ch := range c.channels {
		polled[i] = make(chan struct{}, 1)
		running.Go(func() { c.serve(ctx, ch, polled[i]) })
	}
	finalCounts := make(chan finalCount, waitingFinalCounts)
	if c.o.EndedWaits != nil {
		running.Go(func() { c.countFinally(ctx, finalCounts) })
	}
	w := watcher{every: c.o.Config.Notify.Every, incidents: map[string]*incident{}}
	warned := &rate.Sometimes{Interval: warnInterval}
	repeat(ctx, c.o.Config.Notify.Every, func() {
		if c.dormant(ctx) {
			return
		}

		began, mayNotify := time.Now(), c.o.MayNotify()
		postgresDown := false
		owesAllClear := len(w.current.firing) > 0 || w.current.worsening
		if !mayNotify && !owesAllClear {
			clear(w.incidents)
			c.history.forget()
		} else if r := c.read(ctx); ctx.Err() == nil { // a shutdown is not an outage
			c.current.Store(new(w.poll(r, mayNotify)))
			c.history.observe(began, r, w.current)
			postgresDown = r.StatusSummary.PostgresDown

			c.calmAt = time.Time{}
			if w.idle() && !r.StatusSummary.AtStake {
				c.calmAt = began
			}
		}
		for _, wake := range polled {
			select {
			case wake <- struct{}{}:
			default:
			}
		}
		if !postgresDown {
			c.record(ctx, warned)
			c.history.handOver(finalCounts)
		}
		if w.idle() { // with thousands of sales a poll is slow, and should take a tenth of the time
			schedule.Sleep(ctx, min(9*time.Since(began), maxPollInterval)-c.o.Config.Notify.Every)
		}
	})
}

// dormant reports whether a poll may be skipped, because nobody would be notified and no buyer can be affected.
// Each poll reads the buckets of ended sales too.
func (c *Notifier) dormant(ctx context.Context) bool {
	return len(c.channels) == 0 && time.Since(c.calmAt) < dormantInterval && c.o.SalesAreOver(ctx)
}

func (c *Notifier) record(ctx context.Context, warned *rate.Sometimes) {
	bound, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()

	if err := c.history.save(bound, c.o.Record); err != nil && ctx.Err() == nil {
		warned.Do(func() {
			c.o.Log.Warn("an incident could not be stored, so the timeline lacks it; it is tried again. Check PostgreSQL, and the login's permissions on seckill.incident", "error", err)
		})
	}
}

// serve keeps one channel up to date.
func (c *Notifier) serve(ctx context.Context, ch channel, polled <-chan struct{}) {
	defer ch.client.CloseIdleConnections()
	next := notification{sender: senderOf(c.o.Config), delivered: state{level: status.Good}}
	var (
		down   backoff
		sentAt time.Time
		warned = &rate.Sometimes{Interval: warnInterval}
	)
	for ctx.Err() == nil { // a shutdown interrupts the sleep, and select might then choose a waiting poll
		select {
		case <-ctx.Done():
			return
		case <-polled:
		}
		current := c.current.Load()
		if current == nil {
			continue
		}

		next.state = *current
		if ch.refresh == 0 && (next.awaitsAllClear() || next.awaitsBadNews()) {
			continue
		}
		if !ch.wants(next, sentAt) {
			next.delivered = *current
			continue
		}
		if ch.refresh > 0 {
			next.resolvedAlerts = next.recentlyResolved(time.Now())
		}
		answer := ch.send(ctx, next)
		if ctx.Err() != nil {
			return
		}
		c.o.Answered(ch.name, answer.Result)
		if answer.Result == Delivered {
			if next.worthSending() {
				c.o.Log.Info("called", "channel", ch.name, "headline", next.level)
			}
			next.delivered, sentAt, down, warned = *current, time.Now(), backoff{}, &rate.Sometimes{Interval: warnInterval}
		} else {
			warned.Do(func() {
				c.o.Log.Warn("a call did not get through, so nobody there knows of the trouble; it is tried again. Check the channel with `reconciler notify test`",
					"channel", ch.name, "result", answer.Result, "answer", answer.String())
			})
			down.extend(minBackoff, maxBackoff)
		}
		retryAfter := min(answer.retryAfter, maxRetryAfter)
		schedule.Sleep(ctx, max(ch.minInterval, time.Until(down.until), retryAfter))
	}
}

func (ch channel) wants(c notification, sentAt time.Time) bool {
	if ch.refresh == 0 {
		return c.worthSending()
	}
	return c.worse() || len(c.resolved()) > 0 || len(c.firing)+len(c.resolvedAlerts) > 0 && time.Since(sentAt) >= ch.refresh
}

// repeat runs do at once, and then after each pause, until ctx ends.
func repeat(ctx context.Context, every time.Duration, do func()) {
	for ; ctx.Err() == nil; schedule.Sleep(ctx, every) {
		do()
	}
}

const notificationTimeout = 10 * time.Second

// channel is one destination for notifications.
type channel struct {
	name        string // its section under notify
	client      *http.Client
	minInterval time.Duration // between two requests
	refresh     time.Duration // if set, the receiver gets the whole state on each change and at this interval

	write   func(notification) request
	refuses func(notification, codes) bool // detects a refusal in a 2xx response
}

// channelsOf returns the configured channels.
func channelsOf(n config.Notify, withWebhook bool) (set []channel) {
	add := func(url string, ch channel) {
		if url != "" {
			set = append(set, ch)
		}
	}
	add(n.DingTalk.URL, dingTalk(n.DingTalk))
	add(n.Feishu.URL, feishu(n.Feishu))
	add(n.WeCom.URL, weCom(n.WeCom))
	add(n.Slack.URL, slack(n.Slack))
	for i, member := range n.Alertmanager.Members() { // they do not pass alerts on to each other
		add(member, alertmanager(n.Alertmanager, i))
	}
	if withWebhook {
		add(n.Webhook.URL, webhookChannel(n.Webhook))
	}
	return set
}

func (ch channel) send(ctx context.Context, c notification) Answer {
	answer := ch.write(c).post(ctx, ch.client)
	if answer.Channel = ch.name; answer.Result == Delivered && ch.refuses(c, answer.codes) {
		answer.Result = Refused
	}
	return answer
}

// Test sends one message to each configured channel, and returns their answers.
func Test(ctx context.Context, c config.Config) []Answer {
	channels := channelsOf(c.Notify, true)
	answers := make([]Answer, len(channels))
	var sending sync.WaitGroup
	for i, ch := range channels {
		sending.Go(func() {
			defer ch.client.CloseIdleConnections()
			answers[i] = ch.send(ctx, testNotification(c))
		})
	}
	sending.Wait()
	return answers
}
