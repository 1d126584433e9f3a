//go:build matrix && slow

package consumer_test

import (
	"testing"

	"github.com/seckill/reconciler/internal/devstack"
)

func TestMatrixNoMessageIsAcknowledgedWithoutAnOutcome(t *testing.T) {
	for name, options := range map[string]devstack.Options{
		"4.9 with ACL": {RocketMQVersion: "4.9.7", BrokerACL: true},
		"5 with ACL":   {BrokerACL: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			playFaults(t, options)
		})
	}
}
