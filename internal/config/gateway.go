package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// GatewayFiles are the gateway service's [DefaultFiles]. Its folder is not the daemon's, whose credentials lie there.
var GatewayFiles = []string{"gateway.yaml", "/etc/reconciler-gateway/gateway.yaml"}

// Gateway is the gateway service.
type Gateway struct {
	// Address of the API, host:port. The service trusts the user ids that it is given, so only
	// your backend may reach it.
	Listen string `yaml:"listen"`
	// Whether listen may be reachable from other machines without TLS. Set it only on a private
	// network, in a service mesh or behind a proxy that terminates TLS.
	AllowPlainHTTP bool `yaml:"allow_plain_http"`
	// PEM file of the API's certificate; empty for plain HTTP. A renewal needs no restart.
	TLSCertFile string `yaml:"tls_cert_file"`
	// PEM file of the certificate's key.
	TLSKeyFile string `yaml:"tls_key_file"`
	// Address for metrics and health checks, host:port; empty for none. It serves plain HTTP and
	// needs no token.
	MetricsListen string `yaml:"metrics_listen"`
	// SHA-256 of the backend's bearer token, as printed by `reconciler config token`. Required.
	// List two during a rotation.
	TokenSHA256 []string `yaml:"token_sha256" reload:"yes"`
	// Secret key from which reservation ids are derived. Required. All gateways need the same
	// one. To change it, use new_keys. Keys are used byte for byte: only a file's byte order
	// mark and final line breaks, and the whitespace around a line of new_keys, are removed.
	// So an environment variable that ends in a line break gives a different key. The service
	// warns of such mistakes at its start. Correct them on all instances, between sales.
	Key string `yaml:"key" secret:"text"`
	// Keys that replace gateway.key for one activity from a version on, one
	// ACTIVITY:VERSION:KEY per line. Deploy a new key to all gateways before you roll to that
	// version.
	NewKeys string `yaml:"new_keys" secret:"text"`
	// Connection string of a login that reads the orders on PostgreSQL's primary. Required. The
	// service also starts and sells while PostgreSQL is down.
	PostgresURL     string     `yaml:"postgres_url" secret:"connection"`
	PostgresURLFile SecretFile `yaml:"-"`
	// Time until a reservation expires, and the daemon decides it.
	ReservationTTL time.Duration `yaml:"reservation_ttl"`
	// How long a purchase may wait for its turn before it gets SYSTEM_BUSY. It should exceed the
	// time that the stock takes to sell out.
	QueueWait time.Duration `yaml:"queue_wait"`
	// Timeout for one attempt to reserve; 0s for 250ms. Raise it if a round trip to Redis takes
	// more than half of that, or if Redis's host is short of CPU.
	RedisTimeout time.Duration `yaml:"redis_timeout"`
	// Maximum open connections to the API. At the limit, a new connection replaces an idle
	// connection, or is closed. If the process may not open enough files, the service lowers
	// this limit, and logs how many files it needs.
	MaxConnections int `yaml:"max_connections"`
	// Maximum concurrent requests to RocketMQ. One request can carry up to 32 messages.
	// Messages above 4 KiB, and all messages through a proxy, are sent singly.
	// rocketmq.send_rate and rocketmq.send_concurrency do not apply.
	SendConcurrency int `yaml:"send_concurrency"`
	// Messages that may wait for a send. While the queue is full and the broker is healthy,
	// purchases wait before they reserve, for at most half of queue_wait.
	SendQueue int `yaml:"send_queue"`
	// How long the service keeps accepting requests after SIGTERM, while it reports not ready.
	// Set it to the time that your load balancer needs to notice.
	ShutdownDelay time.Duration `yaml:"shutdown_delay"`
}

// defaultRedisTimeout allows for a Redis in another region. A purchase that times out has usually reserved its unit,
// so with too short a timeout buyers get orders and hear only SYSTEM_BUSY.
const defaultRedisTimeout = 250 * time.Millisecond

// EffectiveRedisTimeout is redis_timeout, or the default that 0s stands for.
func (g Gateway) EffectiveRedisTimeout() time.Duration {
	return cmp.Or(g.RedisTimeout, defaultRedisTimeout)
}

// KeyChanges parses new_keys: the keys by activity and first version. Its errors show no part of the text.
func (g Gateway) KeyChanges() (map[string]map[int64][]byte, error) {
	changes := map[string]map[int64][]byte{}
	for i, line := range strings.Split(g.NewKeys, "\n") {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		activity, rest, _ := strings.Cut(line, ":")
		number, key, _ := strings.Cut(rest, ":")
		version, err := reservation.ParseNumber(number)
		switch {
		case err != nil || key == "" || reservation.ValidateSaleID(activity) != nil:
			return nil, fmt.Errorf("line %d: want ACTIVITY:VERSION:KEY, such as 10001:8:the-new-key", i+1)
		case changes[activity][version] != nil:
			return nil, fmt.Errorf("line %d: an earlier line has a key for the same activity and version: remove one", i+1)
		case changes[activity] == nil:
			changes[activity] = map[int64][]byte{}
		}
		changes[activity][version] = []byte(key)
	}
	return changes, nil
}

