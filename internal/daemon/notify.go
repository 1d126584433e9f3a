package daemon

import (
	"github.com/seckill/reconciler/internal/notify"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// newNotifier returns nil without a webhook.
func (d *Daemon) newNotifier() *notify.Notifier {
	w := d.cfg.Notify.Webhook
	if w.URL == "" {
		return nil
	}
	return notify.New(notify.Options{
		URL: w.URL, Secret: w.Secret, Timeout: w.Timeout, Every: w.Every, Tasks: d.comparing.Postgres,
		Halts: []string{reservation.TaskReleaseStorm, reservation.TaskReturnStorm, reservation.TaskPostgresChanged, reservation.TaskFenceNotReady},
		Log:   d.log, Delivered: d.metrics.WebhookAnswered, Language: texts.Language(d.cfg.Language),
	})
}
