package bench

import (
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/seckill/reconciler/internal/admin"
	"github.com/seckill/reconciler/internal/console"
	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// measureOverview asks the console of a daemon whose jobs stand still, so that their reads are not counted.
func (s *realShop) measureOverview() {
	s.command("reconcile")

	token, hashed := admin.NewToken()
	far := *s.far.shop
	far.config.Returns.Enabled, far.config.Admin.ReadTokenSHA256 = true, hashed.String()
	d, pages := far.daemon(), http.NewServeMux()
	must(console.New(console.Options{Daemon: d, Auth: must(console.NewAuth(far.config.Admin, d.Postgres)), Hasher: d.Users})).Register(pages)
	open := func() {
		request, reply := httptest.NewRequestWithContext(s.ctx, http.MethodGet, "http://127.0.0.1/", nil), httptest.NewRecorder()
		request.RemoteAddr = "127.0.0.1:1"
		request.Header.Set("Authorization", "Bearer "+token)
		if pages.ServeHTTP(reply, request); reply.Code != http.StatusOK {
			s.t.Fatalf("the overview: status %d: %s", reply.Code, reply.Body)
		}
	}
	rowsRead := func() float64 {
		d.Postgres.Pool().Reset()
		d.SaleReports().Postgres.Pool().Reset() // the console counts orders on these connections
		return s.registryRowsRead()
	}
	must(d.Step(s.ctx, daemon.JobSamples)) // as in any daemon that has run for a minute
	open()
	seconds := make([]float64, turns)
	for i := range turns {
		_, seconds[i] = s.far.cost(open)
	}
	before := rowsRead()
	open()
	rows := rowsRead() - before
	s.add(result{
		work: "Console overview load time", unit: "s", value: quantile(seconds, 0.5), turns: seconds, aim: bound{atMost: 1},
		does:  "The first page load on a warm daemon, with its jobs paused.",
		limit: "It checks every live bucket in the registry for changes, and reads all but long-ended sales from Redis.",
	})
	s.add(result{work: "Registry rows read by the overview, per bucket", value: rows / float64(s.live), want: bound{atMost: 8}})
}

// measureRoll rolls an activity with the reference stock table, and watches it as a gateway would.
func (s *realShop) measureRoll() {
	const activity, skus = "rolled", 200
	file, scopes := s.saleFile(activity, skus)
	s.command("sale", "create", "--file", file)
	for _, scope := range scopes {
		s.sell(scope, 100)
	}
	var tripsOut, secondsOut float64
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		for s.redis.HGet(s.ctx, reservation.DefaultKeyspace.Meta(scopes[0]), "state").Val() == string(lua.StateActive) {
			time.Sleep(2 * time.Millisecond)
		}
		tripsOut, secondsOut = s.far.cost(func() {
			for s.redis.Get(s.ctx, reservation.DefaultKeyspace.CurrentVersion(activity)).Val() == "1" {
				time.Sleep(2 * time.Millisecond)
			}
		})
	}()
	trips, seconds := s.command("sale", "roll", "--activity", activity)
	<-watched
	s.add(result{
		work: "Downtime during a roll of 200 SKUs", unit: "s", value: secondsOut, aim: bound{atMost: 3},
		does:  "From the pause of the old version until the new one is current. Each SKU has 100 orders. The whole command takes " + figure(seconds, "s") + ".",
		limit: "The deep reconciliation that proves the remaining stock. If buyers are queued, the roll also waits for their orders.",
	})
	s.add(result{
		work: "Round trips during that downtime, per SKU", value: tripsOut / skus, want: bound{atMost: 7},
		does: "Most are those of the deep reconciliation, which reads several SKUs at once.",
	})
	s.add(result{work: "Round trips for the whole roll, per SKU", value: trips / skus, want: bound{atMost: 23}})
}
