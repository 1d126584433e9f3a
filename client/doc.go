// Package client implements the flash sale data contract for gateways and order consumers.
//
// # Gateway
//
//	request ─▶ Reserve ─▶ accepted ─▶ Result.Message ─▶ your producer ─▶ MarkEnqueued
//	             │                                          └─ timeout ─▶ MarkSendUnknown
//	             ├─▶ refused: tell the user Result.State
//	             └─▶ an error: tell the user what ResponseTo returns
//
// The refusals are SOLD_OUT, USER_ALREADY_RESERVED, ORDER_CANCELLED, ACTIVITY_NOT_STARTED, ACTIVITY_ENDED,
// ACTIVITY_NOT_ACTIVE and VERSION_MISMATCH. A refusal is final for its request_id, unless [Result].Local is set.
//
// [Gateway.Reserve] derives its ids from the request. If a reply is lost, it asks once more with the same ids and
// then returns a [*BusyError]. A unit may have been taken. The user finds it by repeating the request_id, and
// otherwise the daemon does.
//
// A gateway may crash at any point, and the daemon finishes its work. So a gateway never releases a unit, never
// tries a second bucket, and never takes a timeout to mean "not done".
//
// # The queue
//
// At ordinary rates Reserve calls Redis at once. In a rush, the gateway limits its calls in flight to each Redis node,
// and the other requests wait in their bucket's queue. They leave it in pipelines. Once the bucket is sold out or not
// selling, the gateway refuses them itself.
//
// A request that has waited for [Options].QueueWait is shed: it fails with [KindOverloaded], and has reserved nothing.
// The wait should exceed the time that the stock takes to sell out, so set it to five seconds for a large sale.
//
// Set [Request].Retry whenever a request_id may have been sent before. Such a request is refused only after Redis has
// shown that it holds no unit in any version that the source knows. So a winner who retries hears that they won, also
// after a roll.
//
// # Consumer
//
// In this order, for each message:
//
//	m, err := client.ParseMessage(body)      // malformed: do not acknowledge
//	begin
//	claim, err := consumer.Claim(ctx, tx, m, orderID)
//	  claim.Won          insert the order, deduct the stock, commit
//	  claim.Ordered()    roll back: the order claim.OrderID is there
//	  claim.Excluded()   roll back: no order may be created any more
//	  no stock           roll back, then consumer.Reject in a transaction of its own,
//	                     which tells the claim in force as well
//	consumer.MarkOrderCreated or consumer.MarkRejected, after the commit
//	acknowledge, even if the mark failed
//
// PostgreSQL decides and Redis follows. The daemon repairs a crash between the commit and the mark. The trigger of
// install_order_fence is the last defence; [ClaimError] explains its errors.
//
// # Redis clients
//
// [Connect] finds out whether Redis is a single server or a cluster, and turns off go-redis's retries: by default it
// repeats a script whose reply was lost up to three times. [NewGateway] and [NewConsumer] refuse such a client with
// [lua.ErrUnsafeClient].
package client
