package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strconv"
	"time"

	"github.com/seckill/reconciler/internal/democommand"
	"github.com/seckill/reconciler/internal/dev/demo/buyer"
	"github.com/seckill/reconciler/internal/dev/demo/shop"
	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/schedule"
	"github.com/seckill/reconciler/reservation"
)

// Options are the demo's flags and its surroundings.
type Options struct {
	democommand.Flags

	Binary string // the reconciler, which the daemon is started from

	Progress io.Writer // receives the progress
	Terminal bool      // Progress is a terminal: one picture instead of many lines
	Colour   bool      // titles are bold

	afterwards func(context.Context, *play) error // lets a test look at the services before they stop
}

// Default is the demo at full size.
func Default() Options { return Options{Flags: democommand.Defaults()} }

func (o Options) activity() shop.Activity {
	return shop.Activity{ActivityID: "demo", SKUID: "88001", Version: 1, Buckets: o.Buckets, Total: o.Units}
}

// The demo's clock: seconds where a real sale has minutes.
const (
	ttl         = 5 * time.Second  // of a reservation
	markLate    = 8 * time.Second  // LateEnqueued
	sendLate    = 10 * time.Second // Delayed
	replayLate  = 30 * time.Second // Replayed: most of them are released by then
	rollBackTo  = 0.08             // share of the requests: the state that a bucket's failover restores
	rollBackAt  = 0.10             // share of the requests: the failover, before the broker stops
	rolledBack  = 1                // the bucket, modulo their number
	rollBackMin = 10               // reservations to lose: enough that some have an order
	outageStart = 0.15             // share of the requests
	outageTime  = 3 * time.Second  // plus the broker's start-up: longer than a reservation lives
	killPause   = time.Second      // before the daemon is started again

	pollInterval       = 2 * time.Second
	steadyLooks        = 3 // equal looks in a row that mean rest
	repairPasses       = 5 // at most, after the approval
	consumerGoroutines = 16
)

// play is one run of the demo.
type play struct {
	o       Options
	stage   *stage
	screen  *screen
	report  Report
	sale    *shop.Sale
	late    *shop.Sale // sells to those who were turned away, without faults
	workers []*shop.Consumer
	saleEnd chan struct{} // closed when the sale is over, late messages included
	saleErr error         // once saleEnd is closed
	lateErr error

	approved bool // an operator was asked, and said yes
	paying   bool // the payments have begun
}

// Run plays the demo. It always returns a report, whose verdict says if every guarantee was kept. An error means that the
// demo itself failed.
func Run(ctx context.Context, o Options) (Report, error) {
	if err := o.Validate(); err != nil {
		return Report{}, err
	}
	p := &play{o: o, screen: newScreen(o), report: newReport(o)}
	err := p.run(ctx)
	if err == nil && o.afterwards != nil {
		err = o.afterwards(ctx, p)
	}
	if p.stage != nil {
		err = errors.Join(err, p.stage.close())
	}
	if p.sale != nil {
		p.report.Sale, p.report.Consumers = p.sale.Tally(), p.events()
	}
	p.report.finish(err)
	return p.report, err
}

func (p *play) run(ctx context.Context) error {
	for _, phase := range []struct {
		title string
		play  func(context.Context) error
	}{
		{"Start Redis, PostgreSQL and RocketMQ", p.setStage},
		{"Create the schema and the activity", p.createActivity},
		{"Start the daemon", p.startDaemon},
		{"Run the sale and inject faults", p.sell},
		{"Wait for recovery", p.recover},
		{"Repair the failover's data loss", p.repair},
		{"Approve tasks that need an operator", p.approve},
		{"Sell the last units", p.sellLast},
		{"Cancel unpaid orders and resell their units", p.takePayments},
		{"Stop the daemon and verify the result", p.count},
		{"Generate and verify the sale report", p.closeBooks},
	} {
		p.screen.phase(phase.title)
		began := time.Now()
		err := phase.play(ctx)
		p.report.Phases = append(p.report.Phases, Phase{phase.title, time.Since(began).Seconds()})
		if err != nil {
			return fmt.Errorf("%s: %w", phase.title, err)
		}
		p.screen.done(time.Since(began))
	}
	return nil
}

