package adopt

import (
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/setup/check/ordertable"
	"github.com/seckill/reconciler/internal/texts"
)

// No write that works before adoption may fail afterwards, unless the plan has said so. What holds for every shop is
// listed in [ImpactFile]. What this shop's schema or data make likely is a question, which blocks `adopt apply`.
// What they only make possible is a warning, so that unattended installations keep working.

// acknowledgeRefusals is for a RocketMQ MessageListenerOrderly.
const acknowledgeRefusals = `    try { createOrder(message); } catch (SQLException e) {
        String state = e.getSQLState();
        boolean unique = "23505".equals(state);
        if ("SK001".equals(state) || "SK002".equals(state) || (unique && reservationHasOrder(message))) {
            // acknowledge
        } else if ("SK004".equals(state)) { // from the commit
            refuse(message, "sale_is_full"); // then acknowledge
        } else if ((unique && buyerHasActiveOrder(message)) || outOfStock(e)) {
            refuse(message); // then acknowledge
        } else {
            return ConsumeOrderlyStatus.SUSPEND_CURRENT_QUEUE_A_MOMENT;
        }
    }`

// A consequence is something that changes for the shop's own programs.
type consequence struct {
	summary texts.Text // one line; zero if it cannot stop orders
	details texts.Text // an item of a Markdown list
	java    string
}

func (p Plan) consequences() (all []consequence) {
	if !p.addition && p.Consumer == "" {
		all = consequencesForConsumer()
	}

	if !p.addition {
		all = append(all, consequencesForOrders(p.Found.Mapping)...)
	}

	if p.Stock != "" {
		all = append(all, consequence{summary: texts.Say("adopt.risk_stock"), details: texts.Say("adopt.impact_stock")})
	}

	return all
}

func consequencesForConsumer() []consequence {
	return []consequence{
		{summary: texts.Say("adopt.risk_grant"), details: texts.Say("adopt.impact_grant")},
		{details: texts.Say("adopt.impact_place_order")},
		{summary: texts.Say("adopt.risk_refusals"), details: texts.Say("adopt.impact_refusals"), java: acknowledgeRefusals},
		{details: texts.Say("adopt.impact_rule")},
	}
}

func consequencesForOrders(m *ordertable.Mapping) []consequence {
	id := m.Fields[ordertable.ReservationID].String()
	all := []consequence{
		{summary: texts.Say("adopt.risk_id", "column", id), details: texts.Say("adopt.impact_id", "column", id)},
		{summary: texts.Say("adopt.risk_transactions"), details: texts.Say("adopt.impact_transactions")},
		{details: texts.Say("adopt.impact_cost")},
	}

	if len(addedColumns(m)) > 0 {
		table := m.Table.Name
		all = append(all, consequence{summary: texts.Say("adopt.risk_columns", "table", table), details: texts.Say("adopt.impact_columns", "table", table)})
	}

	if columns := unparsedJSON(m); columns != "" {
		all = append(all, consequence{summary: texts.Say("adopt.risk_json", "columns", columns), details: texts.Say("adopt.impact_json", "columns", columns)})
	}

	return append(all,
		consequence{summary: texts.Say("adopt.risk_rename"), details: texts.Say("adopt.impact_rename")},
		consequence{summary: texts.Say("adopt.risk_schema"), details: texts.Say("adopt.impact_schema")})
}

// Risks has one line for each consequence that can stop orders. [ImpactFile] has the details.
func (p Plan) Risks() (lines []texts.Text) {
	for _, c := range p.consequences() {
		if !c.summary.IsZero() {
			lines = append(lines, c.summary)
		}
	}

	return lines
}

func (p Plan) addImpact(d *draft) {
	all := p.consequences()
	if len(all) == 0 {
		return
	}

	language := texts.Language(p.Settings.Config.Language)
	paragraphs := []string{texts.Say("adopt.impact").In(language)}
	for _, c := range all {
		paragraphs = append(paragraphs, c.details.In(language))
		if c.java != "" {
			paragraphs = append(paragraphs, "    ```java\n"+c.java+"\n    ```")
		}
	}

	d.content[ImpactFile] = strings.Join(paragraphs, "\n\n") + "\n"
}

// unparsedJSON names the columns of type json that the plan reads. Unlike jsonb, it stores text that its operators reject.
func unparsedJSON(m *ordertable.Mapping) string {
	var names []string
	for _, v := range m.Fields {
		if v.Column.Type == "json" {
			names = append(names, v.Table.Name+"."+v.Column.Name)
		}
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ", ")
}

// questionsOnWrites asks about writes that the shop can make today, and that the installation may refuse.
func questionsOnWrites(m *ordertable.Mapping, db database) (questions []texts.Text) {
	id := m.Fields[ordertable.ReservationID].String()
	questions = questionsOnNumber(m)
	if n := m.WithSeveralOrders(); n > 0 {
		questions = append(questions, texts.Say("adopt.mark_several_orders", "count", n, "table", m.Table.Name))
	}
	if len(m.Placeholders) > 1 {
		questions = append(questions, texts.Say("adopt.mark_placeholders", "column", id, "values", strings.Join(m.Placeholders, ", ")))
	}
	if m.SharedColumn {
		questions = append(questions, texts.Say("adopt.mark_shared_column", "column", id))
	}
	if m.OtherValuesUnread {
		questions = append(questions, texts.Say("adopt.mark_values_unread", "column", id))
	}
	if len(addedColumns(m)) > 0 && db.TriggersExpandRows {
		questions = append(questions, aboutShopTriggers(m, db))
	}
	return questions
}

func warningsOnWrites(m *ordertable.Mapping, db database) (warnings []texts.Text) {
	if len(addedColumns(m)) > 0 && db.ShopTriggers != "" && !db.TriggersExpandRows {
		warnings = append(warnings, aboutShopTriggers(m, db))
	}
	if db.Publications != "" {
		warnings = append(warnings, texts.Say("adopt.mark_publications", "publications", db.Publications))
	}
	return warnings
}

func aboutShopTriggers(m *ordertable.Mapping, db database) texts.Text {
	return texts.Say("adopt.mark_shop_triggers", "table", m.Table.Name, "triggers", db.ShopTriggers)
}

func questionsOnNumber(m *ordertable.Mapping) []texts.Text {
	number := m.Fields[ordertable.OrderID]
	if !number.Column.Nullable || number == m.Fields[ordertable.ReservationID] {
		return nil
	}
	if key := number.Table.RowKey(); len(key) > 0 {
		return []texts.Text{texts.Say("adopt.mark_nullable_number", "column", number.String(), "key", strings.Join(key, ", "))}
	}
	return []texts.Text{texts.Say("adopt.mark_number_without_key", "column", number.String())}
}
