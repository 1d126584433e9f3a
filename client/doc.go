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
// Every request counts as a retry unless [Request].FirstAttempt is set. A retry is refused only after Redis has shown
// that it holds no unit in any version that the source knows. So a winner who retries hears that they won, also after a
// roll. A first attempt costs Redis less, but set FirstAttempt only if the request_id cannot have been sent before.
//
// # Catalogs
//
// A [RedisCatalog] derives each version's secret from your key. The first requests for a new or idle SKU wait up to two
// seconds for one shared read. Activities that you do not name are NOT_ON_SALE.
//
//   - Reads for unknown SKUs are rate-limited, so a flood of made-up ones can delay a new SKU, but not one that is selling.
//     [Activity].SKUs answers NOT_ON_SALE for all others without a read.
//   - A SKU that a roll skipped answers from its last version. Without [Options].Orders, the gateway finds that version
//     only if it has read it before, or if it is among the 99 versions below the current one.
//   - To change the key, deploy [Activity].NewKeys to all gateways, and then open that version. Nothing detects a gateway
//     that keeps the old key.
//   - The version never goes down. Restart the gateways if you reset both Redis and PostgreSQL to an earlier one.
//
// A listed [Catalog] needs [Catalog.Follow], which reports a current version that is not listed, and a bucket count that
// differs from Redis. If Redis has no bucket count, it detects only one that is too low. A [ScopeSource] of your own must
// also be a [VersionSource], or a retry does not find its reservation in another version.
//
// With [Options].Orders, a sale that Redis lacks can get a final answer. An unregistered sale stays SYSTEM_BUSY while
// Redis has it or a listed catalog includes it, and [Options].Logger gets the cause.
//
// # Admission control
//
//   - Concurrency limit. Calls in flight are limited per Redis node, depending on its latency. The limit starts at one,
//     so a sudden burst waits a few round trips. Up to about 80 requests per second bypass it.
//   - Queue. A bucket's queue holds 65,536 requests. Further ones fail with [KindOverloaded].
//   - Send backlog. If you send from a queue, [MessageOptions].SendRoom keeps requests waiting while it is full. They are
//     shed after QueueWait, unless a shorter MaxSendWait lets them reserve anyway. [Result].ReservedAt tells how old a
//     message is.
//   - Sold-out hint. After a SOLD_OUT, first attempts are refused locally for 200 to 400 ms. A release clears the
//     hint through Pub/Sub.
//   - Retry check. In a crowd at a sold-out bucket, retries wait up to 20 ms to share one read, which starts after they
//     arrived. If the node is a master, and the bucket is on sale and empty, they get a local SOLD_OUT.
//   - Shared refusals. While a bucket is not selling, one request of a crowd goes to Redis every 25 to 100 ms. The
//     first attempts that arrived before it was sent get its refusal too.
//   - Fail fast. If Redis responds to neither attempt of a call, the bucket's queued requests fail as unreachable.
//   - Circuit breaker. Failures such as OOM stop a SKU on this gateway. It answers SYSTEM_BUSY until a trial call
//     succeeds, starting after [Options].Cooldown.
//
// These requests run the script despite the retry check:
//
//   - One with a stored result, a reservation, a user key, or an attempt of unknown outcome on this gateway.
//   - One per bucket every 300 ms, so that rebalancing sees the demand.
//   - A repeat of one of the gateway's last 500,000 local SOLD_OUT answers, so that its app gets a final one. While the
//     scripts cannot keep up, repeats may run them for only a quarter of the time. During the other three quarters, a
//     repeat gets a local SOLD_OUT again.
//
// Local refusals are not stored, so [Gateway.Lookup] does not find them. A negative [Options].SoldOutTTL disables the
// hint, Pub/Sub, the retry check and shared refusals. go-redis hooks see the context values of a pipeline's first request.
//
// # Timeouts
//
// [Options].Budget bounds each attempt, from when it is sent. Reserve makes at most two, and a repeated request also
// reads its reservation. These worst cases include connecting and the retry check:
//
//	options          longest wait in the queue   worst case of Reserve
//	defaults         1 s                         1.12 s
//	QueueWait        QueueWait                   QueueWait plus three budgets
//	QueueWait: -1    no queue, and no limit      three budgets
//
// Keep your HTTP timeouts above that. Set QueueWait to five seconds above about 5,000 units per Redis node, if CPU is short,
// or if round trips exceed 30 ms. Raise Budget from its 40 ms if round trips exceed half of it, because a second attempt
// then has no time to connect, or if over 120 gateways share a node. Give all gateways of a node the same one: a longer
// timeout, such as the gateway service's 250 ms, allows a backlog in Redis in which attempts of the others time out.
//
// A QueueWait of at most twelve budgets may end before the concurrency limit has grown. Then up to 512 requests that
// have waited for half of it are sent despite the limit, unless Redis seems overloaded or a crowd is still arriving.
//
// The worst cases exclude a retry's reads of other versions, and the reads for a sale that Redis lacks. Each of these
// waits at most QueueWait or three budgets, whichever is longer, and the latter gets at least 250 ms. Stalls of the
// gateway's own process, such as a CPU limit or a GC pause, count toward the wait in the queue, but not toward Budget.
//
// The caller's context ends only its own wait in the queue. A request that was not sent has reserved nothing, and a sent
// request always returns its result. The repeat of a purchase that has an order waits up to 400 ms more, for [Options].Orders.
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
//
// Scripts use the PipelinePoolSize pool, then the PoolSize pool. Use a separate client for SCAN. Lookups and product
// pages share pipelines on at most four connections per node. A [RedisCatalog] uses up to three more, and reads of
// Redis's clock two.
//
// Set DB to the daemon's redis.db, and pass its redis.key_prefix to the catalog's SetKeyPrefix, [Options].KeyPrefix and
// [ConsumerOptions].KeyPrefix. A missing permission can abort a script halfway; that request is never accepted. To rotate
// a password without a restart, set CredentialsProvider.
//
// While a bucket's slot migrates, its buyers get SYSTEM_BUSY, so migrate slots before the sale. All shards behind one
// proxy address share one concurrency limit, so under heavy load a hung shard delays the others until its first calls
// time out.
//
// # Failovers
//
// Connections are renewed within a minute (ConnMaxLifetime), so they follow a DNS name to the new master even if the old
// one is still up. After an idle minute, the first requests must reconnect. go-redis also closes old connections while
// DNS or Redis refuses new ones. ConnMaxLifetime: -1 avoids both. With Sentinel, connections last until it announces a
// new master.
//
// A lookup or a retry that reads a replica gets SYSTEM_BUSY instead of NOT_FOUND. That, or a READONLY reply, renews all
// connections of the client once their calls have finished. [NewGateway] and [NewConsumer] add a go-redis hook for this;
// connections that were opened before are closed one at a time. A gateway that has met a replica sells nothing until it
// reaches a master. Keep replica-read-only yes: a writable replica sells until a lookup or a new connection reveals it.
package client
