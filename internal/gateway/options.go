package gateway

import (
	"errors"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/reservation"
)

// clientOptions translates the settings for package client.
func clientOptions(c config.Config) (client.Options, error) {
	o := client.Options{
		KeyPrefix: c.Redis.KeyPrefix, ReservationTTL: c.Gateway.ReservationTTL, QueueWait: c.Gateway.QueueWait, Budget: c.Gateway.EffectiveRedisTimeout(),
		Messages: &client.MessageOptions{},
	}
	key, body, err := c.RocketMQ.Templates()
	if err != nil {
		return o, err
	}
	names := slices.Concat(key.OwnFields(), body.OwnFields())
	for _, route := range c.RocketMQ.Routed() {
		properties, err := route.Properties.Templates()
		if err != nil {
			return o, err
		}
		for _, template := range properties {
			names = append(names, template.OwnFields()...)
		}
	}
	slices.Sort(names)
	o.Messages.ExtraFields = slices.Compact(names)
	if c.RocketMQ.OwnMessage() { // the contract's message can always be built
		o.Messages.Check = func(r reservation.Reservation) error {
			if err := checkTemplate("rocketmq.key", key, r); err != nil {
				return err
			}
			return checkTemplate("rocketmq.body", body, r)
		}
	}
	return o, nil
}

// checkTemplate tells the caller what to change if the template gives no text for the reservation.
func checkTemplate(setting string, t *reservation.Template, r reservation.Reservation) error {
	_, err := t.Render(r)
	unbuildable, ok := errors.AsType[*reservation.UnbuildableError](err)
	if !ok {
		return err
	}
	if _, given := r.Field(unbuildable.Field); !given {
		return fmt.Errorf("%s needs the field %s, which this purchase does not have", setting, unbuildable.Field)
	}
	return fmt.Errorf("%s cannot take this value of %s: outside quotes it must be a JSON number, true or false, "+
		"and in a key it must not be blank or have control characters", setting, unbuildable.Field)
}

// keyChanges lists the activities that have new keys.
func keyChanges(c config.Gateway) ([]client.Activity, error) {
	changes, err := c.KeyChanges()
	activities := make([]client.Activity, 0, len(changes))
	for id, keys := range changes {
		activities = append(activities, client.Activity{ID: id, NewKeys: keys})
	}
	return activities, err
}
