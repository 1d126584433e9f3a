package remoting

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// ConsumerConnections is what the online clients of a group have told a broker.
type ConsumerConnections struct {
	Connections []struct {
		ClientID string `json:"clientId"`
		Language string `json:"language"`
	} `json:"connectionSet"`
	ConsumeType   string `json:"consumeType"`
	MessageModel  string `json:"messageModel"`
	Subscriptions map[string]struct {
		ExpressionType string `json:"expressionType"`
		SubString      string `json:"subString"`
	} `json:"subscriptionTable"`
}

// Consumers lists the clients of a group that are online at the broker. None
// is no error.
func (p *Peer) Consumers(ctx context.Context, group string) (ConsumerConnections, error) {
	var found ConsumerConnections
	err := p.query(ctx, RequestConsumers, map[string]string{"consumerGroup": group}, &found)
	if IsCode(err, ConsumerNotOnline) {
		return ConsumerConnections{}, nil
	}
	if err == nil && len(found.Connections) > maxConsumers {
		err = p.wrap(RequestConsumers, fmt.Errorf("%w: %d clients", ErrProtocol, len(found.Connections)))
	}
	return found, err
}

// ConsumeMode is what `mqadmin setConsumeMode` has set for a group on a topic:
// "POP", "PULL", or "" if nothing was set. Brokers know the request from 5.0 on.
func (p *Peer) ConsumeMode(ctx context.Context, group, topic string) (string, error) {
	var body struct {
		Modes map[string]map[string]struct {
			Mode string `json:"mode"`
		} `json:"messageRequestModeMap"`
	}
	err := p.query(ctx, RequestConsumeModes, nil, &body)
	return body.Modes[topic][group].Mode, err
}

// Counted reports whether the broker has counted such an event for the group and topic since it started.
func (p *Peer) Counted(ctx context.Context, statistic, group, topic string) (bool, error) {
	_, err := p.Do(ctx, RequestStatistic, map[string]string{"statsName": statistic, "statsKey": topic + "@" + group}, nil)
	if refused, ok := errors.AsType[*CodeError](err); ok && refused.Code == SystemError && strings.HasSuffix(refused.Remark, "not exist") {
		return false, nil
	}
	return err == nil, err
}
