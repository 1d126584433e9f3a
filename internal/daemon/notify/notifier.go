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
	"github.com/seckill/reconciler/internal/inspect"
)

const (
	warnInterval  = 10 * time.Minute // for a receiver that keeps failing
	longestRest   = 15 * time.Second // between two polls
	shortestRetry = 2 * time.Second
	longestRetry  = time.Minute
	// longestRetryAfter bounds the wait that a receiver may ask for.
	longestRetryAfter = 10 * time.Minute
)

// NotifierOptions configure a [Notifier].
type NotifierOptions struct {
	Config config.Config
	// Read reads the status summary.
	Read func(context.Context) inspect.StatusSummary
	// OnDuty reports whether this instance is the one to call. One that no longer is still tells the end of what it has told.
	OnDuty func() bool
	Log    *slog.Logger
	// Answered counts the attempts: [Delivered], [Refused] or [Failed].
	Answered func(channel, result string)
}

// Notifier watches the status summary, and calls the channels.
//
// It keeps no queue. Each channel is told the difference between the last situation that it took and the present one, so
// a channel that is slow or away gets one message that is true, and holds up no other.
type Notifier struct {
	o        NotifierOptions
	channels []channel
	read     func(context.Context) reading
	now      atomic.Pointer[situation]
}

// NewNotifier returns nil if no channel is set. It connects to nothing.
func NewNotifier(o NotifierOptions) *Notifier {
	channels := channelsOf(o.Config.Notify, o.Config.Notify.Webhook.Events == config.EventsAll)
	if len(channels) == 0 {
		return nil
	}
	return &Notifier{o: o, channels: channels, read: func(ctx context.Context) reading {
		h := o.Read(ctx)
		return reading{h, h.Troubles()}
	}}
}

// Run calls until ctx ends.
func (c *Notifier) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	polled := make([]chan struct{}, len(c.channels))
	for i, ch := range c.channels {
		polled[i] = make(chan struct{}, 1)
		running.Go(func() { c.serve(ctx, ch, polled[i]) })
	}
	w := watch{every: c.o.Config.Notify.Every, records: map[string]*record{}}
	repeat(ctx, c.o.Config.Notify.Every, func() {
		began, onDuty := time.Now(), c.o.OnDuty()
		if !onDuty && len(w.now.troubles) == 0 {
			clear(w.records)
		} else if r := c.read(ctx); ctx.Err() == nil { // a stop is no outage
			c.now.Store(new(w.poll(r, onDuty)))
		}
		for _, wake := range polled {
			select {
			case wake <- struct{}{}:
			default:
			}
		}
		if w.calm() { // with thousands of sales a poll is slow, and should take a tenth of the time
			sleep(ctx, min(9*time.Since(began), longestRest)-c.o.Config.Notify.Every)
		}
	})
}

// serve keeps one channel told.
func (c *Notifier) serve(ctx context.Context, ch channel, polled <-chan struct{}) {
	defer ch.client.CloseIdleConnections()
	next := notification{sender: senderOf(c.o.Config), before: situation{level: inspect.Good}}
	var (
		down   pause
		sentAt time.Time
		warned = &rate.Sometimes{Interval: warnInterval}
	)
	for ctx.Err() == nil { // a stop cuts the gap short, and select might then take a poll that is waiting
		select {
		case <-ctx.Done():
			return
		case <-polled:
		}
		now := c.now.Load()
		if now == nil {
			continue
		}
		if next.situation = *now; ch.refresh == 0 && next.awaitsAllClear() {
			continue
		}
		if !ch.wants(next, sentAt) {
			next.before = *now
			continue
		}
		if ch.refresh > 0 {
			next.over = next.overLately(time.Now())
		}
		answer := ch.send(ctx, next)
		if ctx.Err() != nil {
			return
		}
		c.o.Answered(ch.name, answer.Result)
		if answer.Result == Delivered {
			if next.news() {
				c.o.Log.Info("called", "channel", ch.name, "headline", next.level)
			}
			next.before, sentAt, down, warned = *now, time.Now(), pause{}, &rate.Sometimes{Interval: warnInterval}
		} else {
			warned.Do(func() {
				c.o.Log.Warn("a call did not get through, so nobody there knows of the trouble; it is tried again. Check the channel with `reconciler notify test`",
					"channel", ch.name, "result", answer.Result, "answer", answer.String())
			})
			down.extend(shortestRetry, longestRetry)
		}
		sleep(ctx, max(ch.gap, time.Until(down.until), min(answer.retryAfter, longestRetryAfter)))
	}
}

func (ch channel) wants(c notification, sentAt time.Time) bool {
	if ch.refresh == 0 {
		return c.news()
	}
	return c.worse() || len(c.ended()) > 0 || len(c.troubles)+len(c.over) > 0 && time.Since(sentAt) >= ch.refresh
}

// repeat runs do at once, and then after each pause, until ctx ends.
func repeat(ctx context.Context, every time.Duration, do func()) {
	for ; ctx.Err() == nil; sleep(ctx, every) {
		do()
	}
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

const notificationTimeout = 10 * time.Second

// channel is one way to reach operators.
type channel struct {
	name    string // its section under notify
	client  *http.Client
	gap     time.Duration // least time between two requests
	refresh time.Duration // if set, the receiver wants the whole situation, at each change and so often

	write   func(notification) request
	refuses func(notification, codes) bool // although the status is 2xx
}

// channelsOf returns the channels that are set.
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

// Test sends one message to each channel that is set, and returns their answers.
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