func (p *play) setStage(ctx context.Context) (err error) {
	if p.stage, err = setStage(ctx, p.o, p.screen); err != nil {
		return err
	}
	return p.stage.connect(ctx)
}

func (p *play) createActivity(ctx context.Context) error {
	addr, err := p.stage.stack.FreeAddr()
	if err != nil {
		return fmt.Errorf("find a port for the daemon: %w", err)
	}
	if err := p.stage.writeConfig(addr, p.o.Users); err != nil {
		return err
	}
	p.stage.daemon = newDaemon(p.o.Binary, p.stage.dir, addr)
	a := p.stage.activity
	for _, command := range [][]string{
		{"migrate", "up", "--with-reference"},
		{
			"sale", "create", "--activity", a.ActivityID, "--sku", a.SKUID, "--version", strconv.FormatInt(a.Version, 10),
			"--total", strconv.FormatInt(a.Total, 10), "--buckets", strconv.FormatInt(a.Buckets, 10),
			"--starts", "now", "--ends", "+30m", "--retention", "1h", "--allow-small",
		},
		{"job", "pause", rebalancing, "--actor", jobActor, "--reason", "until the rush is over"},
		{"job", "pause", quickCount, "--actor", jobActor, "--reason", "the first repair is run manually"},
	} {
		if err := p.command(ctx, command...); err != nil {
			return err
		}
	}

	return p.stockBeyondQuota(ctx)
}

// stockBeyondQuota gives the shop twice the goods that it puts on sale, so only the quota keeps the sale to its units.
func (p *play) stockBeyondQuota(ctx context.Context) error {
	a := p.stage.activity
	goods := 2 * a.Total
	p.screen.sayf("the shop has %d units in stock, and a quota of %d for this sale", goods, a.Total)

	_, err := p.stage.owner.Exec(ctx, `UPDATE shop.stock SET total = $1 WHERE activity_id = $2 AND sku_id = $3`, goods, a.ActivityID, a.SKUID)
	if err != nil {
		return fmt.Errorf("stock the shop: %w", err)
	}

	return nil
}

// command runs a command of the reconciler, and shows it.
func (p *play) command(ctx context.Context, args ...string) error {
	p.screen.showCommand(args)
	return p.stage.daemon.run(ctx, args...)
}

func (p *play) startDaemon(ctx context.Context) error {
	p.screen.sayf("reconciler run, with %s/%s", p.o.Dir, configFile)
	if err := p.stage.daemon.start(); err != nil {
		return err
	}
	return p.stage.daemon.await(ctx)
}

