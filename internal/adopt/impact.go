package adopt

import (
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/check/ordertable"
	"github.com/seckill/reconciler/internal/texts"
)

// No write that works before adoption may fail afterwards, unless the plan has said so. What holds for every shop is
// listed by [Plan.Impact]. What this shop's schema or data make likely is a question, which blocks `adopt apply`.
// What they only make possible is a warning, so that unattended installations keep working.

// What the trigger adds, in microseconds. A plan only reads, so these are the benchmark's figures.
const (
	orderCost   = 250 // to the whole transaction
	paymentCost = 20
)

// acknowledgeRefusals is for a RocketMQ MessageListenerOrderly.
const acknowledgeRefusals = `    try { createOrder(message); } catch (SQLException e) {
        String state = e.getSQLState();
        boolean unique = "23505".equals(state);
        if ("SK001".equals(state) || "SK002".equals(state) || (unique && reservationHasOrder(message))) {
            // acknowledge
        } else if ((unique && buyerHasActiveOrder(message)) || outOfStock(e)) {
            refuse(message); // then acknowledge
        } else {
            return ConsumeOrderlyStatus.SUSPEND_CURRENT_QUEUE_A_MOMENT;
        }
    }`

// Impact lists what will change for the shop's own programs, line by line.
func (p Plan) Impact() []texts.Text {
	m := p.Found.Mapping
	id := m.Fields[ordertable.ReservationID]
	lines := []texts.Text{texts.Say("adopt.impact"), texts.Say("adopt.impact_refusals")}
	for code := range strings.SplitSeq(acknowledgeRefusals, "\n") {
		lines = append(lines, texts.Verbatim(code))
	}
	lines = append(lines,
		texts.Say("adopt.impact_rule"),
		texts.Say("adopt.impact_id", "column", id.String()),
		texts.Say("adopt.impact_transactions"),
		texts.Say("adopt.impact_schema"))
	if p.Stock != "" {
		lines = append(lines, texts.Say("adopt.impact_stock"))
	}
	if len(addedColumns(m)) > 0 {
		lines = append(lines, texts.Say("adopt.impact_columns", "table", m.Table.Name))
	}
	if columns := unparsedJSON(m); columns != "" {
		lines = append(lines, texts.Say("adopt.impact_json", "columns", columns))
	}
	return append(lines, texts.Say("adopt.impact_cost", "order", orderCost, "payment", paymentCost))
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
