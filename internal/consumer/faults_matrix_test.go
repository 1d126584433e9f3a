//go:build matrix && slow

package consumer_test

import (
	"errors"
	"os/exec"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/dev/demo/buyer"
	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/rocketmq/remoting"
)

func TestMatrixNoMessageIsAcknowledgedWithoutAnOutcome(t *testing.T) {
	for name, options := range map[string]devstack.Options{
		"4.9 with ACL":           {RocketMQVersion: "4.9.7", BrokerACL: true},
		"5 with ACL":             {BrokerACL: true},
		"proxy with ACL and TLS": {RocketMQVersion: "5.5.0", Proxy: true, ProxyACL: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			playFaults(t, options)
		})
	}
}

// Behind a proxy, two brokers make it list each of our members twice. The retries have RocketMQ's own delays.
func TestMatrixAGroupIsSharedAcrossBrokersAndProxies(t *testing.T) {
	stack := stacktest.PartlyOwn(t, devstack.Options{
		Brokers: 2, Proxy: true, RocketMQVersion: "5.5.0",
		BrokerSettings: []string{"messageDelayLevel=1s 5s 10s 30s 1m 2m 3m 4m 5m 6m 7m 8m 9m 10m 20m 30m 1h 2h"},
	})
	viaProxy := "ROCKETMQ_NAME_SERVERS=" + stack.Proxy().Addr()

	t.Run("with Java on brokers", func(t *testing.T) { openShop(t, stack).shareWithJava(stack.NameServer().Addr()) })
	t.Run("with Java behind a proxy", func(t *testing.T) { openShop(t, stack).shareWithJava(stack.Proxy().Addr()) })
	t.Run("with 0.11.0", func(t *testing.T) { openShop(t, stack).shareWithRelease("8f4266d2") })

	t.Run("retries", func(t *testing.T) {
		s := openShop(t, stack)
		s.set(viaProxy)
		s.retryWithoutATopic()
	})

	t.Run("a frozen broker holds up no other", func(t *testing.T) {
		s := openShop(t, stack)
		p := s.startReady("ROCKETMQ_REQUEST_TIMEOUT=3s")

		must(t, stack.Brokers()[1].Pause())
		p.awaitNotReady(stack.Brokers()[1].Name())
		s.awaitOutcomes(s.send(stocked, 40))
		must(t, stack.Brokers()[1].Resume())
		s.awaitOutcomes(s.sendToBoth())
	})

	t.Run("two proxies", func(t *testing.T) {
		second, err := stack.StartSecondProxy(t.Context())
		must(t, err)

		s := openShop(t, stack)
		both := viaProxy + "," + second.Addr()

		handOver := func(what string, end func(*process), leaving, staying *process) {
			stacktest.Await(t, "both members order", func() bool {
				s.awaitOutcomes(s.sendToBoth())
				return leaving.count("ordered") > 0 && staying.count("ordered") > 0
			})

			end(leaving)
			ended := time.Now()
			s.awaitOutcomes(s.sendToBoth())
			t.Logf("new buyers had their orders %s after %s", time.Since(ended), what)

			if time.Since(ended) > stacktest.Patience {
				t.Error("they have waited for the membership to expire")
			}

			staying.terminate()
		}

		handOver("a member of the other proxy has stopped", (*process).terminate, s.startReady(viaProxy), s.startReady("ROCKETMQ_NAME_SERVERS="+second.Addr()))
		handOver("a member was killed", (*process).Kill, s.startReady(both), s.startReady(both))
		s.startReady(both)

		for _, proxy := range []*devstack.Service{second, stack.Proxy()} {
			must(t, proxy.Kill())
			killed := time.Now()
			s.awaitOutcomes(s.sendToBoth())
			t.Logf("new buyers had their orders %s after a proxy was killed", time.Since(killed))
			must(t, proxy.Start(t.Context()))
		}
	})
}

// sendToBoth sends a message to every queue of two brokers.
func (s *shop) sendToBoth() []string {
	first := s.broker
	ids := s.send(stocked, queues)

	s.broker = devstack.AdminPeer(s.stack.Brokers()[1])
	defer func(second *remoting.Peer) { second.Close(); s.broker = first }(s.broker)

	return append(ids, s.send(stocked, queues)...)
}

