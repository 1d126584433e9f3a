package gateway

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/tidwall/gjson"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// click is the body of a call of [pathBuy].
type click struct {
	client.Request
	progress
}

// clickFields are [requestFields], with resume in the place of first_attempt.
var clickFields = [...]string{"activity_id", "sku_id", "user_id", "request_id", "resume", "extra"}

// parseClick marks every request as a retry, because HTTP clients repeat calls silently. Its errors show no value.
func parseClick(body []byte) (c click, err error) {
	var values [len(clickFields)]gjson.Result
	if err := parseFields(body, exampleBody, clickFields[:], values[:]); err != nil {
		return c, err
	}

	resume := values[4]
	if resume.Type != gjson.String && resume.Type != gjson.Null {
		return c, errors.New(`resume: want the text from the latest reply, or "retry"`)
	}

	values[4] = gjson.Result{}
	c.progress = parseProgress(resume.Str)
	c.Request, err = requestOf(values[:], 4)

	return c, err
}

func (c *click) query() client.Query {
	q := client.Query{ActivityID: c.ActivityID, SKUID: c.SKUID, UserID: c.UserID, WasQueued: c.seeks()}
	if c.earlier == "" {
		q.RequestID = c.RequestID
	} else {
		q.ReservationID = c.earlier
	}

	return q
}

// buy answers a call of [pathBuy], and returns the route whose work it has done. The call is counted under that route,
// so alerts and health reports mean the same for both kinds of app. A SYSTEM_BUSY that only makes the app repeat after a
// SOLD_OUT that Redis has not stored, or after NOT_FOUND, counts as that code, because nothing has failed.
func (s *Service) buy(w http.ResponseWriter, r *http.Request) (countAs route, answer response) {
	body, rejection := s.readCall(w, r, client.NextRepeat)
	if rejection != nil {
		return routeReserve, *rejection
	}

	c, err := parseClick(body)
	if err == nil {
		err = checkNumbers(s.backend.customBody, &c.Request)
	}

	if err != nil {
		return routeReserve, reject(http.StatusBadRequest, err.Error())
	}

	s.metrics.buyCalls[c.step].Inc()

	countAs = routeReserve
	if c.step == stepPoll {
		countAs = routeLookup
	}

	ctx := tracedContext(r)
	reply, err := s.backend.buy(ctx, &c)
	answer = s.explain(ctx, c.UserID, reply, err)
	answer.RequestID = c.RequestID

	if answer.status == http.StatusOK {
		c.advance(&answer, time.Now())
	}

	return countAs, answer
}

var codeAlreadyReserved = lua.ReserveUserAlreadyReserved.String()

// buy takes the click's step. If an earlier click of the user holds a unit, it turns to that one.
func (b *backend) buy(ctx context.Context, c *click) (client.Reply, error) {
	if c.step == stepPoll {
		return b.poll(ctx, c)
	}

	reply, version, err := b.reserve(ctx, &c.Request)

	// A click whose own reservation is lost first seeks its own order.
	if lostOwn := c.lost && c.earlier == ""; lostOwn || reply.Code != codeAlreadyReserved {
		return b.preferOrder(ctx, c, version, reply), err
	}

	c.progress = progress{step: stepPoll, setbacks: c.setbacks, earlier: reply.ReservationID}

	return b.poll(ctx, c)
}

func (b *backend) poll(ctx context.Context, c *click) (client.Reply, error) {
	reply, version, err := b.lookup(ctx, c.query())
	return b.preferOrder(ctx, c, version, reply), err
}

// preferOrder replaces a release by the order that a lost click of the buyer has made. An order in another version does
// not count: a shop rejects the buyers of an earlier round as a matter of course. The order is found only if its claim
// names the user, and the claim or the order has the version or the request id.
func (b *backend) preferOrder(ctx context.Context, c *click, version int64, reply client.Reply) client.Reply {
	if reply.Code != string(client.StateReleasing) && reply.Code != string(client.StateReleased) {
		return reply
	}

	sale := reservation.VersionID{ActivityID: c.ActivityID, SKUID: c.SKUID, Version: version}
	if order, found := b.gateway.Load().ActiveOrder(ctx, sale, c.UserID); found {
		return client.ReplyToLookup(c.query(), order, nil)
	}

	return reply
}
