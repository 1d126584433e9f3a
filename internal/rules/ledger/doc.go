// Package ledger works out how many units a SKU can offer, across the versions that rolls have joined. It does no I/O.
//
// # One version, one row
//
// Redis offers no more than the shop's stock row has free, and no more than operators have put on sale. Suppose that a sale
// has 40 active orders, that 5 cancelled ones still hold their units in Redis, and that staff have sold 3 units by hand:
//
//	term         meaning                                        example
//	units        what Redis was given, with all adjustments     100
//	row          the shop's total and its counter of sold ones  100/43
//	free         total - sold                                   57
//	difference   sold - orders                                  3
//	holding      units that cancelled orders keep in Redis      5
//	offered      units - orders, once those 5 are returned      60
//	gap          free - offered                                 -3
//
// [Sale.Plan] closes the gap. If it is negative, that many units are the excess, and go off sale in one of two ways:
//
//   - Withheld units match the difference. The daemon books it, withholds them, and puts them back once the row has them.
//   - Followed units match a lower total. Taking them off sale and putting them back both need a [Permission].
//     Only a few units that cancelled orders hold need none, since no buyer loses them. Those are written off: see write_offs.go.
//
// A positive gap first restores withheld units, and then followed ones. What the total has beyond the units is the surplus.
// The part of it that restores nothing is a delivery, which only an operator puts on sale.
//
// Rarely, some units are idle, or orders were moved between SKUs: see [Sale]. Neither kind is offered.
//
// A shop that never rolls needs no more than this, and planner.go.
//
// # After a roll
//
// A roll closes a version, and gives its unsold units to a successor. The versions that rolls have joined are a [Chain].
// Its [Layout] says whether each version has a stock row of its own, or all share one. [Chain.Shares] divides a shared row,
// so that the rules see one row per version. The reference layout is that of shop.stock, the only table that the daemon may change.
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
// The last two lines show the plan of `--follow`. The doubt returns in the last line because the ledger keeps no history of
// the rows: the new total had not fallen when the five units were repaid, so its later fall only hid the doubt.
// `--add 5` ends it. A shop that moves the units together with the payment has no doubt.
//
// Sales without an order neither end nor hide a doubt. If staff sell five units by hand after the third line, the new row
// reads 80/5: the plan lowers Redis to 70, and five units are still doubtful.
//
// # Moves
//
//	term        meaning                                                   example
//	kept        a rolled version's units that its successor did not get   20 in line 1, 25 once 5 are repaid
//	debt        its active orders beyond those                            5 in line 2, until they are repaid
//	overdraft   what the old rows have sold beyond their totals           5 in line 2
//	doubt       units of late payments that the newest total may still    5 from line 3 on
//	            have, beyond the overdraft
//	doubtful    the part of the doubt that is in the surplus              5 in lines 3 and 7
//	unused      its kept units that no order has                          5 in line 5
//	arrived     unused units that the newest row has gained               5 in line 6
//	room        how many more orders the whole chain can serve            75 in line 3
//
// The newest version repays a debt without an operator. Unused units can be carried to it. Any other change follows the shop.
// [Sale.Plan] lists these moves. It explains a positive gap in this order, so that a sale report counts each unit once:
//
//  1. Carried: the arrived units. That is why the example's sixth line has no doubt.
//  2. Restored: withheld and followed units.
//  3. Doubtful.
//  4. Delivered: the rest.
//
// Unused units that no row shows are in no plan, and [Chain.InNoRow] names them for a count. If the shop left them out
// during the roll, a later surplus of exactly their number is carried, and any other is delivered. This chooses only the
// label of a delivery, whose units `--follow` offers either way.
//
// A row that has also served earlier rounds counts without their sales: see [Chain.EarlierSales].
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
// room is an oversale, unless late payments cause it and the shop has their goods: see [Chain.CoversExcess].
//
// # Limits
//
// A false total that no repayment reveals passes for a delivery. An archived order can hide a late payment that no
// counter shows. A write-off and a false raise of the same size cancel out, and leave no doubt.
package ledger
