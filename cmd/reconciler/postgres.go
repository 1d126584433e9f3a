package main

import (
	"cmp"
	"context"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/pgauthority"
	"github.com/seckill/reconciler/internal/services"
)

func newPostgres(a *app) *cobra.Command {
	cmd := group("postgres", "Show or set the authoritative PostgreSQL server",
		`Redis records which PostgreSQL server holds each bucket's claims. After a failover the
daemon resumes automatically. On any other server or database, or on an earlier timeline,
it does nothing until an operator confirms that the orders are there.`,
		newPostgresShow(a), newPostgresDesignate(a))
	cmd.Example = "  reconciler postgres show"
	return cmd
}

func newPostgresShow(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "show",
		Short: "Compare the server at postgres.url with the one recorded in Redis",
		Long: `Shows the server's name, and the server recorded in Redis for each live bucket. It changes
nothing.

Exit status: 0 this server is authoritative, 3 it is not, or a bucket could not be read.`,
		Example: "  reconciler postgres show",
		Args:    args(),
	}
	out := outputFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return a.withScopes(cmd, func(ctx context.Context, svc *services.Services, _ config.Config) error {
			return showAuthority(ctx, svc, out, "This server is authoritative.")
		})
	}
	return cmd
}

func newPostgresDesignate(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "designate NAME",
		Short: "Confirm that this PostgreSQL server now holds the shop's orders",
		Long: `Run this after a move, upgrade or restore, once no consumer writes to the old server. NAME
is the server at postgres.url, as printed by "reconciler postgres show". Check carefully:
units whose orders are missing from this server will be released and sold again.

All other servers, and all earlier copies of this one, immediately stop being
authoritative. Releases resume once the daemon has re-fenced the released reservations.
The command requires the role seckill_operator, works in either mode, and is safe to
repeat. Point gateway.postgres_url at this server too, and restart the gateways.`,
		Example: `  reconciler postgres designate 7423150918264403512/shop --reason "upgrade to 18"`,
		Args:    args("NAME"),
	}
	by := actFlags(cmd)
	out := outputFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return a.withScopes(cmd, func(ctx context.Context, svc *services.Services, _ config.Config) error {
			if err := svc.Postgres.Designate(ctx, svc.Redis, args[0], by.actor, by.reason); err != nil {
				return err
			}
			return showAuthority(ctx, svc, out, "This server is authoritative. Releases resume once the daemon, or `reconciler run --once`, has re-fenced the released reservations.")
		})
	}
	return cmd
}

// authorityView is the JSON of `postgres show`.
type authorityView struct {
	Schema  int                `json:"schema"`
	Name    string             `json:"name"`
	Server  pgauthority.Server `json:"server"`
	Decides bool               `json:"decides"`
	Scopes  []noteView         `json:"scopes"`
}

type noteView struct {
	Scope string              `json:"scope"`
	Noted *pgauthority.Server `json:"noted"` // null: no authority record, or none that can be read
	Error string              `json:"error,omitempty"`
}

// showAuthority prints which server decides, and ends with the conclusion if it is this one.
func showAuthority(ctx context.Context, svc *services.Services, out *result, conclusion string) error {
	st, err := svc.Postgres.ReadLiveAuthorityRecords(ctx, svc.Redis)
	if err != nil {
		return err
	}
	objection := cmp.Or(st.Err(), st.Unread())
	v := authorityView{Schema: 1, Name: st.Name, Server: st.Server, Decides: objection == nil, Scopes: []noteView{}}
	var rows []table.Row
	for i, r := range st.Readings {
		scope, names := noteView{Scope: st.Scopes[i].Tag()}, r.Names()
		if note, ok := r.Record(); ok {
			scope.Noted = &note.Server
			if note.Server == st.Server {
				names = "this server"
			}
		}
		if r.Err != nil {
			scope.Error, names = r.Err.Error(), "could not be read"
		}
		v.Scopes, rows = append(v.Scopes, scope), append(rows, table.Row{scope.Scope, names})
	}
	err = out.print(v, func() error {
		if err := out.line("postgres.url points at %s (%s)\n", st.Name, st.Server); err != nil {
			return err
		}
		if err := out.table("no live bucket is registered here", table.Row{"SCOPE", "AUTHORITATIVE SERVER"}, rows); err != nil || !v.Decides {
			return err
		}
		return out.line("\n%s", conclusion)
	})
	if err == nil && objection != nil {
		return &verdict{exitIncomplete, objection}
	}
	return err
}
