package main

import (
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/devstack"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
)

// A Redis that answers reads and refuses writes sells nothing, however healthy its numbers look.
func TestStatusWhenRedisRefusesWrites(t *testing.T) {
	t.Parallel()
	r := newReconciled(t, stacktest.PartlyOwn(t, devstack.Options{Redis: true}))
	for setting, code := range map[string]string{"maxmemory": "OOM", "min-replicas-to-write": "NOREPLICAS"} {
		for _, value := range []string{"1", "0"} {
			if err := r.redis.ConfigSet(t.Context(), setting, value).Err(); err != nil {
				t.Fatal(err)
			}
			_, out, _ := r.program("status")
			if said := strings.HasPrefix(out, "1 sale cannot sell.") && strings.Contains(out, code); said != (value == "1") {
				t.Errorf("with %s %s:\n%s", setting, value, out)
			}
		}
	}
}
