package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/services"
	"github.com/seckill/reconciler/internal/stock/sales"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts/tabular"
)

const stockLayoutFlag = "stock-layout"

// addStockLayoutFlag adds the flag with which `scope roll` corrects the record of earlier rolls. It excludes the flags
// that describe a new roll.
func addStockLayoutFlag(cmd *cobra.Command) *string {
	layout := cmd.Flags().String(stockLayoutFlag, "", "do not roll, but state the `layout` of your stock table after earlier rolls: shared or separate")
	for _, name := range []string{
		"buckets", "starts", "ends", "longer-by", "retention", "reopen", "leave-lost", "prepare", "old-stock-capped", "wait", "abort", "dry-run",
	} {
		cmd.MarkFlagsMutuallyExclusive(stockLayoutFlag, name)
	}
	return layout
}

func (a *app) stateLayout(cmd *cobra.Command, out *result, r sales.Roll, layout ledger.Layout, by *act) error {
	if layout != ledger.SharedLayout && layout != ledger.SeparateLayout {
		return usageError(cmd, errors.New("--stock-layout is shared if one stock row serves all versions of a SKU, and separate if each version has its own"))
	}
	choice := sales.RolledSales{ActivityID: r.ActivityID, SKUs: r.TimesOf}
	if cmd.Flags().Changed("version") {
		choice.Version = &r.To
	}
	return a.withScopes(cmd, func(ctx context.Context, svc *services.Services, _ config.Config) error {
		chains, err := svc.Sales.StateLayout(ctx, choice, layout, by.actor, by.reason)
		if err != nil {
			return err
		}
		layouts := layoutsOf(chains)
		return out.print(struct {
			Schema     int          `json:"schema"`
			ActivityID string       `json:"activity_id"`
			Layouts    []layoutView `json:"stock_layouts"`
		}{1, r.ActivityID, layouts}, func() error { return printLayouts(a.stdout, layouts) })
	})
}

// layoutView is the stock layout of a rolled SKU in JSON.
type layoutView struct {
	SKUID    string  `json:"sku_id"`
	Versions []int64 `json:"versions"` // that rolls have joined
	Layout   string  `json:"layout"`   // shared, separate or unknown
}

func layoutsOf(chains []pgstore.RolledChain) []layoutView {
	views := make([]layoutView, len(chains))
	for i, c := range chains {
		views[i] = layoutView{SKUID: c.Newest.SKUID, Layout: c.RecordedLayout().String()}
		for _, v := range c.Chain {
			views[i].Versions = append(views[i].Versions, v.Number)
		}
	}
	return views
}

// readLayouts only warns of a failure, because the layouts are a detail of the command's output.
func (a *app) readLayouts(ctx context.Context, svc *services.Services, choice sales.RolledSales) []layoutView {
	chains, err := svc.Sales.StockLayouts(ctx, choice)
	if err != nil {
		a.warn(fmt.Sprintf("the stock layout is not shown: %v", err))
		return nil
	}
	return layoutsOf(chains)
}

// printLayouts prints one line for each layout that occurs. After a table it goes to standard error, because scripts read the rows.
func printLayouts(w io.Writer, layouts []layoutView) (err error) {
	skus := map[string][]string{}
	for _, v := range layouts {
		skus[v.Layout] = append(skus[v.Layout], v.SKUID)
	}
	for _, line := range []struct {
		layout  ledger.Layout
		meaning string
	}{
		{ledger.SharedLayout, "one row serves all versions"},
		{ledger.SeparateLayout, "each version has its own row"},
		{ledger.UnknownLayout, "you can state it with `scope roll --stock-layout`"},
	} {
		if ids := skus[line.layout.String()]; len(ids) > 0 {
			note := fmt.Sprintf("Stock layout %s (%s): SKU %s", line.layout, line.meaning, tabular.PrintableLines(strings.Join(capped(ids), ", ")))
			_, failure := fmt.Fprintln(w, tabular.Wrap(note, tabular.TerminalWidth(w)))
			err = errors.Join(err, failure)
		}
	}
	return err
}
