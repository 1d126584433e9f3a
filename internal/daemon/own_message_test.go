package daemon_test

import (
	"encoding/json"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/approval"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/devstack"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/internal/stores/rocketmq"
	"github.com/seckill/reconciler/internal/stores/rocketmq/remoting"
	"github.com/seckill/reconciler/reservation"
)

// The message of a shop that has never heard of ours.
const (
	ownKey  = "order-${reservation_id}"
	ownBody = `{"reservationId":"${reservation_id}","userId":"${user_id}","version":${activity_version},"addressId":${address_id}}`
)

func ownMessage(c *config.Config) { c.RocketMQ.Key, c.RocketMQ.Body = ownKey, ownBody }

// addressed makes a reservation whose hash has the shop's own field.
func (s *sale) addressed(ttl time.Duration) string {
	s.t.Helper()
	id := s.reserve(ttl)
	if err := s.redis.HSet(s.t.Context(), s.scope.ReservationKey(id), "address_id", 7000+s.users).Err(); err != nil {
		s.t.Fatal(err)
	}
	return id
}

// gatewaySends sends the shop's own message, as its gateway does.
func (s *sale) gatewaySends(route config.RocketMQ, ids ...string) {
	s.t.Helper()
	sender, err := rocketmq.NewSender(route)
	if err != nil {
		s.t.Fatal(err)
	}
	defer func() { _ = sender.Close(s.t.Context()) }()
	for _, id := range ids {
		h := s.hash(id)
		body := fmt.Sprintf(`{"reservationId": %q, "userId": %q, "version": %d, "addressId": %s}`, id, h["user_id"], s.scope.Version, h["address_id"])
		s.eventually(patience, func() error {
			return sender.Send(s.t.Context(), []rocketmq.Outgoing{{MessageID: id, Key: "order-" + id, Body: []byte(body), Properties: route.Properties}})[0].Err
		})
		s.walk(id, reservation.Path(s.status(id), reservation.StatusEnqueued)...)
	}
}

// ownConsumer acknowledges every waiting message of the route, and returns them. It creates an order for each that
// it can read, unless that reservation is declined.
func (s *sale) ownConsumer(route config.RocketMQ, declined string) (read []remoting.Record) {
	s.t.Helper()
	for _, service := range s.stack.Brokers() {
		broker := devstack.AdminPeer(service)
		queues, err := broker.TopicStats(s.t.Context(), route.Topic)
		if err != nil {
			s.t.Fatal(err)
		}
		for queue, kept := range queues {
			read = append(read, s.acknowledge(broker, route, queue, kept.Max)...)
		}
		broker.Close()
	}
	for _, m := range read {
		var body struct {
			ID      string `json:"reservationId"`
			Address int    `json:"addressId"`
		}
		if json.Unmarshal(m.Body, &body) == nil && body.Address > 0 && body.ID != declined && s.claim(body.ID) == "" {
			s.mustOrder(body.ID)
			s.walk(body.ID, reservation.Path(s.status(body.ID), reservation.StatusOrderCreated)...)
		}
	}
	return read
}

