package rocketmq

import (
	"context"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/stores/rocketmq/remoting"
	"github.com/seckill/reconciler/reservation"
)

// popSign describes any sign that the group consumes by POP, or returns "". No single sign covers every client:
// Java clients follow the consume mode, and clients behind a proxy show only in the broker's counters. denied is
// set if the account may not read one of the signs.
func popSign(ctx context.Context, peer *remoting.Peer, cfg setup, settings brokerSettings) (sign string, denied, err error) {
	if !settings.offersPOP() {
		return "", nil, nil
	}
	group, topic := cfg.ConsumerGroup, cfg.Topic
	for _, check := range []struct {
		sign string
		seen func() (bool, error)
	}{
		{"the group's consume mode is POP", func() (bool, error) {
			mode, err := peer.ConsumeMode(ctx, group, topic)
			return mode == "POP", err
		}},
		{"the group has popped messages", func() (bool, error) { return peer.Counted(ctx, "GROUP_CK_NUMS", group, topic) }},
		{"the group has acknowledged popped messages", func() (bool, error) { return peer.Counted(ctx, "GROUP_ACK_NUMS", group, topic) }},
		{"the consumers that are online use POP", func() (bool, error) {
			online, err := peer.Consumers(ctx, group)
			return online.ConsumeType == "CONSUME_POP", err
		}},
	} {
		switch seen, err := check.seen(); {
		case remoting.IsDenied(err), remoting.IsCode(err, remoting.NotSupported):
			denied = err
		case err != nil:
			return "", nil, err
		case seen:
			return check.sign, nil, nil
		}
	}
	return "", denied, nil
}

// lookForPOP checks rocketmq.consumer_protocol against what the broker knows. It
// runs after the offsets were read, so it sees whoever moved them. Where the
// account may not look, the setting stands, and `doctor` warns of it.
func (b *brokerPass) lookForPOP(ctx context.Context) (err error) {
	if cfg := b.p.e.cfg; cfg.ConsumerProtocol != config.ProtocolPop {
		b.popSign, _, err = popSign(ctx, b.peer, cfg, b.settings)
	}
	return err
}

// popReason is why the group counts as one of POP consumers; "" if it does not.
func (p *pass) popReason() string {
	if p.e.cfg.ConsumerProtocol == config.ProtocolPop {
		return "rocketmq.consumer_protocol is pop"
	}
	for _, topic := range p.e.cfg.popRetryTopics() {
		if _, routed := p.routes[topic]; routed {
			return "there is a retry topic of POP consumers, " + topic
		}
	}
	for _, b := range p.brokers {
		if b.popSign != "" {
			return "broker " + b.name + ": " + b.popSign
		}
	}
	return ""
}

// distrustPOP turns CONSUMED and ABSENT into UNKNOWN for a group of POP consumers.
func (p *pass) distrustPOP(e reservation.MessageEvidence) reservation.MessageEvidence {
	if e.State != reservation.MessageConsumed && e.State != reservation.MessageAbsent {
		return e
	}
	if reason := p.popReason(); reason != "" {
		return problem{UnknownPOP, "a POP consumer's offsets do not say what was acknowledged: " + reason}.evidence()
	}
	return e
}
