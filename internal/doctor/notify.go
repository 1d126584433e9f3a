package doctor

import "github.com/seckill/reconciler/internal/config"

// notifications warns of a daemon that acts but cannot ask for help. A shop may rely on Prometheus instead, so it is not broken.
func notifications(c config.Config) []Row {
	r := &rows{area: AreaDaemon}
	if c.Mode == config.ModeAct && !c.Notify.HasChannel() {
		r.add("notifications", Warning, "no notification channel is configured, so the daemon tells nobody when a sale needs an operator",
			"set a channel under notify, and run `reconciler notify test` (docs/operate/calls.md). If its URL is in credentials/, run doctor with sudo")
	}
	return r.list
}