func (s *sale) acknowledge(broker *remoting.Peer, route config.RocketMQ, queue int32, end int64) (read []remoting.Record) {
	s.t.Helper()
	at, _, err := broker.ConsumerOffset(s.t.Context(), route.ConsumerGroup, route.Topic, queue)
	for at = max(at, 0); err == nil && at < end; {
		var pulled remoting.Pulled
		pulled, err = broker.Pull(s.t.Context(), route.Topic, queue, at, 32)
		read, at = append(read, pulled.Records...), at+int64(len(pulled.Records))
	}
	if err == nil {
		const updateConsumerOffset = 15
		_, err = broker.Do(s.t.Context(), updateConsumerOffset, map[string]string{
			"consumerGroup": route.ConsumerGroup, "topic": route.Topic, "queueId": strconv.Itoa(int(queue)), "commitOffset": strconv.FormatInt(at, 10),
		}, nil)
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return read
}

// hasTask returns nil if a task of this kind and cause is open.
func (s *sale) hasTask(kind, cause string) error {
	s.t.Helper()
	if causes := s.taskCauses(kind); causes[cause] == 0 {
		return fmt.Errorf("tasks %s: %v, want %q", kind, causes, cause)
	}
	return nil
}

func TestTheShopsOwnMessageIsSentAndFoundOnItsRoute(t *testing.T) {
	t.Parallel()
	s := newSale(t, stacktest.Shared(t), ownMessage)
	routed := s.beside(units)
	topic, group := stacktest.Topic(t, s.stack, 2)
	tag := "SPRING"
	s.config.RocketMQ.Routes = []config.Route{{Activities: []string{routed.scope.ActivityID}, Topic: topic, ConsumerGroup: group, Tag: &tag}}
	routes := s.config.RocketMQ.Routed()
	plain, unsent := s.addressed(time.Millisecond), routed.addressed(time.Millisecond)
	declined, incomplete := routed.addressed(time.Millisecond), routed.expired()
	routed.gatewaySends(routes[1], declined)

	// The gateway's message is found by its key, so it is neither sent again nor released.
	d := s.open()
	s.passesUntil(d, func(v daemon.Verdict) error {
		if n := decidedBy(v, 11, "message_pending"); n != 3 {
			return fmt.Errorf("%d messages wait, want 3: %+v", n, v.Jobs)
		}
		return routed.hasTask(reservation.TaskSendRefused, "field_unusable: address_id")
	})
	if read := s.ownConsumer(routes[0], ""); len(read) != 1 || !read[0].HasKey("order-"+plain) || read[0].Properties[remoting.PropertyTags] != "" {
		t.Errorf("on the first topic: %+v", read)
	}
	read := routed.ownConsumer(routes[1], declined)
	if len(read) != 2 || read[0].Properties[remoting.PropertyTags] != tag || read[1].Properties[remoting.PropertyTags] != tag {
		t.Errorf("on the route: %+v", read)
	}
	s.passesUntil(d, func(daemon.Verdict) error { return routed.is(reservation.StatusReleased, declined) })
	if got := [3]reservation.Status{s.status(plain), routed.status(unsent), routed.status(incomplete)}; got != [3]reservation.Status{"ORDER_CREATED", "ORDER_CREATED", "RESERVED"} {
		t.Errorf("statuses %v", got)
	}
}

func TestWithoutABodyNothingIsSentAndAnOperatorReleases(t *testing.T) {
	t.Parallel()
	s := newSale(t, stacktest.Shared(t), func(c *config.Config) { c.RocketMQ.Key, c.RocketMQ.Body = ownKey, reservation.NoBody })
	unsent, lost, young, waiting := s.expired(), s.expired(reservation.StatusEnqueued), s.reserve(time.Hour), s.addressed(time.Millisecond)
	s.gatewaySends(s.config.RocketMQ, waiting)
	d := s.open()
	s.passesUntil(d, func(v daemon.Verdict) error {
		if decidedBy(v, 12, "body_none") == 0 || decidedBy(v, 11, "message_pending") == 0 {
			return fmt.Errorf("%+v", v.Jobs)
		}
		return s.hasTask(reservation.TaskSendRefused, "body_none")
	})
	s.wantReleased([]string{unsent, lost, young, waiting}, 0)

	plan, err := d.Approver().Propose(t.Context(), s.tasksOf(reservation.TaskSendRefused)[0], approval.Selection{})
	if err == nil {
		_, err = d.Approver().Apply(t.Context(), plan, approval.Act{Actor: "alice", Reason: "they were told"})
	}
	if err != nil {
		t.Fatal(err)
	}
	s.wantReleased([]string{unsent, lost}, 2)
	if read := s.ownConsumer(s.config.RocketMQ, ""); len(read) != 1 {
		t.Errorf("the topic holds %d messages, want the gateway's alone", len(read))
	}
}
