package daemon

import (
	"github.com/seckill/reconciler/compensator"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/reservation"
)

// Reload applies the settings that can change at run time. It returns their paths, and those of the
// changed settings that need a restart.
func (d *Daemon) Reload(c config.Config) (taken, restart []string) {
	d.reloading.Lock()
	defer d.reloading.Unlock()
	d.live, taken, restart = d.live.Reload(c)
	d.gate.SetMax(compensator.MaxRelease(d.live.Fencer.MaxRelease))
	d.Sender.SetRate(d.live.RocketMQ.SendRate)
	return taken, restart
}

// Config returns the settings in force.
func (d *Daemon) Config() config.Config {
	d.reloading.Lock()
	defer d.reloading.Unlock()
	return d.live
}

func (d *Daemon) policy() reservation.Policy { return d.Config().Policy() }
