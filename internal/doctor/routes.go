package doctor

import (
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/probe"
)

// everyRoute judges RocketMQ once for each route. found is in the order of [config.RocketMQ.Routed], and known holds
// the brokers that were ever seen, by topic. popSeen has the noted sign of POP for each route. A row that an earlier route has too is left out.
func everyRoute(c config.Config, found []probe.RocketMQ, known map[string][]string, popSeen []string) []Row {
	var all, plain []Row
	for i, route := range c.RocketMQ.Routed() {
		for _, row := range RocketMQ(found[i], Messaging{
			Topic: route.Topic, Group: route.ConsumerGroup, Tag: route.Tag, Protocol: route.ConsumerProtocol, PopSeen: popSeen[i], LongestHold: route.LongestHold,
			ClaimsAfter: c.Purge.ClaimsAfter, DeadLetterAfter: c.Fencer.DeadLetterAfter, SweepMargin: route.SweepMargin,
			Known: known[route.Topic],
		}) {
			if slices.Contains(plain, row) && row.Subject != "" {
				continue
			}
			plain = append(plain, row)
			if i > 0 {
				row.Subject = strings.TrimSpace("route of " + c.RocketMQ.Routes[i-1].Activities[0] + " " + row.Subject)
				row.Remedy = inRoutes.Replace(row.Remedy)
			}
			all = append(all, row)
		}
	}
	return all
}

var inRoutes = strings.NewReplacer(
	"rocketmq.topic", "the topic in rocketmq.routes",
	"rocketmq.consumer_group", "the consumer_group in rocketmq.routes",
	"rocketmq.tag", "the tag in rocketmq.routes",
)

// allBrokers joins the brokers of all routes.
func allBrokers(found []probe.RocketMQ) probe.RocketMQ {
	var all probe.RocketMQ
	for _, route := range found {
		for _, b := range route.Brokers {
			if !slices.ContainsFunc(all.Brokers, func(known probe.Broker) bool { return known.Name == b.Name }) {
				all.Brokers = append(all.Brokers, b)
			}
		}
	}
	return all
}
