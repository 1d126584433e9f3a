package daemon_test

import (
	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/reservation"
)

// releasedBy makes n reservations and has the daemon release them.
func (s *sale) releasedBy(d *daemon.Daemon, n int) []string {
	s.t.Helper()
	ids := make([]string, n)
	for i := range ids {
		ids[i] = s.expired("RELEASE_PENDING")
	}
	s.passesUntil(d, func(daemon.Verdict) error { return s.is(reservation.StatusReleased, ids...) })
	return ids
}

// loseFences deletes the FENCED claims, and nothing else.
func (s *sale) loseFences() {
	s.t.Helper()
	s.exec(`BEGIN; SET LOCAL seckill.purging = on; DELETE FROM seckill.reservation_claim WHERE outcome = 'FENCED'; COMMIT`)
}
