package daemon

import (
	"github.com/seckill/reconciler/fencer"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/reservation"
)

// Reload takes over from c what can change while the daemon runs, for passes
// and sends that begin from now on. It lists the paths of what it took over, and
// of what differs from the settings in force and needs a restart.
//
// How long refused messages are remembered stays as it was at the start.
func (d *Daemon) Reload(c config.Config) (taken, restart []string) {
	d.reloading.Lock()
	defer d.reloading.Unlock()
	d.live, taken, restart = d.live.Reload(c)
	d.gate.SetMax(maxRelease(d.live))
	d.Sender.SetRate(d.live.RocketMQ.SendRate)
	return taken, restart
}

// Config is the settings with what reloads took over.
func (d *Daemon) Config() config.Config {
	d.reloading.Lock()
	defer d.reloading.Unlock()
	return d.live
}

func maxRelease(c config.Config) fencer.MaxRelease {
	m := c.Fencer.MaxRelease
	return fencer.MaxRelease{Percent: m.Percent, Min: m.Min, Window: m.Window}
}

func (d *Daemon) policy() reservation.Policy { return d.Config().Policy() }
