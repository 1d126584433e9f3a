package main

import (
	"fmt"
	"log/slog"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/consumer"
	"github.com/seckill/reconciler/internal/daemon/systemd"
)

func newConsume(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "consume",
		Short: "Turn order messages into orders with your SQL function",
		Long: `Passes each order message to seckill.place_order, which calls your function, and
acknowledges the message once that has committed. Run as many instances as you need. It
waits while RocketMQ or PostgreSQL is down, and leaves its group while its login, function
or grant is broken. See docs/reference/consumer.md.

Without --config it reads consumer.yaml, then /etc/reconciler-consumer/consumer.yaml, and
never the daemon's file. It requires consumer.postgres_url.

On SIGTERM or SIGINT it stores its offsets and exits. Unfinished messages are delivered
again. Changed settings need a restart.`,
		Example: "  reconciler consume --config adoption/consumer.yaml",
		Args:    args(),
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.consume(cmd) },
	}
}

func (a *app) consume(cmd *cobra.Command) error {
	signal.Ignore(syscall.SIGHUP) // It only reloads the other services, so it must not end this one.
	a.outliveLogReader()
	a.configSearch = config.ConsumerFiles

	loaded, err := a.settings(cmd)
	if err != nil {
		return err
	}

	manager := systemd.New(slog.Default())

	err = consumer.Run(cmd.Context(), loaded.Config, func() { manager.Ready("started") })
	if err != nil {
		return &verdict{exitFailed, fmt.Errorf("the consumer cannot start:\n%w", err)}
	}

	return nil
}
