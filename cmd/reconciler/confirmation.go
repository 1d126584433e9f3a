package main

import (
	"context"
	"errors"

	"github.com/seckill/reconciler/internal/sales"
)

// untilConfirmed runs an action that may prompt. The action gets what its preview rests on. If that changes while the
// operator reads the prompt, the action runs again, and then always shows its new preview and asks.
//
// Without a terminal, or with --yes, the action plans and applies in one call.
func (a *app) untilConfirmed(ctx context.Context, m *sales.Manager, c *consent, subject sales.Subject, action func(seen sales.Basis) error) error {
	if c.dryRun || c.yes || !a.canAsk() {
		return action(sales.Basis{})
	}

	for {
		seen, err := m.Basis(ctx, subject)
		if err == nil {
			err = action(seen)
		}

		outdated, is := errors.AsType[*sales.OutdatedError](err)
		if !is {
			return err
		}

		a.warn(outdated.Why().In(a.language()))
		c.outdated = true
	}
}
