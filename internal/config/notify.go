package config

import "cmp"

// HasChannel reports whether notifications go anywhere.
func (n Notify) HasChannel() bool {
	return cmp.Or(n.DingTalk.URL, n.Feishu.URL, n.WeCom.URL, n.Slack.URL, n.Alertmanager.URL, n.Webhook.URL) != ""
}
