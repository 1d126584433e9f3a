package rocketmq

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// OldestMessage is the age of the oldest message in the order, retry, delay and
// dead-letter topics of all brokers, each by its broker's clock; 0 if there is
// none. It fails unless every broker that was ever seen and not forgotten answers.
//
// No setting tells that age: a broker never deletes its newest log file, however old.
func (e *Evidence) OldestMessage(ctx context.Context) (time.Duration, error) {
	if err := e.take(ctx); err != nil {
		return 0, fmt.Errorf("wait for the pass under way: %w", err)
	}
	defer e.giveBack()
	p := &pass{e: e}
	if p.findBrokers(ctx) {
		p.each(ctx, (*brokerPass).readSettings)
		p.each(ctx, (*brokerPass).readOldest)
		p.knowsGroup() // under a misspelt name the dead letters would be overlooked
	}
	problems := []*problem{p.overall, p.sweeping, p.missingBroker()}
	var age time.Duration
	for _, b := range p.brokers {
		problems, age = append(problems, b.problem), max(age, b.oldest)
	}
	for _, why := range problems {
		if why != nil {
			return 0, errors.New(why.detail)
		}
	}
	return age, nil
}

func (b *brokerPass) readOldest(ctx context.Context) (err error) {
	if b.proxied {
		return b.readOldestThroughProxy(ctx)
	}
	if b.groups, err = b.peer.Groups(ctx); err != nil {
		return err
	}
	if b.info, err = b.peer.BrokerRuntimeInfo(ctx); err != nil {
		return err
	}
	cfg := b.p.e.cfg
	queues := map[string]int32{cfg.retryTopic(): 0, cfg.deadTopic(): 0, scheduleTopic: b.settings.delayLevels()} // also without a route
	for topic, route := range b.p.routes {
		queues[topic] = route.queues[b.name]
	}
	for topic, atLeast := range queues {
		if b.ranges[topic], err = queueRanges(ctx, b.peer, topic, atLeast); err != nil {
			return err
		}
	}
	storeMS, err := b.oldestStoreTime(ctx)
	b.oldest = b.info.Now.Sub(time.UnixMilli(storeMS))
	return err
}

// readOldestThroughProxy cannot see the delayed messages, nor the broker's clock. The margin of purge covers both.
func (b *brokerPass) readOldestThroughProxy(ctx context.Context) error {
	if err := b.readGroup(ctx); err != nil {
		return err
	}
	b.info.Now = time.Now()
	storeMS, err := b.oldestStoreTime(ctx)
	b.oldest = b.info.Now.Sub(time.UnixMilli(storeMS))
	return err
}

// oldestStoreTime returns when the oldest record in b.ranges was stored, or the broker's time if there is none.
func (b *brokerPass) oldestStoreTime(ctx context.Context) (int64, error) {
	oldestMS := b.info.Now.UnixMilli()
	for topic, ranges := range b.ranges {
		for _, kept := range ranges {
			if kept.Min >= kept.Max {
				continue
			}
			storeMS, err := earliestStoreTime(ctx, b.peer, topic, kept)
			if err != nil {
				return 0, err
			}
			oldestMS = min(oldestMS, storeMS)
		}
	}
	return oldestMS, nil
}
