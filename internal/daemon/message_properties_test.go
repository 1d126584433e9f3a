package daemon_test

import (
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/internal/doctor"
	"github.com/seckill/reconciler/reservation"
)

func TestAMissingPropertyHoldsTheReleaseUntilItIsConfigured(t *testing.T) {
	t.Parallel()
	s := newSale(t, stacktest.Shared(t), ownMessage)
	gateway := s.config.RocketMQ
	gateway.Properties = config.Properties{"tenant-id": "7", "traceparent": "00-1", "WAIT": "true"}
	s.sells(gateway, 2)
	buyer, d := s.addressed(time.Millisecond), s.open()
	s.unreadBy(d, buyer)
	if task := s.heldBy(d, reservation.CauseMessageDiffers, buyer); task.Cause != "message_differs: property tenant-id is missing" {
		t.Errorf("the task's cause is %q", task.Cause)
	}
	route := config.Route{Activities: []string{s.scope.ActivityID}, Properties: config.Properties{"tenant-id": "7"}}
	if details := s.doctorSays("message", doctor.Warning).Details; !strings.Contains(details, route.String()) {
		t.Errorf("doctor does not suggest %s:\n%s", route, details)
	}

	route.Properties["load-test"] = "${absent_field}"
	s.config.RocketMQ.Routes = []config.Route{route}
	d = s.open()
	s.passesUntil(d, func(daemon.Verdict) error {
		for _, m := range s.ownConsumer(gateway, "") {
			if _, flagged := m.Properties["load-test"]; flagged || m.Properties["tenant-id"] != "7" {
				t.Errorf("the resent message has %v", m.Properties)
			}
		}
		return s.is(reservation.StatusOrderCreated, buyer)
	})
	s.endsAs(d, reservation.StatusOrderCreated, buyer)
}
