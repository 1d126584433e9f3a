// Package ledger works out how many units a SKU can offer, across the versions that rolls have joined. It does no I/O.
//
// # The rule
//
//  1. A SKU's free stock is total minus sold, added up over its stock rows. "Sold" is the row's counter or its active
//     orders, whichever is greater. If the old rows add up below zero, that overdraft comes out of the newest row.
//  2. Redis offers no more than the free stock, and no more than operators have put on sale. `--follow` offers the rest.
//  3. Units that went to late payments are doubtful, unless the table shows that they left the newest row. They stay off
//     sale until an operator has counted them and runs `--add`.
//  4. Buyers draw on the newest row only. Free units in old rows are named until the shop moves them.
//
// With a stock view, rule 3 is the only guess about stock, and it can only hold units back. Without one, the orders
// decide: a rolled version gives up at most one unit per cancelled order, ever.
//
// # Example
//
// A sale of 100 units rolls after 20 are sold. Then five buyers whose orders were cancelled pay late.
//
//	event                                  rows (total/sold)  plan                   Redis
//	The sale rolls.                        20/20  80/0                               80
//	The payments overdraw the old row.     20/25  80/0        repay 5                75
//	The shop raises only the old total.    25/25  80/0        5 are doubtful         75
//	It counts, and lowers the new total.   25/25  75/0                               75
//	Five old orders are cancelled.         25/20  75/0        5 are in the old row   75
//	The shop moves them to the new row.    20/20  80/0        carry 5                80
//	Ten more are delivered.                20/20  90/0        follow 5, doubt 5      85
//
// The doubt returns in the last line because the ledger keeps no history of the rows: the new total had not fallen when
// the five units were repaid. `--add 5` ends it. A shop that moves the units together with the payment has no doubt.
//
// Only a lower total or `--add` ends a doubt. If staff sell five units without an order after the third line, the new row
// reads 80/5: the plan lowers Redis to 70, and five units are still doubtful.
//
// # Moves
//
// A rolled version keeps the units that its successor did not get. If its orders exceed them, it has a debt, which the
// newest version repays without an operator. If they fall short, the unused units can be carried to the newest version.
// Any other change follows the shop. [Sale.Plan] lists these moves. It explains the newest row's free units that Redis
// does not offer in this order, so that a sale report counts each unit once:
//
//  1. Carried: unused units that have left an old row. That is why the example's sixth line has no doubt.
//  2. Restored: units that were withdrawn to match the shop.
//  3. Doubtful.
//  4. Delivered: the rest.
//
// Unused units that no row shows are in no plan, and [Chain.InNoRow] names them for a count. If the shop left them out
// during the roll, a later surplus of exactly their number is carried, and any other is delivered. This chooses only the
// label of a delivery, whose units `--follow` offers either way.
//
// A row that has also served earlier rounds counts without their sales: see [Chain.DeductEarlierSales].
// One that shows only its free units counts as if it held exactly the sale's quota: see [Chain.Surplus].
//
// # Oversales
//
// A changed total alone neither causes an oversale nor ends one. Each version has units that are certain (low) and units
// that are possible (high), such as those withdrawn only to match the shop. The rows decide between these bounds:
//
//	stock = max(Σlow, min(Σhigh, Σ(total − sold without an order)))
//	room  = stock − Σactive orders
//
// In the example's third line, both bounds are 25 + 75 and the rows show 105, so the room is 100 − 25 = 75. A negative
// room is an oversale.
//
// # Limits
//
// A false total that no repayment reveals passes for a delivery. An archived order can hide a late payment that no
// counter shows. A write-off and a false raise of the same size cancel out, and leave no doubt.
package ledger
