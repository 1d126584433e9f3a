package rocketmq

import (
	"testing"

	"github.com/apache/rocketmq-client-go/v2/consumer"

	"github.com/seckill/reconciler/internal/config"
)

// One option is set by reflection, so the compiler misses a change in the library. Nothing connects before Start.
func TestTheLibraryAcceptsTagsInPulls(t *testing.T) {
	t.Parallel()

	_, err := consumer.NewPushConsumer(consumer.WithNameServer(config.Default().RocketMQ.NameServers), consumer.WithInstance(t.Name()), withTagsInPulls[consumer.Option]())
	if err != nil {
		t.Fatal(err)
	}
}

func TestASubscriptionIsTheUnionOfItsTags(t *testing.T) {
	t.Parallel()

	for want, inputs := range map[string][][]string{
		"*":    {{""}, {"*"}, {"A", ""}, {"", "A"}, {"A", "*", "B"}},
		"A":    {{"A"}, {"A", "A"}, {" A "}},
		"A||B": {{"A", "B"}, {"B", "A", "B"}, {"B || A"}},
	} {
		for _, expressions := range inputs {
			s := subscription{}
			for _, expression := range expressions {
				s.add("orders", expression)
			}

			if s["orders"] != want {
				t.Errorf("%q: %q, want %q", expressions, s["orders"], want)
			}
		}
	}
}
