package rocketmq

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/seckill/reconciler/internal/stores/rocketmq/remoting"
	"github.com/seckill/reconciler/reservation"
)

// readOffsets reads what must be read before the sweeps: the group's offsets,
// the delivered offsets of the delay levels, and the records at the positions.
func (b *brokerPass) readOffsets(ctx context.Context) error {
	cfg := b.p.e.cfg
	var err error
	queues := make(map[string]map[int32]remoting.QueueRange)
	for _, topic := range []string{cfg.Topic, cfg.retryTopic()} {
		if queues[topic], err = b.stats(ctx, topic); err != nil {
			return err
		}
		if err := b.readCommitted(ctx, topic, slices.Collect(maps.Keys(queues[topic]))); err != nil {
			return err
		}
	}
	if b.delivered, err = b.peer.AllDelayOffsets(ctx); err != nil {
		return err
	}
	if !b.hasOffset {
		if b.groups, err = b.peer.Groups(ctx); err != nil {
			return err
		}
	}
	return b.verifyPositions(ctx, queues[cfg.Topic])
}

// readInfo checks for conditions under which a sweep could miss a message.
func (b *brokerPass) readInfo(ctx context.Context) (err error) {
	cfg, asked := b.p.e.cfg, time.Now()
	if b.info, err = b.peer.BrokerRuntimeInfo(ctx); err != nil {
		return err
	}
	roundTrip := time.Since(asked)
	redisNow := time.UnixMilli(b.p.nowMS).Add(time.Since(b.p.began))
	if skew := clockSkew(redisNow, b.info.Now, roundTrip); skew > cfg.SweepMargin/2 {
		b.p.failSweep(problem{UnknownClockSkew, fmt.Sprintf("broker %s: its clock is %s off Redis, more than half the margin of %s", b.name, skew, cfg.SweepMargin)})
	}
	if b.info.DispatchBehind > maxDispatchBehind {
		b.p.failSweep(problem{UnknownDispatchBehind, fmt.Sprintf("broker %s: its queues lag %d bytes behind its log", b.name, b.info.DispatchBehind)})
	}
	return nil
}

// clockSkew returns the least possible difference of the clocks. The broker's time, cut, is truncated to the
// second and was read at some point of the round trip.
func clockSkew(redis, cut time.Time, roundTrip time.Duration) time.Duration {
	switch earliest, latest := cut.Add(-roundTrip), cut.Add(time.Second+roundTrip); {
	case redis.Before(earliest):
		return earliest.Sub(redis)
	case redis.After(latest):
		return redis.Sub(latest)
	default:
		return 0
	}
}

func (b *brokerPass) readCommitted(ctx context.Context, topic string, queues []int32) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(confirmsAtOnce)
	var mu sync.Mutex
	for _, queue := range queues {
		group.Go(func() error {
			offset, found, err := b.peer.ConsumerOffset(ctx, b.p.e.cfg.ConsumerGroup, topic, queue)
			if err != nil || !found {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			b.committed[queueKey{b.name, topic, queue}] = offset
			b.hasOffset = b.hasOffset || offset > 0 || b.proxied // 4.9 answers 0 for any group
			return nil
		})
	}
	return group.Wait()
}

// knowsGroup reports whether any broker knows the consumer group. With a misspelt name, the offsets would say
// nothing about the sale's messages.
func (p *pass) knowsGroup() bool {
	for _, b := range p.brokers {
		if b.hasOffset || b.groups[p.e.cfg.ConsumerGroup] {
			return true
		}
	}
	for _, b := range p.brokers {
		if b.problem != nil {
			p.fail(*b.problem)
			return false
		}
	}
	p.fail(problem{UnknownGroup, "no broker knows the consumer group " + p.e.cfg.ConsumerGroup})
	return false
}

func (b *brokerPass) copyInTopic(key queueKey, offset int64) reservation.MessageEvidence {
	state := reservation.MessagePending
	if committed, ok := b.committed[key]; ok && offset < committed {
		state = reservation.MessageConsumed
	}
	return reservation.MessageEvidence{State: state, Detail: fmt.Sprintf("%s, offset %d", key, offset)}
}
