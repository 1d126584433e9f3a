package notify

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/config"
)

const callTimeout = 10 * time.Second

// channel is one way to reach people.
type channel struct {
	name    string // its section under notify
	client  *http.Client
	gap     time.Duration // least time between two requests
	refresh time.Duration // if set, the receiver wants the whole situation, at each change and so often

	write   func(call) request
	refuses func(call, codes) bool // although the status is 2xx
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
	add(n.Alertmanager.URL, alertmanager(n.Alertmanager))
	if withWebhook {
		add(n.Webhook.URL, webhookChannel(n.Webhook))
	}
	return set
}

func (ch channel) send(ctx context.Context, c call) Answer {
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
			answers[i] = ch.send(ctx, testCall(c))
		})
	}
	sending.Wait()
	return answers
}
