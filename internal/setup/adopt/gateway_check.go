package adopt

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/texts"
)

// identicalSettings must be the same for a gateway and the daemon.
var identicalSettings = []string{
	"redis.db", "redis.key_prefix", "rocketmq.topic", "rocketmq.tag", "rocketmq.key", "rocketmq.body", "rocketmq.properties", "rocketmq.routes",
}

// connectionSettings may differ, because another machine may reach the same servers in another way.
var connectionSettings = []string{
	"redis.addrs", "redis.mode", "redis.sentinel.master", "redis.tls.enabled", "redis.tls.ca_file", "redis.tls.server_name",
	"rocketmq.name_servers", "rocketmq.namespace", "rocketmq.tls.enabled", "rocketmq.tls.ca_file", "rocketmq.tls.server_name",
}

// CheckGateway verifies that a gateway with this file would sell the daemon's sales, send its messages and find its
// orders. The file is meant for another machine, so what may be right there is only a warning.
func CheckGateway(ctx context.Context, file string, daemon config.Loaded) (warnings []texts.Text, _ error) {
	loaded, err := loadToCompare(file)
	if err != nil {
		return []texts.Text{texts.Say("adopt.gateway_unchecked", "file", file, "why", err.Error())}, nil
	}

	gateway := loaded.Config
	if err := gateway.ValidateGateway(); err != nil {
		warnings = append(warnings, texts.Say("adopt.gateway_unchecked", "file", file, "why", err.Error()))
	}

	differing, err := differencesFromDaemon(gateway, daemon)
	if err != nil {
		warnings = append(warnings, texts.Say("adopt.gateway_uncompared", "file", daemon.File, "why", err.Error()))
	}

	if names := listAmong(differing, connectionSettings); names != "" {
		warnings = append(warnings, texts.Say("adopt.gateway_addresses", "file", file, "settings", names))
	}

	if err := errors.Join(refuseDifferences(differing), tryGatewayLogin(ctx, gateway)); err != nil {
		return warnings, fmt.Errorf("%s: %w", file, err)
	}

	return warnings, nil
}

// loadFile ignores this shell's variables, which a deployed service will not have.
func loadFile(file string) (config.Loaded, error) {
	return config.Load(config.Options{File: file, Search: []string{}, Environ: []string{}})
}

// loadToCompare also accepts a file that names a Redis user and leaves the password to a variable. No check uses it.
func loadToCompare(file string) (config.Loaded, error) {
	return config.Load(config.Options{File: file, Search: []string{}, Environ: []string{"RECONCILER_REDIS_PASSWORD=unused"}})
}

// differencesFromDaemon goes by the daemon's file, and by the environment only for what that file leaves out.
// If the file is invalid by itself, it returns the differences from the effective settings along with the error.
func differencesFromDaemon(gateway config.Config, daemon config.Loaded) (keys []string, _ error) {
	fromEffective := differences(gateway, daemon.Config)

	written, err := loadToCompare(daemon.File)
	if err != nil {
		return fromEffective, err
	}

	fromFile := differences(gateway, written.Config)
	for _, s := range written.Settings() {
		differing := fromFile
		if s.Origin == "" {
			differing = fromEffective
		}

		if slices.Contains(differing, s.Key) {
			keys = append(keys, s.Key)
		}
	}

	return keys, nil
}

func differences(gateway, daemon config.Config) []string {
	_, reloadable, others := withoutGroups(daemon).Reload(withoutGroups(gateway))
	return slices.Concat(reloadable, others)
}

// listAmong joins the keys that are in both lists.
func listAmong(keys, wanted []string) string {
	both := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !slices.Contains(wanted, key) })
	return strings.Join(both, ", ")
}

// refuseDifferences finds a decision that was entered in only one of the two files.
func refuseDifferences(differing []string) error {
	names := listAmong(differing, identicalSettings)
	if names == "" {
		return nil
	}

	return fmt.Errorf("these settings differ from the daemon's, so the gateway would miss its sales or send other messages. Give both files the same values: %s", names)
}

// withoutGroups drops the routes' consumer groups, which a gateway does not use. Empty collections become nil.
func withoutGroups(c config.Config) config.Config {
	routes := c.RocketMQ.Routes
	c.RocketMQ.Routes = nil

	for _, route := range routes {
		route.ConsumerGroup = ""
		c.RocketMQ.Routes = append(c.RocketMQ.Routes, route)
	}

	if len(c.RocketMQ.Properties) == 0 {
		c.RocketMQ.Properties = nil
	}

	return c
}

func tryGatewayLogin(ctx context.Context, gateway config.Config) error {
	if gateway.Gateway.PostgresURL == "" {
		return nil
	}

	shop, err := openAs(ctx, gateway.Postgres, gateway.Gateway.PostgresURL)
	if err != nil {
		return fmt.Errorf("gateway.postgres_url does not work. Correct its password, or admit its login in pg_hba.conf: %w", err)
	}
	defer shop.Close()

	return shop.Read(ctx, "look up orders with gateway.postgres_url", func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `SELECT FROM seckill.reservation_claim, seckill.order_evidence LIMIT 0`)
		return err
	})
}
