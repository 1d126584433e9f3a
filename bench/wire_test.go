package bench

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seckill/reconciler/internal/dev/devstack/faultproxy"
	"github.com/seckill/reconciler/reservation"
)

// A remote is a shop as seen through proxies that delay each answer of Redis and PostgreSQL, and count them.
type remote struct {
	*shop
	proxies []*faultproxy.Proxy
}

func (s *shop) aMillisecondAway() remote {
	far := *s
	r := remote{shop: &far}
	through := func(address string) string {
		proxy := must(faultproxy.Start(address))
		s.t.Cleanup(proxy.Close)
		r.proxies = append(r.proxies, proxy)
		return proxy.Addr()
	}
	far.useRedis(through(s.config.Redis.Addrs[0]))
	daemon, superuser := must(url.Parse(s.config.Postgres.URL)), must(url.Parse(s.db.Config().ConnString()))
	daemon.Host = through(daemon.Host)
	superuser.Host = daemon.Host
	far.config.Postgres.URL, far.db = daemon.String(), must(pgxpool.New(s.ctx, superuser.String()+"&pool_max_conns=20"))
	s.t.Cleanup(far.db.Close)
	r.delay(time.Millisecond)
	return r
}

func (r remote) redisProxy() *faultproxy.Proxy { return r.proxies[0] }

func (r remote) delay(d time.Duration) {
	for _, proxy := range r.proxies {
		proxy.Set(faultproxy.Faults{Delay: d})
	}
}

// stallRedis interrupts the traffic to Redis at an interval, until stop is called.
func (r remote) stallRedis(length, every time.Duration) (stop func()) {
	done := make(chan struct{})

	var stalling sync.WaitGroup
	stalling.Go(func() {
		for !closed(done) {
			r.redisProxy().Set(faultproxy.Faults{Stall: true})
			time.Sleep(length)
			r.redisProxy().Set(faultproxy.Faults{Delay: time.Millisecond})
			time.Sleep(every - length)
		}
	})

	return func() {
		close(done)
		stalling.Wait()
	}
}

// pageRead matches the command that reads a page of the scope's expiry index. It does not match the commands
// with which the daemon only counts the members or looks at the oldest.
func pageRead(scope reservation.Scope) *regexp.Regexp {
	const argument = `\$\d+\r\n[^\r]*\r\n`

	key := reservation.DefaultKeyspace.Index(scope, reservation.ReservationExpiry)

	return regexp.MustCompile(regexp.QuoteMeta(fmt.Sprintf("zrange\r\n$%d\r\n%s\r\n", len(key), key)) + argument + argument + `\$7\r\nbyscore`)
}

// firstPageRead returns when the first read of a page of the scope's expiry index passed the proxy during work.
// The time is zero if there was none.
func (r remote) firstPageRead(scope reservation.Scope, work func()) time.Time {
	var first atomic.Pointer[time.Time]

	none := new(time.Time)
	first.Store(none)

	command := pageRead(scope)
	r.redisProxy().Tap(func(chunk []byte) {
		if first.Load() == none && command.Match(chunk) {
			first.CompareAndSwap(none, new(time.Now()))
		}
	})
	defer r.redisProxy().Tap(nil)

	work()

	return *first.Load()
}

func (r remote) traffic() (roundTrips, bytes float64) {
	for _, proxy := range r.proxies {
		trips, down := proxy.Traffic()
		roundTrips, bytes = roundTrips+float64(trips), bytes+float64(down)
	}
	return roundTrips, bytes
}

// cost is how many round trips are made during some work, and how long it takes.
func (r remote) cost(work func()) (roundTrips, seconds float64) {
	before, _ := r.traffic()
	began := time.Now()
	work()
	after, _ := r.traffic()
	return after - before, time.Since(began).Seconds()
}

func TestOnlyAPageOfTheBacklogIsItsFirstRead(t *testing.T) {
	scope := reservation.Scope{ActivityID: "a", SKUID: "s", Version: 1}
	expiry := reservation.DefaultKeyspace.Index(scope, reservation.ReservationExpiry)
	pending := reservation.DefaultKeyspace.Index(scope, reservation.SendPending)

	for command, want := range map[string]bool{
		"zrange " + expiry + " -inf 17 byscore limit 0 64 withscores":  true,
		"zrange " + pending + " -inf 17 byscore limit 0 64 withscores": false,
		"zrange " + expiry + " 0 0 withscores":                         false,
		"zcount " + expiry + " -inf 17":                                false,
	} {
		var sent []byte
		for argument := range strings.FieldsSeq(command) {
			sent = fmt.Appendf(sent, "$%d\r\n%s\r\n", len(argument), argument)
		}

		if got := pageRead(scope).Match(sent); got != want {
			t.Errorf("%s: %v, want %v", command, got, want)
		}
	}
}
