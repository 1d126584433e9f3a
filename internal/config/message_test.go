package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func loadVariables(variables ...string) (Loaded, error) {
	return Load(Options{Search: []string{}, Environ: variables})
}

func TestARouteTakesWhatItLeavesOutFromAbove(t *testing.T) {
	l, err := loadVariables("RECONCILER_ROCKETMQ_TAG=T",
		"RECONCILER_ROCKETMQ_ROUTES=[{activities: [010, a.b], topic: spring, tag: }, {activities: 7, consumer_group: g, tag: ''}]")
	if err != nil {
		t.Fatal(err)
	}
	r := l.Config.RocketMQ
	for activity, want := range map[string]string{
		"010": "spring seckill-order-consumer T", "a.b": "spring seckill-order-consumer T", "7": "seckill-order g ", "8": "seckill-order seckill-order-consumer T",
	} {
		if route := r.Routed()[r.RouteOf(activity)]; fmt.Sprint(route.Topic, " ", route.ConsumerGroup, " ", route.Tag) != want {
			t.Errorf("activity %s has %+v, want %s", activity, route, want)
		}
	}
	again, err := loadVariables("RECONCILER_ROCKETMQ_ROUTES=" + format(r.Routes))
	if diff := cmp.Diff(r.Routes, again.Config.RocketMQ.Routes); err != nil || diff != "" {
		t.Errorf("the routes as they are shown read differently: %v\n%s", err, diff)
	}
}

func TestWrongMessageSettingsAreNamed(t *testing.T) {
	for variable, want := range map[string]string{
		`BODY={"id":}`:                                     "rocketmq.body: does not tell",
		"KEY=${status}":                                    "rocketmq.key: ${status} changes",
		"ROUTES=10001=spring":                              "rocketmq.routes: want a list",
		"ROUTES=[{topic: t}]":                              "route 1: names no activities",
		"ROUTES=[{activity: 1}]":                           "route 1: activity: unknown setting",
		"ROUTES=[{activities: [1], topic: a b}]":           `route 1: topic: "a b" is not a name`,
		"ROUTES=[{activities: ['*']}]":                     "not the id of an activity",
		"ROUTES=[{activities: [1]}, {activities: [2, 1]}]": "route 2: activity 1 is named twice",
	} {
		if _, err := loadVariables("RECONCILER_ROCKETMQ_" + variable); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", variable, err, want)
		}
	}
}
