package daemon_test

import (
	"time"

	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/reservation"
)

func impatient(d *daemon.Daemon) { d.SetHelplessLimit(time.Second) }

// rejectsAndReleases shows that some daemon reaches both Redis and PostgreSQL.
func (s *sale) rejectsAndReleases() {
	s.t.Helper()
	id := s.expired(reservation.StatusEnqueued, reservation.StatusRejected)
	s.eventually(patience, func() error { return s.is(reservation.StatusReleased, id) })
}
