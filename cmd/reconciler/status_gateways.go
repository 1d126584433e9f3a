package main

import (
	"github.com/jedib0t/go-pretty/v6/table"

	"github.com/seckill/reconciler/internal/gatewayreport"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/texts/tabular"
)

func (a *app) addGateways(sheet *tabular.Sheet, fleet gatewayreport.Fleet, all bool) {
	if len(fleet.Instances) == 0 {
		return
	}

	instances, more := firstRows(fleet.Instances, all)

	var rows []table.Row
	for _, g := range instances {
		rows = append(rows, table.Row{
			g.Name, g.Version, a.stamp(g.StartedAt), texts.Label(g.State),
			texts.Label(g.Postgres.State), texts.Label(g.Broker.State), g.Answers.Total(), g.Answers.Failed(),
		})
	}

	sheet.Table(table.Row{"GATEWAY", "VERSION", "STARTED", "STATE", "POSTGRESQL", "ROCKETMQ", "CALLS", "FAILED"}, rows)
	addMore(sheet, more, "--all")

	for _, g := range instances {
		for _, p := range g.Problems {
			sheet.Line(texts.Say("labelled", "label", g.Name, "text", texts.Named(texts.Cause(p.Cause), p.Detail)))
		}
	}

	answers := fleet.Answers
	sheet.Line(texts.Say("status.gateway_answers", "minutes", gatewayreport.Window.Minutes(),
		"purchases", answers.Purchases, "lookups", answers.Lookups, "pages", answers.Pages, "refused", answers.Refused))
	sheet.Gap()
}
