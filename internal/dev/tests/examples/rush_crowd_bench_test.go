//go:build bench && linux

package examples

import (
	"bufio"
	"context"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/dev/devstack/benchpage"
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

func (c *openCrowd) lose(gateway chan string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.gateways = slices.DeleteFunc(c.gateways, func(g chan string) bool { return g == gateway })
	for i := range c.visitors {
		if c.visitors[i].waitsAt == gateway {
			c.tell(i, client.CodeSystemBusy)
		}
	}
}

// onSchedule calls arrive for each buyer once that buyer is due. arrive must not block.
func onSchedule(began time.Time, buyers int, arrive func(user int, due time.Duration)) {
	user := 0

	for second, count := range benchpage.Arrivals(buyers) {
		for i := range count {
			due := time.Duration(second)*time.Second + time.Duration(i)*time.Second/time.Duration(count)
			if early := due - time.Since(began); early > 0 {
				time.Sleep(max(early, time.Millisecond))
			}

			arrive(user, due)
			user++
		}
	}
}

func (c *openCrowd) run() {
	c.began = time.Now()

	onSchedule(c.began, len(c.visitors), func(user int, due time.Duration) {
		c.visitors[user].due = due
		c.visitors[user].sent = time.Since(c.began)
		c.waiting.Add(1)
		c.ask(user)
	})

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
	return benchpage.Percentile(times, 99)
}
