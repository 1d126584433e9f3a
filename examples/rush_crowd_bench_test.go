//go:build bench && linux

package examples

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/devstack/benchpage"
)

// visitor is a buyer, whose user id is its index in the crowd. Times are counted from the start of the sale.
type visitor struct {
	due, sent, answered time.Duration
	waitsAt             chan string // the gateway that owes it a reply
	repeats             int
	code                string
}

// openCrowd sends requests on schedule, whether or not earlier ones have an answer. Like a load balancer, it stops
// using a gateway whose connection has ended.
type openCrowd struct {
	began   time.Time
	waiting sync.WaitGroup

	mu       sync.Mutex
	visitors []visitor
	gateways []chan string

	unanswered, mostUnanswered int // buyers who have asked, and still lack their last reply
}

func (c *openCrowd) connect(ctx context.Context, addr string) {
	conn := must(net.Dial("tcp", addr))
	requests := make(chan string, len(c.visitors))
	c.gateways = append(c.gateways, requests)
	go writeLines(ctx, conn, requests)
	go func() {
		defer conn.Close()
		for in := bufio.NewReader(conn); ; {
			line, err := in.ReadString('\n')
			if err != nil {
				c.lose(requests)
				return
			}
			user, code, _ := strings.Cut(strings.TrimSpace(line), " ")
			c.mu.Lock()
			c.tell(must(strconv.Atoi(user)), code)
			c.mu.Unlock()
		}
	}()
}

// connectHTTP adds an instance of the gateway service. A call without a reply counts as busy.
func (c *openCrowd) connectHTTP(ctx context.Context, addr, activity string) {
	requests, service := make(chan string, len(c.visitors)), &httpPool{addr: addr}
	c.gateways = append(c.gateways, requests)
	const poolSize = 9000 // the two surviving instances' pools must fit the generator's 20,000 files
	connections := make(chan struct{}, poolSize)
	call := func(line string) {
		user, retry, _ := strings.Cut(line, " ")
		connections <- struct{}{}
		code, err := service.post("/v1/reserve", purchaseJSON(activity, sku, user, retry != "true"))
		<-connections
		if errors.Is(err, syscall.ECONNREFUSED) {
			c.lose(requests)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if i := must(strconv.Atoi(user)); c.visitors[i].waitsAt == requests {
			c.tell(i, cmp.Or(code, client.CodeSystemBusy))
		}
	}
	go func() {
		defer service.close()
		for {
			select {
			case <-ctx.Done():
				return
			case line := <-requests:
				go call(line)
			}
		}
	}()
}

func (c *openCrowd) lose(gateway chan string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Contains(c.gateways, gateway) {
		return
	}
	c.gateways = slices.DeleteFunc(c.gateways, func(g chan string) bool { return g == gateway })
	for i := range c.visitors {
		if c.visitors[i].waitsAt == gateway {
			c.tell(i, client.CodeSystemBusy)
		}
	}
}

func (c *openCrowd) run() {
	c.began = time.Now()
	next := 0
	for second, count := range benchpage.Arrivals(len(c.visitors)) {
		for i := range count {
			v := &c.visitors[next]
			v.due = time.Duration(second)*time.Second + time.Duration(i)*time.Second/time.Duration(count)
			if time.Since(c.began) < v.due {
				time.Sleep(max(v.due-time.Since(c.began), time.Millisecond))
			}
			v.sent = time.Since(c.began)
			c.waiting.Add(1)
			c.ask(next)
			next++
		}
	}
	c.waiting.Wait()
}

func (c *openCrowd) ask(user int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	v := &c.visitors[user]
	if v.repeats == 0 {
		c.unanswered++
		c.mostUnanswered = max(c.mostUnanswered, c.unanswered)
	}
	v.waitsAt = c.gateways[(user+v.repeats)%len(c.gateways)]
	v.waitsAt <- strconv.Itoa(user) + " " + strconv.FormatBool(v.repeats > 0)
}

// tell delivers a reply. The caller holds the lock.
func (c *openCrowd) tell(user int, code string) {
	v := &c.visitors[user]
	v.waitsAt = nil
	if code == client.CodeSystemBusy && v.repeats < 3 {
		v.repeats++
		time.AfterFunc(500*time.Millisecond, func() { c.ask(user) })
		return
	}
	v.code = code
	v.answered = time.Since(c.began)
	c.unanswered--
	c.waiting.Done()
}

func (c *openCrowd) p99(of func(visitor) time.Duration) time.Duration {
	times := make([]time.Duration, len(c.visitors))
	for i, v := range c.visitors {
		times[i] = of(v)
	}
	slices.Sort(times)
	return times[len(times)*99/100]
}
