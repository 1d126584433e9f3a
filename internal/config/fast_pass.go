package config

import "github.com/seckill/reconciler/reservation"

// earlyCheckPath is the one setting for which giving the default differs from giving nothing.
const earlyCheckPath = "fencer.first_look"

// FastPass reports whether the daemon acts ahead of the early check. A shop that has chosen a delay keeps it.
func (f Fencer) FastPass() bool {
	return !f.EarlyCheckSet && f.EarlyCheck == reservation.DefaultPolicy().FirstLook
}
