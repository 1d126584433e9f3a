package gateway

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/client"
)

func resumed(body, resume string) string { return plus(body, fmt.Sprintf(`"resume":%q`, resume)) }

func TestBuyAppliesTheAppsTable(t *testing.T) {
	t.Parallel()

	var (
		waits      = client.Reply{Code: "QUEUED", Next: client.NextPoll}
		unstored   = client.Reply{Code: "SOLD_OUT", Next: client.NextStop}
		notFound   = client.Reply{Code: "NOT_FOUND", Next: client.NextStop}
		busy       = client.Reply{Code: "SYSTEM_BUSY", Next: client.NextRepeat}
		busyLookup = client.Reply{Code: "SYSTEM_BUSY", Next: client.NextPoll}
	)

	final := func(code string) client.Reply { return client.Reply{Code: code, Next: client.NextStop, Final: true} }

	for _, tc := range []struct {
		resume    string
		reply     client.Reply
		want      string
		backoffMS int64 // up to twice as much
	}{
		{"", unstored, "SOLD_OUT stop ", 0},
		{"", waits, "QUEUED repeat poll", 0},
		{"", busy, "SYSTEM_BUSY repeat retry.1", 250},
		{"retry", unstored, "SYSTEM_BUSY repeat retry.1", 250},
		{"retry", final("SOLD_OUT"), "SOLD_OUT stop ", 0},
		{"retry.1", busy, "SYSTEM_BUSY repeat retry.2", 500},
		{"retry.4", busy, "SYSTEM_BUSY repeat retry.4", 4000},
		{"retry.4", waits, "QUEUED repeat poll", 0},
		{"poll", waits, "QUEUED repeat poll", 0},
		{"poll", busyLookup, "SYSTEM_BUSY repeat poll.1", 250},
		{"poll", notFound, "SYSTEM_BUSY repeat lost.1", 250},
		{"poll", final("NOT_FOUND"), "SYSTEM_BUSY repeat seek-1061.1", 250},
		{"poll", final("SOLD_OUT"), "SYSTEM_BUSY repeat seek-1061.1", 250},
		{"poll", final("RELEASED"), "RELEASED stop ", 0},
		{"poll", final("ORDER_CREATED"), "ORDER_CREATED stop ", 0},
		{"poll", final("USER_ALREADY_RESERVED"), "SYSTEM_BUSY repeat retry.1", 250},
		{"poll.2.abc", waits, "QUEUED repeat poll.0.abc", 0},
		{"poll.2.abc", busyLookup, "SYSTEM_BUSY repeat poll.3.abc", 1000},
		{"poll.0.abc", notFound, "SYSTEM_BUSY repeat lost.1.abc", 250},
		{"lost.1", waits, "QUEUED repeat poll", 0},
		{"lost.1", busy, "SYSTEM_BUSY repeat lost.2", 500},
		{"lost.1", unstored, "SYSTEM_BUSY repeat lost.2", 500},
		{"lost.1", final("SOLD_OUT"), "SYSTEM_BUSY repeat seek-1061.2", 500},
		{"lost.1", final("ORDER_CREATED"), "ORDER_CREATED stop ", 0},
		{"lost.1", final("USER_ALREADY_RESERVED"), "SYSTEM_BUSY repeat seek-1061.2", 500},
		{"seek-1001.2", final("USER_ALREADY_RESERVED"), "SYSTEM_BUSY repeat seek-1001.3", 1000},
		{"seek-1000.2", final("USER_ALREADY_RESERVED"), "SYSTEM_BUSY repeat retry.3", 1000},
		{"lost.1.abc", waits, "QUEUED repeat poll", 0},
		{"lost.1.abc", final("SOLD_OUT"), "SYSTEM_BUSY repeat seek-1061.2.abc", 500},
		{"seek-1001.2", final("SOLD_OUT"), "SYSTEM_BUSY repeat seek-1001.3", 1000},
		{"seek-1001.2", notFound, "SYSTEM_BUSY repeat seek-1001.3", 1000},
		{"seek-1001.2", waits, "QUEUED repeat poll", 0},
		{"seek-1001.2", final("ORDER_CREATED"), "ORDER_CREATED stop ", 0},
		{"seek-1001.2", final("RELEASING"), "RELEASING stop ", 0},
		{"seek-9999.2", final("SOLD_OUT"), "SYSTEM_BUSY repeat seek-1061.3", 1000},
		{"seek-1000.2", final("SOLD_OUT"), "SOLD_OUT stop ", 0},
		{"seek-1000.2", final("NOT_FOUND"), "NOT_FOUND stop ", 0},
		{"seek-1000.2", busyLookup, "SYSTEM_BUSY repeat seek-1000.3", 1000},
		{"seek-1000.2.abc", notFound, "SYSTEM_BUSY repeat retry.3", 1000},
	} {
		p := parseProgress(tc.resume)
		answer := response{Reply: tc.reply}
		p.advance(&answer, time.Unix(1000, 0))

		got := fmt.Sprintf("%s %s %s", answer.Code, answer.Next, answer.Resume)
		if got != tc.want || answer.RetryAfterMS < tc.backoffMS || answer.RetryAfterMS > 2*tc.backoffMS {
			t.Errorf("%s at %q: %q after %d ms, want %q", tc.reply.Code, tc.resume, got, answer.RetryAfterMS, tc.want)
		}

		if answer.Final && answer.Next != client.NextStop {
			t.Errorf("%s at %q is final, but does not stop", tc.reply.Code, tc.resume)
		}

		if counted := cmp.Or(answer.withheldCode, answer.Code); counted != tc.reply.Code {
			t.Errorf("%s at %q is counted as %s", tc.reply.Code, tc.resume, counted)
		}
	}
}

