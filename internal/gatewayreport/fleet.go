package gatewayreport

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// The causes of problems.
const (
	CauseNotReporting  = "not_reporting"
	CauseRestarting    = "keeps_restarting"
	CauseInstanceLost  = "instance_lost"
	CauseCallsFail     = "calls_fail"
	CauseInstanceFails = "instance_fails"
	CauseKeys          = "keys_differ"
	CauseMessages      = "message_settings_differ"
	CauseCertificate   = "certificate_expires"
	CausePostgres      = "postgres_login_fails"
	CauseBroker        = "broker_fails" // it opens no task, because the daemon sends those messages
	CauseRedis         = "redis_fails"  // it opens no task, because an outage of Redis and failing calls are reported as such
)

// The states of an [Instance].
const (
	Reporting = "reporting"
	Stopped   = "stopped"
	Silent    = "silent" // it was killed, or cannot reach Redis
)

const (
	silentAfter = 3 * Interval
	renewWithin = 7 * 24 * time.Hour
)

// Reading holds the last report of each process. Its times are those of Redis.
type Reading struct {
	Now     time.Time
	Reports []Stored
}

// Stored is a report with the time of its arrival.
type Stored struct {
	Report

	At time.Time
}

// Fleet is the instances that have reported within the [Window].
type Fleet struct {
	Instances []Instance // those with problems first, and those that no longer report last
	Answers   Counts     // within the window, including those of processes that were restarted

	processes []Instance // including those that were restarted
	traffic   traffic
	byName    map[string]traffic
}

// Instance is a report with what follows from it.
type Instance struct {
	Stored

	State    string
	Answers  Counts    // within the window
	Problems []Problem // however briefly they have lasted; none unless it is reporting

	age time.Duration // of the report
}

// Problem is something wrong with an instance.
type Problem struct {
	Cause  string `json:"cause"`
	Detail string `json:"detail"` // needs no translation
}

// Assess compares the instances with each other, and with the daemon's messages. A key change counts only for the
// versions on sale, so it can take any time to deploy before its roll.
func (r Reading) Assess(daemon Messages, onSale []reservation.VersionID) Fleet {
	f := Fleet{byName: map[string]traffic{}}
	for _, stored := range r.Reports {
		age := r.Now.Sub(stored.At).Abs() // a failover can set the clock back
		if age >= Window {
			continue
		}

		instance := instanceOf(stored, age)
		if instance.State == Reporting {
			instance.Problems = stored.problems(daemon, r.Now)
		}

		f.processes = append(f.processes, instance)
		f.traffic = f.traffic.with(instance)
		f.byName[stored.Name] = f.byName[stored.Name].with(instance)

		f.Answers = f.Answers.plus(instance.Answers)
		if instance.State == Reporting || !r.restarted(stored) {
			f.Instances = append(f.Instances, instance)
		}
	}

	f.markFailingCalls()
	f.compareKeys(onSale)
	slices.SortFunc(f.Instances, func(a, b Instance) int {
		return cmp.Or(cmp.Compare(len(b.Problems), len(a.Problems)), cmp.Compare(a.State, b.State), cmp.Compare(a.Name, b.Name))
	})

	return f
}

func (r Reading) restarted(old Stored) bool {
	return slices.ContainsFunc(r.Reports, func(s Stored) bool { return s.Name == old.Name && s.At.After(old.At) })
}

func instanceOf(stored Stored, age time.Duration) Instance {
	instance := Instance{Stored: stored, State: Reporting, age: age}
	switch {
	case stored.Stopped:
		instance.State = Stopped
	case age > silentAfter:
		instance.State = Silent
	}

	if instance.State != Reporting { // what it last said is out of date
		instance.Redis = Store{State: StoreUnchecked}
		instance.Postgres = Store{State: StoreUnchecked}
		instance.Broker = Store{State: StoreUnchecked}
	}

	for i, minute := range stored.Minutes {
		if age+time.Duration(i)*time.Minute < Window {
			instance.Answers = instance.Answers.plus(minute)
		}
	}

	return instance
}

func (r Report) problems(daemon Messages, now time.Time) (all []Problem) {
	if settings := daemon.differences(r.Messages); len(settings) > 0 {
		all = append(all, Problem{CauseMessages, strings.Join(settings, ", ")})
	}

	if !r.CertificateExpiry.IsZero() && r.CertificateExpiry.Sub(now) < renewWithin {
		all = append(all, Problem{CauseCertificate, r.CertificateExpiry.Format(time.RFC3339)})
	}

	if r.Redis.State == StoreFails {
		all = append(all, Problem{CauseRedis, r.Redis.Error})
	}

	if r.Postgres.State == StoreFails {
		all = append(all, Problem{CausePostgres, r.Postgres.Error})
	}

	if r.Broker.State == StoreFails {
		all = append(all, Problem{CauseBroker, r.Broker.Error})
	}

	return all
}

func (f Fleet) markFailingCalls() {
	for i, instance := range f.Instances {
		state, failures := f.judgeCalls(f.byName[instance.Name], false)
		if state == callsFail && instance.State == Reporting {
			f.Instances[i].Problems = slices.Insert(instance.Problems, 0, Problem{CauseCallsFail, failures.String()})
		}
	}
}

func (f Fleet) compareKeys(onSale []reservation.VersionID) {
	if f.markDifferentKeys("gateway.key", func(k Keys) string { return k.Base }) {
		return
	}

	compared := map[reservation.VersionID]bool{}
	for _, id := range onSale {
		id.SKUID = "" // the SKUs of an activity share its keys
		if !compared[id] && f.markDifferentKeys("gateway.new_keys", func(k Keys) string { return k.inUse(id) }) {
			return
		}

		compared[id] = true
	}
}

// markDifferentKeys gives every instance the problem unless all agree, since the majority may have the wrong key.
func (f Fleet) markDifferentKeys(setting string, keyOf func(Keys) string) (differ bool) {
	holders := map[string][]*Instance{}
	for i, instance := range f.Instances {
		if key := keyOf(instance.Keys); key != "" && instance.State == Reporting {
			holders[key] = append(holders[key], &f.Instances[i])
		}
	}

	if len(holders) < 2 {
		return false
	}

	for key, instances := range holders {
		for _, instance := range instances {
			instance.Problems = append(instance.Problems, Problem{CauseKeys, setting + " #" + identifier(key)})
		}
	}

	return true
}

// Reporting counts the instances that are known to run.
func (f Fleet) Reporting() (n int) {
	for _, instance := range f.Instances {
		if instance.State == Reporting {
			n++
		}
	}

	return n
}

// RejectingDots names the running instances that cannot sell an activity or SKU whose id has a dot.
func (f Fleet) RejectingDots() (names []string) {
	for _, instance := range f.Instances {
		if instance.State == Reporting && !instance.DottedIDs {
			names = append(names, instance.Name)
		}
	}

	return names
}