// sell runs the sale until the last request was made. Delayed messages and marks follow in the background.
func (p *play) sell(ctx context.Context) error {
	s := p.stage
	faults := shop.Evenly(p.o.Seed, p.o.Share, shop.AllFaults[1:]...)
	gateway := &shop.Gateway{
		Activity: s.activity, Secret: []byte("the demo's secret"), TTL: ttl, Redis: s.client, Sender: s.sender,
		Orders: s.owner, Transfers: s.transfers,
	}
	p.late = &shop.Sale{Gateway: gateway, Rate: p.o.Rate * lateRate, Apps: &buyer.Apps{}}
	faultOf := func(reservationID string) shop.Fault {
		if p.late.Ledger().Has(reservationID) {
			return shop.None
		}
		return faults.Of(reservationID)
	}
	for _, kind := range []shop.Kind{shop.Claiming, shop.Unmodified} {
		p.workers = append(p.workers, &shop.Consumer{Kind: kind, DB: s.shop, Redis: s.client, FaultOf: faultOf})
	}
	p.sale = &shop.Sale{
		Gateway: gateway,
		Users:   p.o.Users, Popularity: p.o.popularity(), Rate: p.o.Rate, Faults: faults, Recall: true, Apps: &buyer.Apps{},
		Delays: shop.Delays{Mark: markLate, Send: sendLate, Replay: replayLate},
		Outage: &shop.Outage{Broker: s.stack.Brokers()[0], At: outageStart, For: outageTime},
		Rollback: &shop.Rollback{
			Scope: s.activity.Scope(rolledBack % p.o.Buckets), DumpAt: rollBackTo, LoseAt: rollBackAt, Least: rollBackMin,
		},
	}
	subscriber, err := shop.Subscribe(shop.Subscription{
		NameServers: []string{s.stack.NameServer().Addr()}, Topic: devstack.Topic, Group: devstack.ConsumerGroup,
		Goroutines: consumerGoroutines, MaxAttempts: 2, Logger: slog.New(slog.DiscardHandler),
	}, p.workers...)
	if err != nil {
		return err
	}
	s.subscriber = subscriber
	s.stopApps = runApps(ctx, p.sale, p.late)
	p.saleEnd = make(chan struct{})
	ctx, s.endSale = context.WithCancel(ctx)
	go func() {
		defer close(p.saleEnd)
		p.saleErr = p.sale.Run(ctx)
	}()
	s.saleEnd = p.saleEnd
	if err := p.watch(ctx, p.requestsMade); err != nil {
		return err
	}
	before, err := p.snapshot(ctx)
	if err != nil {
		return err
	}
	p.report.before(before, p.sale.Ledger())
	return nil
}

// requestsMade ends the phase with the last request.
func (p *play) requestsMade(ctx context.Context, s *State) (bool, error) {
	return p.sale.Tally().Requests >= p.o.Users, p.killOnce(ctx, s)
}

// killOnce kills the daemon once, at its busiest moment: the broker is back, and the whole backlog waits for repair.
func (p *play) killOnce(ctx context.Context, s *State) error {
	if p.report.DaemonKills > 0 || !p.sale.Outage.Over() || s.Open() == 0 {
		return nil
	}
	return p.kill(ctx, func(context.Context) error {
		p.screen.sayf("kill -9 of the daemon, with %d reservations undecided", s.Open())
		return nil
	})
}

// kill kills the daemon, calls dead while there is none, and starts it again.
func (p *play) kill(ctx context.Context, dead func(context.Context) error) error {
	p.report.DaemonKills++
	if err := p.stage.daemon.kill(); err != nil {
		return err
	}
	if err := dead(ctx); err != nil {
		return err
	}
	if !schedule.Sleep(ctx, killPause) {
		return context.Cause(ctx)
	}
	return p.startDaemon(ctx)
}

// recover waits until everything is at rest. The rolled-back bucket is repaired later.
func (p *play) recover(ctx context.Context) error {
	return p.limited(ctx, func(ctx context.Context) error {
		return p.settle(ctx, steadyLooks, p.ofTheRollback)
	})
}

// ofTheRollback reports whether the rollback, which is not repaired yet, explains a broken guarantee.
func (p *play) ofTheRollback(v Violation) bool {
	return v.Guarantee == "L2" && v.Scope == p.sale.Rollback.Scope.Tag()
}

// repair runs one reconciliation with repairs, as cron would, and records its findings. It restores the writes that the
// failover lost from PostgreSQL.
func (p *play) repair(ctx context.Context) error {
	if p.report.TimedOut {
		return nil
	}
	if p.sale.Rollback.Lost() == nil {
		p.report.Notes = append(p.report.Notes, "no bucket lost writes: the sale ended before the failover")
		return nil
	}
	before, err := p.snapshot(ctx)
	if err != nil {
		return err
	}
	p.report.rolledBack(before, p.sale.Rollback)
	return p.reconcile(ctx)
}

