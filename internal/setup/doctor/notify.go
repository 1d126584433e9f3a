package doctor

import "github.com/seckill/reconciler/internal/config"

// notifications warns of a daemon that acts but cannot ask for help. A shop may rely on Prometheus instead, so it is not broken.
func notifications(c config.Config) []Row {
	r := &rows{area: AreaDaemon}
	if c.Mode == config.ModeAct && !c.Notify.HasChannel() {
		r.add("notifications", Warning, "no notification channel is configured, so the daemon tells nobody when a sale needs an operator",
			"set a channel under notify, and run `reconciler notify test` (docs/operate/calls.md). If its URL is in credentials/, run doctor with sudo")
	}

	return append(r.list, UnheardOutages(c.Notify)...)
}

// UnheardOutages warns if the only channel is a webhook that gets nothing but tasks. An outage opens none.
func UnheardOutages(n config.Notify) []Row {
	others := n
	others.Webhook.URL = ""

	r := &rows{area: AreaDaemon}
	if n.Webhook.URL != "" && n.Webhook.Events != config.EventsAll && !others.HasChannel() {
		r.add("notifications", Warning, "the only channel is a webhook that receives only tasks, so nobody hears of an outage of Redis or PostgreSQL",
			"set notify.webhook.events to all, or add a chat or Alertmanager channel, and restart the daemon")
	}

	return r.list
}
