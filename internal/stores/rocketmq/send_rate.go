package rocketmq

import (
	"context"

	"golang.org/x/time/rate"
)

// SetRate changes how many messages are sent per second at most, also for sends
// that wait for their turn now.
func (s *Sender) SetRate(perSecond float64) { s.limiter.SetLimit(rate.Limit(perSecond)) }

// awaitTurn takes a slot and a token of the rate limit.
func (s *Sender) awaitTurn(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	select {
	case s.slots <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if err := s.limiter.Wait(ctx); err != nil {
		<-s.slots
		return err
	}
	return nil
}
