package config

import "net/url"

// minSecret is the shortest signing key of the webhook.
const minSecret = 16

func (k *checker) notify(n Notify) {
	k.interval("notify.every", n.Every)
	k.receiver("notify.dingtalk", n.DingTalk.URL, n.DingTalk.Secret)
	k.receiver("notify.feishu", n.Feishu.URL, n.Feishu.Secret)
	k.receiver("notify.wecom", n.WeCom.URL, "")
	k.receiver("notify.slack", n.Slack.URL, "")
	k.receiver("notify.alertmanager", n.Alertmanager.URL, "")
	w := n.Webhook
	k.positive("notify.webhook.timeout", w.Timeout)
	k.interval("notify.webhook.every", w.Every)
	if k.receiver("notify.webhook", w.URL, w.Secret) && len(w.Secret) < minSecret {
		k.failf("notify.webhook.secret", "is shorter than %d characters: the receiver checks the signature with it", minSecret)
	}
}

// receiver reports whether the section has a valid URL. No error quotes it, since it holds a token.
func (k *checker) receiver(section, address, secret string) bool {
	switch u, err := url.Parse(address); {
	case address == "" && secret == "":
	case address == "":
		k.failf(section+".url", "is not set, but %s.secret is", section)
	case err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "":
		k.failf(section+".url", "is not a URL of the form https://host/path")
	default:
		return true
	}
	return false
}
