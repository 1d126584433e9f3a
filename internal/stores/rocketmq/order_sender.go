package rocketmq

import (
	"context"
	"errors"
	"log/slog"
	"sync"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/reservation"
)

// OrderSender builds the order messages of reservations, and sends each on the route of its activity.
type OrderSender struct {
	settings  config.RocketMQ
	key, body *reservation.Template
	routes    []*Sender // in the order of [config.RocketMQ.Routed]
}

// NewOrderSender makes a [Sender] for each route, so that a topic that takes nothing holds up no other. They share
// the rate and the limit of sends under way. permit is their [Sender.Permit].
func NewOrderSender(c config.RocketMQ, permit func(context.Context) error, logger *slog.Logger) (*OrderSender, error) {
	s := &OrderSender{settings: c}
	var err error
	if s.key, s.body, err = c.Templates(); err != nil {
		return nil, err
	}
	for _, route := range c.Routed() {
		sender, err := NewSender(route, logger)
		if err != nil {
			return nil, errors.Join(err, s.Close(context.Background()))
		}
		s.routes = append(s.routes, sender)
		sender.Permit, sender.limiter, sender.slots = permit, s.routes[0].limiter, s.routes[0].slots
	}
	return s, nil
}

// Send returns one result for each reservation.
func (s *OrderSender) Send(ctx context.Context, reservations []reservation.Reservation) []reservation.SendResult {
	results := make([]reservation.SendResult, len(reservations))
	places := map[int][]int{} // by route
	for i := range reservations {
		route := s.settings.RouteOf(reservations[i].ActivityID)
		places[route] = append(places[route], i)
	}
	var sending sync.WaitGroup
	for route, places := range places {
		sending.Go(func() { s.sendOn(ctx, s.routes[route], reservations, places, results) })
	}
	sending.Wait()
	return results
}

// sendOn sends the reservations at some places, and writes their results to the same places.
func (s *OrderSender) sendOn(ctx context.Context, sender *Sender, reservations []reservation.Reservation, places []int, results []reservation.SendResult) {
	mark := map[string]string{FormProperty: formOf(sender.cfg.RocketMQ)}
	outgoing, built := make([]Outgoing, 0, len(places)), make([]int, 0, len(places))
	for _, i := range places {
		key, keyErr := s.key.Render(reservations[i])
		body, bodyErr := s.body.Render(reservations[i])
		if err := errors.Join(keyErr, bodyErr); err != nil {
			results[i] = reservation.SendResult{Outcome: Refused, Cause: CauseMessageIllegal, Err: err}
			continue
		}
		outgoing = append(outgoing, Outgoing{MessageID: reservations[i].MessageID, Key: key, Body: []byte(body), Properties: mark})
		built = append(built, i)
	}
	for k, sent := range sender.Send(ctx, outgoing) {
		results[built[k]] = reservation.SendResult{Outcome: sent.Outcome, Position: sent.Position, Cause: sent.Cause, Err: sent.Err}
	}
}

// SetRate changes how many messages a second may be sent, over all routes.
func (s *OrderSender) SetRate(perSecond float64) { s.routes[0].SetRate(perSecond) }

// Close closes the sender of every route.
func (s *OrderSender) Close(ctx context.Context) error {
	var errs []error
	for _, sender := range s.routes {
		errs = append(errs, sender.Close(ctx))
	}
	return errors.Join(errs...)
}