const gatewayLoginSQL = "CREATE ROLE my_gateway LOGIN PASSWORD '...'; GRANT USAGE ON SCHEMA seckill TO my_gateway; " +
	"GRANT SELECT ON seckill.reservation_claim, seckill.order_evidence TO my_gateway;"

// ValidateGateway reports what the gateway service needs beyond [Config.Validate].
func (c Config) ValidateGateway() error {
	k := &checker{}
	if strings.TrimSpace(c.Gateway.Key) == "" {
		k.failf("gateway.key", "is not set, so reservation ids could be guessed: give all gateways the same random text, such as `openssl rand -hex 32` prints")
	}
	if len(c.Gateway.TokenSHA256) == 0 {
		k.failf("gateway.token_sha256", "is not set, so anyone could buy as any user: set it to the hash that `reconciler config token` prints")
	}
	if c.Gateway.PostgresURL == "" {
		k.failf("gateway.postgres_url", "is not set, so buyers could be told of orders that are cancelled or lost, and not of those that they have: "+
			"set it to a login on PostgreSQL's primary, which this SQL creates: %s", gatewayLoginSQL)
	}
	if strings.TrimSpace(c.RocketMQ.Body) == reservation.NoBody {
		k.failf("rocketmq.body", "is none, so the gateway could send no order message: give it a template, as docs/adopt/rocketmq.md describes")
	}
	return errors.Join(k.errs...)
}

// maxGatewayLimit bounds the settings for which memory is allocated at the start.
const maxGatewayLimit = 1_000_000

func (k *checker) gateway(c Config) {
	g := c.Gateway
	k.gatewayListeners(g)
	k.gatewayTokens(g.TokenSHA256, c.Admin)
	if _, err := g.KeyChanges(); err != nil {
		k.failf("gateway.new_keys", "%w", err)
	}
	if g.PostgresURL != "" {
		k.connString("gateway.postgres_url", g.PostgresURL)
	}
	if g.ReservationTTL < time.Second {
		k.failf("gateway.reservation_ttl", "%s is below 1s", FormatDuration(g.ReservationTTL))
	}
	k.positive("gateway.queue_wait", g.QueueWait)
	k.notNegative("gateway.redis_timeout", g.RedisTimeout)
	k.notNegative("gateway.shutdown_delay", g.ShutdownDelay)
	limit := func(path string, n int) {
		if n < 1 || n > maxGatewayLimit {
			k.failf(path, "%d is not from 1 to %d", n, maxGatewayLimit)
		}
	}
	limit("gateway.max_connections", g.MaxConnections)
	limit("gateway.send_concurrency", g.SendConcurrency)
	limit("gateway.send_queue", g.SendQueue)
}

func (k *checker) gatewayListeners(g Gateway) {
	if (g.TLSCertFile == "") != (g.TLSKeyFile == "") {
		k.failf("gateway.tls_cert_file", "and gateway.tls_key_file must be set together")
	}
	if host, _, err := splitHostPort(g.Listen); err != nil {
		k.failf("gateway.listen", "%q is not host:port: %w", g.Listen, err)
	} else if !isLoopback(host) && g.TLSCertFile == "" && !g.AllowPlainHTTP {
		k.failf("gateway.listen", "%s can be reached from other machines, and the token would cross the network in the clear: "+
			"use a loopback address such as 127.0.0.1, set gateway.tls_cert_file, or on a private network set gateway.allow_plain_http", g.Listen)
	}
	if _, _, err := splitHostPort(g.MetricsListen); g.MetricsListen != "" && err != nil {
		k.failf("gateway.metrics_listen", "%q is not host:port: %w", g.MetricsListen, err)
	}
}

func (k *checker) gatewayTokens(hashes []string, console Admin) {
	const path = "gateway.token_sha256"
	if len(hashes) > 2 {
		k.failf(path, "has %d tokens: list one, or two during a rotation", len(hashes))
	}
	for _, hash := range hashes {
		k.tokenHash(path, hash)
		if slices.ContainsFunc([]string{console.ReadTokenSHA256, console.ChangeTokenSHA256}, func(other string) bool { return strings.EqualFold(hash, other) }) {
			k.failf(path, "has a token of the console, which the backend could then open: generate another with `reconciler config token`")
		}
	}
}
