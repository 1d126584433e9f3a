package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/view"
)

const forceUsage = "go ahead although the dates or the version number look mistyped, or the sale on offer is not this database's"

// checkCreation makes every check that comes before a creation. A dry run also prints the preview.
func (a *app) checkCreation(ctx context.Context, m *sales.Manager, out *result, specs []sales.Spec, dryRun, force bool) error {
	preview, err := m.Preview(ctx, specs)
	if err == nil && dryRun {
		err = printPreview(out, preview)
	}
	if err != nil {
		return err
	}
	if err := a.refuseMistakes(preview.Mistakes, force); err != nil {
		return err
	}
	if err := a.confirmSlips(ctx, preview.Slips, force || dryRun); err != nil {
		return err
	}
	warnings, err := m.Warnings(ctx, specs)
	a.warn(warnings...)
	return err
}

// checkRoll looks for typing errors in a roll.
func (a *app) checkRoll(ctx context.Context, m *sales.Manager, r sales.Roll, force bool) error {
	preview, err := m.PreviewRoll(ctx, r)
	if err != nil {
		return err
	}
	a.warn(preview.Notes...)
	if err := a.refuseMistakes(preview.Mistakes, force); err != nil {
		return err
	}
	return a.confirmSlips(ctx, preview.Slips, force)
}

// refuseMistakes fails on what certainly does harm. With force they are warnings.
func (a *app) refuseMistakes(mistakes []string, force bool) error {
	if force || len(mistakes) == 0 {
		a.warn(mistakes...)
		return nil
	}
	return errors.New(strings.Join(mistakes, "\n") + "\nNothing was changed. If you do mean it, add --force")
}

func printPreview(out *result, p sales.Preview) error {
	var rows []table.Row
	for _, o := range p.Offers {
		v := o.Version
		rows = append(rows, table.Row{v.ActivityID, v.SKUID, v.Version, v.Total, v.Buckets, stamp(v.StartsAt), stamp(v.EndsAt), orDash(o.Before.Words()), buyersWouldSee(o)})
	}
	return out.print(view.OfCreation(p, true), func() error {
		header := table.Row{"ACTIVITY", "SKU", "VERSION", "UNITS", "BUCKETS", "STARTS", "ENDS", "NOW", "BUYERS WOULD SEE"}
		return errors.Join(out.table("", header, rows), out.line("\ndry run: nothing was created"))
	})
}

// buyersWouldSee counts from now, which shows a wrong zone or year better than a date does.
func buyersWouldSee(o sales.Offer) string {
	switch o.After {
	case stores.OnSale:
		return "on sale at once, for " + roughly(time.Until(o.EndsAt))
	case stores.NotStarted:
		return "on sale in " + roughly(time.Until(o.StartsAt)) + ", for " + roughly(o.EndsAt.Sub(o.StartsAt))
	case stores.NotCurrent:
		return "nothing: a higher version replaces it"
	default:
		return o.After.Words()
	}
}

func roughly(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d >= 3*day:
		return fmt.Sprintf("%d days", d.Round(day)/day)
	case d >= time.Minute:
		return config.FormatDuration(d.Round(time.Minute))
	default:
		return d.Round(time.Second).String()
	}
}

// availabilities asks Redis whether buyers can buy. Without Redis the registry is still worth listing.
func (a *app) availabilities(ctx context.Context, scopes []pgstore.RegisteredScope) []stores.Availability {
	if len(scopes) == 0 {
		return nil
	}
	all := slices.Repeat([]stores.Availability{stores.Unknown}, len(scopes))
	redis, err := stores.OpenRedis(ctx, a.current.Config.Redis)
	if err == nil {
		defer redis.Close()
		all, err = (&sales.Manager{Redis: redis.Store}).Availabilities(ctx, scopes)
	}
	if err != nil {
		a.warn("cannot tell what is on sale: " + err.Error())
	}
	return all
}
