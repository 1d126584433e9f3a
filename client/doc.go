// Package client is how a gateway and an order consumer keep the data contract
// of a flash sale without writing it again.
//
// # Gateway
//
//	request ─▶ Reserve ─▶ accepted ─▶ Result.Message ─▶ your producer ─▶ MarkEnqueued
//	             │                                          └─ time-out ─▶ MarkSendUnknown
//	             ├─▶ codes 10–15: an answer, final for its request_id
//	             └─▶ an error: fail closed, [ResponseTo] says what to tell the user
//
// [Gateway.Reserve] derives its ids from the request. If a reply is lost, it asks once more with the same ids and
// then returns a [*BusyError]. A unit may have been taken. The user finds it by repeating the request_id, and
// otherwise the daemon does.
//
// A gateway may crash at any point, and the daemon finishes its work. So a gateway never releases a unit, never
// tries a second bucket, and never takes a time-out to mean "not done".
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
//	acknowledge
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