// shareWithJava joins last, so that the brokers filter Java's pulls by our subscription.
func (s *shop) shareWithJava(server string) {
	scratch := s.t.TempDir()
	java := stacktest.StartServer(s.t, exec.Command("java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
		"-Duser.home="+scratch, "-Djava.io.tmpdir="+scratch, "-cp", s.stack.RocketMQClassPath(), "testdata/PushConsumer.java", server, s.group, s.topic, s.tag))

	sell := func() {
		ids := s.sendToBoth()
		java.Await("every message has been consumed", func() bool {
			return !slices.ContainsFunc(s.withoutOutcome(ids), func(id string) bool { return java.Logged(id) == 0 })
		})
	}

	sell()

	p := s.startReady("ROCKETMQ_NAME_SERVERS=" + server)
	java.Await("the two have divided the queues", func() bool {
		byJava := java.Logged("consumed ")
		ordered := p.count("ordered")

		sell()

		byJava = java.Logged("consumed ") - byJava
		ordered = p.count("ordered") - ordered

		return byJava > 0 && ordered > 0 && byJava+ordered == 2*queues
	})
}

func (s *shop) shareWithRelease(commit string) {
	cmd := s.command(nil, "consume")
	_, cmd.Path = stacktest.CheckOut(s.t, commit)

	old := s.startCommand(cmd)
	old.awaitReady()
	current := s.startReady()

	stacktest.Await(s.t, "both members order", func() bool {
		s.awaitOutcomes(s.sendToBoth())
		return old.count("ordered") > 0 && current.count("ordered") > 0
	})

	for range 10 {
		s.awaitOutcomes(s.sendToBoth())
	}

	old.terminate()
	s.awaitOutcomes(s.sendToBoth())
}

// All programs know only the proxy, from the adoption on. One buyer's message is lost, and the group skips another's.
func TestMatrixTheDaemonResendsThroughAProxy(t *testing.T) {
	stack := stacktest.PartlyOwn(t, devstack.Options{Brokers: 1, Proxy: true, RocketMQVersion: "5.5.0"})
	s := openShop(t, stack)
	s.set("ROCKETMQ_NAME_SERVERS="+stack.Proxy().Addr(), "ROCKETMQ_NAMESPACE=rmq-1")
	s.succeeds(s.command(nil, "adopt", "apply", ".", "--postgres", s.adminURL)) // The group has had no member yet.
	s.succeeds(s.command(nil, "sale", "create", "--activity", "1", "--sku", "1", "--version", "1", "--total", "50", "--buckets", "1", "--starts", "now", "--ends", "+2h"))

	buyThrough := func(settings ...string) func() []string {
		gateway := buyer.Service{Addr: stacktest.FreeAddr(t), Token: stacktest.GatewayToken}
		cmd := s.command(settings, "gateway", "--config", s.dir+"/gateway.yaml")
		cmd.Env = slices.Concat(cmd.Env, stacktest.GatewaySettings(gateway.Addr, "a key"), stacktest.PatientGateway())
		stacktest.StartGateway(t, cmd)

		return func() (ids []string) {
			s.buyers++
			request := client.Request{ActivityID: "1", SKUID: "1", UserID: strconv.Itoa(s.buyers), RequestID: "click-" + strconv.Itoa(s.buyers)}

			stacktest.Await(t, "the gateway answers", func() bool {
				reply := gateway.Buy(t.Context(), request)
				ids = []string{reply.ReservationID}

				return reply.Code != client.CodeSystemBusy
			})

			return ids
		}
	}

	elsewhere, _ := stacktest.Topic(t, stack, queues)
	buy := buyThrough()
	buyAndLose := buyThrough("ROCKETMQ_TOPIC=" + elsewhere)

	skipped := buy()
	stacktest.Await(t, "the offsets have passed its message", func() (passed bool) {
		for queue := range int32(queues) {
			end, err := s.broker.MaxOffset(t.Context(), s.topic, queue)
			must(t, errors.Join(err, s.broker.StoreOffset(t.Context(), s.group, s.topic, queue, end)))
			passed = passed || end > 0
		}

		return passed
	})

	s.startReady()
	stacktest.StartServer(t, s.command([]string{"MODE=act", "ADMIN_LISTEN=" + stacktest.FreeAddr(t)}, "run"))
	s.awaitOutcomes(buy())
	s.awaitOutcomes(skipped)

	lost := buyAndLose()
	lostAt := time.Now()
	s.awaitOutcomes(lost)
	t.Logf("the lost message became an order after %s", time.Since(lostAt))
}