func TestAnUnknownResumeIsARetry(t *testing.T) {
	t.Parallel()

	for _, resume := range []string{
		"first", "null", " ", ".", "POLL", "poll.x", "poll.-1", "poll.64", "poll.0.a b", "poll.0.a.b", "retry.0.abc", "轮询",
		"seek", "seek-", "seek-0", "seek--1", "seek-x", "lost.0.a b",
		"poll.0." + strings.Repeat("a", 129), "retry." + strings.Repeat("9", 30),
	} {
		if got := parseProgress(resume); got != (progress{step: stepRetry}) {
			t.Errorf("%q means %+v", resume, got)
		}
	}
}

func TestBuyCountsPollsAsLookups(t *testing.T) {
	t.Parallel()

	s := start(t, withoutStores(t))

	for _, field := range []string{`"resume":null`, `"resume":""`, `"resume":"retry"`, `"resume":"poll"`} {
		s.want(pathBuy, plus(anyPurchase, field), "200 SYSTEM_BUSY repeat")
	}

	for _, field := range []string{`"resume":1`, `"first_attempt":true`} {
		s.want(pathBuy, plus(anyPurchase, field), "400 INVALID_REQUEST stop")
	}

	h := s.health()
	if got := fmt.Sprint(h.purchases, h.lookups, h.refusedCalls); got != "map[SYSTEM_BUSY:3] map[SYSTEM_BUSY:1] map[INVALID_REQUEST:2]" {
		t.Errorf("the health report has %s", got)
	}

	for series, want := range map[[2]string]int{
		{"http_responses_total", "reserve"}: 5, {"http_responses_total", "lookup"}: 1, {"http_busy_total", ""}: 4,
		{"buy_calls_total", "first"}: 2, {"buy_calls_total", "retry"}: 1, {"buy_calls_total", "poll"}: 1,
	} {
		if got := count(t, s.metrics, series[0], series[1]); got != want {
			t.Errorf("%s is %d, want %d", series, got, want)
		}
	}
}
