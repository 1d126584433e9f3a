package adopt

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
)

// CheckGateway verifies that a gateway with this file would sell the daemon's sales, send its messages and find its
// orders. The file is meant for another machine, so what may be right there is only a warning.
func CheckGateway(ctx context.Context, file string, daemon config.Config) (warnings []texts.Text, _ error) {
	loaded, err := config.Load(config.Options{File: file})
	if err != nil {
		return []texts.Text{texts.Say("adopt.gateway_unchecked", "file", file, "why", err.Error())}, nil
	}

	gateway := loaded.Config
	if err := gateway.ValidateGateway(); err != nil {
		warnings = append(warnings, texts.Say("adopt.gateway_unchecked", "file", file, "why", err.Error()))
	}

	if !slices.Equal(gateway.Redis.Addrs, daemon.Redis.Addrs) || !slices.Equal(gateway.RocketMQ.NameServers, daemon.RocketMQ.NameServers) {
		warnings = append(warnings, texts.Say("adopt.gateway_addresses", "file", file))
	}

	if err := errors.Join(compareSettings(gateway, daemon), tryGatewayLogin(ctx, gateway)); err != nil {
		return warnings, fmt.Errorf("%s: %w", file, err)
	}

	return warnings, nil
}

// compareSettings finds a decision that was entered in only one of the two files.
func compareSettings(gateway, daemon config.Config) error {
	_, reloadable, others := withoutGroups(daemon).Reload(withoutGroups(gateway))
	changed := slices.Concat(reloadable, others)

	differing := slices.DeleteFunc([]string{
		"redis.db", "redis.key_prefix", "rocketmq.topic", "rocketmq.tag", "rocketmq.key", "rocketmq.body", "rocketmq.properties", "rocketmq.routes",
	}, func(key string) bool { return !slices.Contains(changed, key) })
	if len(differing) == 0 {
		return nil
	}

	return fmt.Errorf("these settings differ from the daemon's, so the gateway would miss its sales or send other messages. Give both files the same values: %s",
		strings.Join(differing, ", "))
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

	settings := gateway.Postgres
	settings.URL = gateway.Gateway.PostgresURL
	settings.URLFile = ""

	shop, err := pgstore.OpenShop(ctx, settings, "reconciler adopt")
	if err != nil {
		return fmt.Errorf("gateway.postgres_url does not work. Correct its password, or admit its login in pg_hba.conf: %w", err)
	}
	defer shop.Close()

	return shop.Read(ctx, "look up orders with gateway.postgres_url", func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `SELECT FROM seckill.reservation_claim, seckill.order_evidence LIMIT 0`)
		return err
	})
}
