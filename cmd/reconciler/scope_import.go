package main

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile/render"
	"github.com/seckill/reconciler/reservation"
)

func newScopeImport(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "import",
		Short: "Register an activity version that another tool made in Redis",
		Long: `Reads times, state and stock of the version's buckets from Redis and registers them.
From then on the daemon works on it, and follows what the tool changes. Nothing in Redis is changed.

With --all it scans Redis and registers every sale that has an order in this database. It only
names the others, since they may be another environment's.`,
		Example: "  reconciler scope import --activity 10001 --sku 88001 --version 7\n  reconciler scope import --all",
		Args:    args(),
	}
	chosen := selectorFlags(cmd, false)
	var buckets int64
	var all bool
	cmd.Flags().Int64Var(&buckets, "buckets", 0, "refuse unless there is this `number` of stock buckets (default: count them)")
	cmd.Flags().BoolVar(&all, "all", false, "find and register all sales that have orders in this database")
	cmd.MarkFlagsRequiredTogether("activity", "sku", "version")
	cmd.MarkFlagsOneRequired("all", "activity")
	cmd.MarkFlagsMutuallyExclusive("all", "activity")
	cmd.MarkFlagsMutuallyExclusive("all", "buckets")
	by := actFlags(cmd)
	out := outputFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if cmd.Flags().Changed("bucket") {
			return usageError(cmd, errors.New("--bucket: a version is imported whole; say how many buckets it has by --buckets"))
		}
		return a.withScopes(cmd, func(ctx context.Context, m *sales.Manager, _ config.Config) (err error) {
			switch id := (reservation.VersionID{ActivityID: chosen.activity, SKUID: chosen.sku, Version: chosen.version}); {
			case all:
				return a.importAll(ctx, m, out, by.actor)
			case cmd.Flags().Changed("buckets"):
				err = m.Import(ctx, id.ActivityID, id.SKUID, id.Version, buckets, by.actor)
			default:
				err = m.ImportCounted(ctx, id, by.actor)
			}
			if err != nil {
				return err
			}
			return showScopes(ctx, m, out, chosen.filter())
		})
	}
	return cmd
}

// importAll goes on after a sale that it has to refuse.
func (a *app) importAll(ctx context.Context, m *sales.Manager, out *result, actor string) error {
	found, err := m.Find(ctx, sales.FullSearch(time.Hour))
	if err != nil {
		return err
	}
	var imported []pgstore.ScopeFilter
	var refused []error
	for _, sale := range found.Sales {
		if !sale.Ours {
			a.sayf("%s", render.SaleText(sale.UnregisteredSale).In(a.language()))
		} else if err := m.ImportFound(ctx, sale.VersionID(), actor); err != nil {
			refused = append(refused, err)
		} else {
			imported = append(imported, pgstore.ScopeFilter{Selection: sale.VersionID().Selection()})
		}
	}
	if found.NotScanned != nil {
		a.sayf("%s", texts.Say("unregistered.unsearched", "why", found.NotScanned.Error()).In(a.language()))
	}
	return errors.Join(append(refused, showScopes(ctx, m, out, imported...))...)
}