// reconcile is one pass.
func (p *play) reconcile(ctx context.Context) error {
	command := []string{"reconcile", "--deep", "--repair", "--yes", "--wait", "30s", "--activity", p.stage.activity.ActivityID, "--output", "json"}
	p.screen.showCommand(command)
	pass, err := p.stage.daemon.reconcile(ctx, command...)
	if err != nil {
		return err
	}
	p.report.Rollback.Passes = append(p.report.Rollback.Passes, pass)
	p.screen.sayf("%s", pass)
	return nil
}

// approve plays the operator: it approves the release of the reservations whose hash the demo deleted.
// The final check reports whatever is left.
func (p *play) approve(ctx context.Context) error {
	if p.report.TimedOut {
		return nil
	}
	s, err := p.snapshot(ctx)
	if err != nil {
		return err
	}
	orphans := len(p.expectedOrphans(s))
	behindTasks := orphans + s.OrderedWithoutHash()
	if behindTasks == 0 {
		return p.heal(ctx)
	}
	command := []string{
		"task", "approve", "--kind", reservation.TaskOrphanMember, "--max", strconv.Itoa(behindTasks),
		"--actor", "demo", "--reason", "the demo deleted their hashes", "--yes",
	}
	p.screen.showCommand(command)
	p.approved = true
	if err := p.stage.daemon.run(ctx, command...); err == nil {
		p.report.Approved = orphans
	} else {
		p.report.Notes = append(p.report.Notes, "approving the deleted reservations: "+err.Error())
	}
	return p.heal(ctx)
}

// heal repeats the repair while orders lack a unit. They can take the units that the approval has released.
func (p *play) heal(ctx context.Context) error {
	for range repairPasses {
		passes := p.report.Rollback.Passes
		if len(passes) == 0 || passes[len(passes)-1].Deficits == 0 {
			return nil
		}
		if err := p.reconcile(ctx); err != nil {
			return err
		}
	}
	return nil
}

// waiting lists the reservations that should be waiting for an operator.
func (p *play) waiting(s *State) []string {
	if p.approved {
		return nil
	}
	return p.expectedOrphans(s)
}

// count stops the sale and the daemon, and makes the final check.
func (p *play) count(ctx context.Context) error {
	s := p.stage
	s.endSale()
	<-p.saleEnd
	if err := p.checkAnswers(ctx); err != nil {
		return err
	}
	stop, cancel := context.WithTimeout(ctx, stopLimit)
	defer cancel()
	if err := errors.Join(s.subscriber.Stop(stop), s.daemon.stop()); err != nil {
		return err
	}
	after, err := p.snapshot(ctx)
	if err != nil {
		return err
	}
	if p.paying {
		p.report.violated(p.report.Payments.finish(after)...)
	}
	p.report.after(after, p.waiting(after))
	p.report.counters(s.daemon.counters())
	if err := errors.Join(p.saleErr, p.lateErr); err != nil {
		p.report.Notes = append(p.report.Notes, "failed gateway requests: "+err.Error())
	}
	return nil
}

func (p *play) events() map[shop.Event]int {
	sum := map[shop.Event]int{}
	for _, c := range p.workers {
		for event, n := range c.Events() {
			sum[event] += n
		}
	}
	return sum
}

// expectedOrphans lists the reservations whose hash the demo deleted. It leaves out those that the
// failover took, and those that have an order: a repair restores these.
func (p *play) expectedOrphans(s *State) []string {
	lost := p.sale.Rollback.Lost()
	var ids []string
	for _, sold := range p.sale.Ledger().All() {
		id := sold.Reservation.ID
		if sold.Fault != shop.DeletedHash || lost != nil && lost.Reservations[id] {
			continue
		}
		if one := s.find(id, sold.Reservation.Bucket); one == nil || len(one.Orders) == 0 {
			ids = append(ids, id)
		}
	}
	return ids
}
