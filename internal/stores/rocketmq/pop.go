package rocketmq

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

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

// lookForPOP runs after the offsets were read, so it sees whoever moved them. Where the account may not look, the
// setting stands, and `doctor` warns of it.
func (b *brokerPass) lookForPOP(ctx context.Context) (err error) {
	if cfg := b.p.e.cfg; cfg.ConsumerProtocol != config.ProtocolPop {
		b.popSign, _, err = popSign(ctx, b.peer, cfg, b.settings)
	}
	return err
}

func popTopicSign(topic string) string { return "there is a retry topic of POP consumers, " + topic }

// presentPOP is what this pass has seen of POP consumers; "" if nothing.
func (p *pass) presentPOP() string {
	for _, topic := range p.e.cfg.popRetryTopics() {
		if _, routed := p.routes[topic]; routed {
			return popTopicSign(topic)
		}
	}
	for _, b := range p.brokers {
		if b.popSign != "" {
			return "broker " + b.name + ": " + b.popSign
		}
	}
	return ""
}

// needsProbes reports whether the group's offsets, as far as they can be read, do not show what was acknowledged.
func (p *pass) needsProbes() bool {
	protocol := p.e.cfg.ConsumerProtocol
	switch {
	case protocol == config.ProtocolProbe, slices.ContainsFunc(p.brokers, func(b *brokerPass) bool { return b.proxied }):
		return true
	case protocol == config.ProtocolPop:
		return false
	default:
		return p.presentPOP() != "" || p.group.POPSign != "" && protocol != config.ProtocolPull
	}
}

// rememberPOP notes a sign of POP, since a broker forgets most of them when it restarts. If that fails, this pass
// still goes by the sign, and the next one tries again.
func (p *pass) rememberPOP(ctx context.Context) {
	if sign := p.presentPOP(); sign != "" && p.group.POPSign == "" {
		if err := p.e.registry.NotePOP(ctx, p.e.cfg.Topic, p.e.cfg.ConsumerGroup, sign); err != nil {
			p.e.logger.DebugContext(ctx, "a sign of POP consumers was not noted", "error", err)
		}
	}
}

// distrustPOP applies rocketmq.consumer_protocol: pop, which allows neither a probe nor a conclusion that releases.
func (p *pass) distrustPOP(e reservation.MessageEvidence) reservation.MessageEvidence {
	concludes := e.State == reservation.MessageConsumed || e.State == reservation.MessageAbsent
	if p.e.cfg.ConsumerProtocol != config.ProtocolPop || !concludes && e.Probing == reservation.NoProbe {
		return e
	}
	return problem{UnknownPOP, "a POP consumer's offsets do not say what was acknowledged, and rocketmq.consumer_protocol is pop"}.evidence()
}

// watchPause is the least time between two checks of [Evidence.watchPOP].
const watchPause = 30 * time.Second

// watchPOP keeps the registry's sign of POP true. A pass alone would not do: the broker may restart, and lose its
// signs, before the first reservation expires. masters are all brokers of the topic, and answer directly.
func (e *Evidence) watchPOP(ctx context.Context, masters map[string]string) error {
	if time.Since(time.Unix(0, e.watchedAt.Load())) < watchPause {
		return nil
	}
	e.watchedAt.Store(time.Now().UnixNano())
	known, err := e.registry.Group(ctx, e.cfg.Topic, e.cfg.ConsumerGroup)
	if err != nil {
		return fmt.Errorf("read what is known of the consumer group: %w", err)
	}
	sign, pulls := e.surveyPOP(ctx, masters)
	over := known.POPSign != "" && sign == "" && (pulls || e.cfg.ConsumerProtocol == config.ProtocolPull)
	if begins := known.POPSign == "" && sign != ""; !begins && !over {
		return nil
	}
	if err := e.registry.NotePOP(ctx, e.cfg.Topic, e.cfg.ConsumerGroup, sign); err != nil {
		return fmt.Errorf("note whether the group uses POP: %w", err)
	}
	e.logger.InfoContext(ctx, "the way in which the order consumer reads has changed", "group", e.cfg.ConsumerGroup, "pop", !over, "sign", sign)
	return nil
}

// surveyPOP returns a sign of POP. Without one, pulls reports whether all could be asked, and the group is seen to pull.
func (e *Evidence) surveyPOP(ctx context.Context, masters map[string]string) (sign string, pulls bool) {
	complete := true
	for name, addr := range masters {
		sign, seen, err := e.surveyBroker(ctx, name, addr)
		if sign != "" {
			return "broker " + name + ": " + sign, false
		}
		pulls, complete = pulls || seen, complete && err == nil
	}
	for _, topic := range e.cfg.popRetryTopics() {
		_, err := e.servers.route(ctx, topic)
		if err == nil {
			return popTopicSign(topic), false
		}
		complete = complete && errors.Is(err, errNoRoute)
	}
	return "", pulls && complete
}

// surveyBroker takes the group for a pulling one if it is online here and has fetched messages. A proxy in the broker's
// process registers its clients the same way, but their fetches leave a sign of POP, which is read afterwards.
func (e *Evidence) surveyBroker(ctx context.Context, name, addr string) (sign string, pulls bool, _ error) {
	peer := e.cfg.brokerPeer(name, addr)
	defer peer.Close()
	settings, err := masterSettings(ctx, peer)
	if err != nil {
		return "", false, err
	}
	online, onlineErr := peer.Consumers(ctx, e.cfg.ConsumerGroup)
	fetched, fetchedErr := peer.Counted(ctx, "GROUP_GET_NUMS", e.cfg.ConsumerGroup, e.cfg.Topic)
	sign, denied, err := popSign(ctx, peer, e.cfg, settings)
	return sign, fetched && len(online.Connections) > 0, errors.Join(onlineErr, fetchedErr, denied, err)
}
