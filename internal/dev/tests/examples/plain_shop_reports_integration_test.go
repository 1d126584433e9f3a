//go:build integration

package examples

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	apps "github.com/seckill/reconciler/internal/dev/demo/buyer"
	"github.com/seckill/reconciler/internal/dev/devstack/plainshop"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
)

func TestStatusAndDoctorShowThePlainShopsGateways(t *testing.T) {
	t.Parallel()

	shop := plainshop.Open(t, stacktest.Shared(t), plainshop.Options{Settings: plainshop.Patient()})
	shop.CreateSale(plainshop.SKU, 1, 1)

	const secret = "a-secret-of-this-instance"

	healthy := shop.StartGateway()
	faulty := shop.StartLossyGateway("RECONCILER_GATEWAY_KEY="+secret, "RECONCILER_GATEWAY_POSTGRES_URL=postgres://gateway:"+secret+"@"+stacktest.DeadAddr(t)+"/shop")
	stranger := healthy.Service
	stranger.Token = "wrong"

	var crowd apps.Crowd

	crowd.Arrive(t.Context(), healthy, clickOf("1"))
	crowd.Arrive(t.Context(), healthy, clickOf("2"))
	crowd.Arrive(t.Context(), faulty, clickOf("3"))
	crowd.Arrive(t.Context(), stranger, clickOf("4"))

	shows := func(command string, patterns ...string) {
		t.Helper()
		stacktest.Eventually(t, func() error {
			out := shop.Run(strings.Fields(command)...)
			for _, pattern := range patterns {
				if !regexp.MustCompile(pattern).MatchString(out) {
					return fmt.Errorf("%s does not show %q:\n%s", command, pattern, out)
				}
			}

			return nil
		})
	}

	facts := []string{`SOLD_OUT 2, QUEUED 1`, `UNAUTHORIZED 1`, `rocketmq\.topic`, `gateway\.key #`, `connection refused`}
	shows("status", append(facts, `reporting +works +works`, `reporting +fails +works`)...)
	shows("status --lang zh-Hans", append(facts, `各实例的密钥不一致`)...)
	shows("status --output json", `"SOLD_OUT": ?2`, `"postgres_login_fails"`)
	shows("doctor --output json", append(facts, `"postgres-login-fails",\s*"state": ?"warning"`, `"keys-differ",\s*"state": ?"ok"`)...)

	stored := shop.Redis.HGetAll(t.Context(), shop.Keys.String()+"reconciler:gateways").Val()
	if len(stored) != 2 || strings.Contains(fmt.Sprint(stored), secret) {
		t.Errorf("Redis holds %v", stored)
	}

	faulty.Stop()
	shows("status", `stopped +unchecked`, `SOLD_OUT 2`)

	shop.Run("sale", "close", "--activity", plainshop.Activity, "--sku", plainshop.SKU, "--version", "1")
	shop.Exec(`UPDATE stock SET total = total + 5`)
	shop.Run("sale", "create", "--activity", plainshop.Activity, "--sku", plainshop.SKU, "--version", "2", "--total", "5", "--starts", "+2h", "--ends", "+3h")
	shows("status", `The next sale starts in`, `starts at .*: ready`)

	healthy.Stop()
	shows("status", `: not ready`, `No instance of the gateway service is reporting`)
}
