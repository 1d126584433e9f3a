package bench

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// buyersVariable makes this program the load generator. It reads a buyersPlan, and writes purchases.
const buyersVariable = "BENCH_BUYERS"

type buyersPlan struct {
	RedisAddrs []string
	Scope      reservation.Scope
	Rate       int // purchases per second
	TTL        time.Duration
	UserPrefix string
}

type purchase struct {
	ReservationID, UserID string
	Answered              time.Time
	Took                  time.Duration
}

// A generator is the buyers' process. In this one, they would wait behind the proxies and River.
type generator struct {
	cmd     *exec.Cmd
	input   io.WriteCloser // the process buys until it is closed
	reading sync.WaitGroup
}

// startGenerator passes each purchase to note.
func (s *shop) startGenerator(plan buyersPlan, note func(purchase)) *generator {
	cmd := s.cores.generator.helper(s.ctx, buyersVariable+"=1")
	output := gob.NewDecoder(must(cmd.StdoutPipe()))
	g := &generator{cmd: cmd, input: must(cmd.StdinPipe())}

	check(cmd.Start())
	check(gob.NewEncoder(g.input).Encode(plan))

	g.reading.Go(func() {
		defer failOnPanic(s.t)

		for {
			var p purchase

			err := output.Decode(&p)
			if errors.Is(err, io.EOF) {
				return
			}

			check(err)
			note(p)
		}
	})

	return g
}

// stop returns once every purchase has been noted.
func (g *generator) stop() {
	check(g.input.Close())
	g.reading.Wait()
	check(g.cmd.Wait())
}

// generateLoad is the main function of a generator. A slow call does not delay the next one.
func generateLoad() {
	var plan buyersPlan
	check(gob.NewDecoder(os.Stdin).Decode(&plan))

	// With this many connections, purchases queue in Redis, where the daemon can notice them.
	options := &redis.UniversalOptions{Addrs: plan.RedisAddrs, ReadTimeout: stacktest.Patience, PoolSize: 1000}
	scripts := must(lua.NewRunner(redis.NewUniversalClient(lua.ClientOptions(options))))

	done := make(chan struct{})
	go func() {
		must(io.Copy(io.Discard, os.Stdin))
		close(done)
	}()

	var calls sync.WaitGroup

	output := gob.NewEncoder(os.Stdout)
	began := time.Now()

	for n := 0; !closed(done); n++ {
		time.Sleep(time.Until(began.Add(time.Duration(n) * time.Second / time.Duration(plan.Rate))))

		calls.Go(func() { check(output.Encode(plan.buy(scripts, fmt.Sprint(plan.UserPrefix, n)))) })
	}

	calls.Wait()
}

// buy does what a gateway does, and times the reservation.
func (plan buyersPlan) buy(scripts *lua.Runner, user string) purchase {
	ctx := context.Background()
	request := requestOf(user, plan.Scope, plan.TTL)
	reserving := scripts.Batch()
	reply := reserving.Reserve(plan.Scope, request)

	asked := time.Now()
	check(reserving.Run(ctx))
	answered := time.Now()

	if code := must(reply.Get()).Code; code != lua.ReserveAccepted {
		panic("reserve replied " + code.String())
	}

	marking := scripts.Batch()
	marking.Transition(plan.Scope, lua.TransitionArgs{ReservationID: request.ReservationID, Target: reservation.StatusEnqueued})
	check(marking.Run(ctx))

	return purchase{ReservationID: request.ReservationID, UserID: user, Answered: answered, Took: answered.Sub(asked)}
}
