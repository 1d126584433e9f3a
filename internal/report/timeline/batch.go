package timeline

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// record is a group of audit entries or claims, with the version that it is about.
type record struct {
	pgstore.AuditGroup

	version reservation.VersionID // zero for the whole installation
}

func recordsOf(groups []pgstore.AuditGroup) []record {
	records, versions := make([]record, len(groups)), map[string]reservation.VersionID{}
	for i, g := range groups {
		if _, parsed := versions[g.Place]; !parsed {
			versions[g.Place] = versionOf(g.Place)
		}
		records[i] = record{g, versions[g.Place]}
	}
	return records
}

// versionOf reads the tag of a bucket or a version. It is zero for any other text.
func versionOf(tag string) reservation.VersionID {
	scope, err := reservation.ParseTag(tag)
	if err != nil {
		scope, _ = reservation.ParseTag(tag + ":b:0")
	}
	return scope.VersionID()
}

func (r record) closesTask() bool { return strings.HasPrefix(r.Action, "task_") }

const (
	// workPause is the longest pause within one stretch of the daemon's work, or between the tasks of one incident.
	workPause = 5 * time.Minute
	// commandPause is the longest pause between the entries of a command that has no id.
	commandPause = 10 * time.Second
)

// batch is the records of one command, or of one stretch of alike work by the daemon in one activity.
type batch struct {
	records         []record // the oldest first
	reason          string   // the first that a record gave
	last            time.Time
	firstID, lastID int64
}

// batchKey is what the records of a batch have in common.
type batchKey struct {
	actor, commandID string
	selfNamed        bool
	byOwner          bool   // the daemon has only followed the shop's own tool
	activityID, work string // of the daemon
}

func (r record) batchKey() batchKey {
	if r.ByDaemon {
		work, _, _ := strings.Cut(r.Action, "_") // joins repair_started and repair_ended, for example
		return batchKey{actor: r.Actor, activityID: r.version.ActivityID, work: work, byOwner: r.Reason == pgstore.ChangedByOwner}
	}
	return batchKey{actor: r.Actor, commandID: r.CommandID, selfNamed: r.SelfNamed}
}

// batchesOf joins the records into batches, the oldest first. A command or a break ends the daemon's stretches, so that
// what the daemon did afterwards is told after it. The breaks must be sorted.
func batchesOf(records []record, breaks ...time.Time) (all []*batch) {
	commands, stretches := map[batchKey]*batch{}, map[batchKey]*batch{}
	for _, r := range slices.SortedFunc(slices.Values(records), func(a, b record) int {
		return cmp.Or(a.First.Compare(b.First), cmp.Compare(a.FirstID, b.FirstID), cmp.Compare(a.Action, b.Action), cmp.Compare(a.Variant, b.Variant))
	}) {
		for ; len(breaks) > 0 && !breaks[0].After(r.First); breaks = breaks[1:] {
			clear(stretches)
		}
		open, key := commands, r.batchKey()
		if r.ByDaemon {
			open = stretches
		}
		b := open[key]
		if b == nil || !b.continuesWith(r) {
			if !r.ByDaemon {
				clear(stretches)
			}
			b = &batch{firstID: r.FirstID}
			open[key], all = b, append(all, b)
		}
		b.records, b.reason, b.last = append(b.records, r), cmp.Or(b.reason, r.Reason), later(b.last, r.Last)
		b.firstID, b.lastID = min(b.firstID, r.FirstID), max(b.lastID, r.LastID)
	}
	return all
}

func (b *batch) continuesWith(r record) bool {
	switch pause := r.First.Sub(b.last); {
	case r.CommandID != "" && !r.ByDaemon:
		return true
	case b.setsOtherStateThan(r):
		return false
	case r.ByDaemon:
		return pause <= workPause
	default:
		return pause <= commandPause && (r.Reason == b.reason || r.Reason == "" || b.reason == "")
	}
}

// setsOtherStateThan keeps pause, resume and pause apart: as one event, they would end with the resume.
func (b *batch) setsOtherStateThan(r record) bool {
	first, last := b.records[0], b.records[len(b.records)-1]
	setsState := first.Action == "scope_state" && last.Action == first.Action && last.Variant == first.Variant
	return setsState && r.Action == first.Action && r.Variant != first.Variant
}

// impliedBy lists, for some actions, those that make them not worth telling in the same batch.
var impliedBy = map[string][]string{
	"scope_state":        {"version_registered", "version_rolled", "version_replaced", "rebuild_started", "rebuild_ended"},
	"version_registered": {"version_rolled", "version_replaced"},
	"supply_begun":       {"version_rolled", "rebuild_ended"},
	"withdrawal_booked":  {"supply_begun"},
	"transfer_planned":   {"repair_ended", "rebuild_ended"},
	"task_resolved":      {"repair_ended", "rebuild_ended", "difference_accepted"},
	"repair_started":     {"repair_ended"},
	"rebuild_started":    {"rebuild_ended"},
	"purge_started":      {"purge_ended"},
}

// told returns the records that the batch's event tells of. There is at least one.
func (b *batch) told() []record {
	actions := map[string]bool{}
	for _, r := range b.records {
		actions[r.Action] = true
	}
	return slices.DeleteFunc(slices.Clone(b.records), func(r record) bool {
		return slices.ContainsFunc(impliedBy[r.Action], func(action string) bool { return actions[action] })
	})
}

// decides reports whether the record shows an operator's decision on a task.
func (r record) decides() bool {
	unapproved := []string{pgstore.VariantRepaired, pgstore.VariantPaidLate, pgstore.VariantUnchanged}
	approved := r.Action == "repair_ended" && !slices.Contains(unapproved, r.Variant)
	return approved || r.closesTask() || r.Action == "rebuild_started" || r.Action == "difference_accepted"
}

func (b *batch) event() Event {
	first, told := b.records[0], b.told()
	e := Event{At: first.First, Kind: Daemon, What: describe(told)}
	if first.ByDaemon {
		if first.Reason == pgstore.ChangedByOwner {
			e.What = texts.Say("timeline.by_owner", "text", e.What)
		}
		e.What = capitalized(over(e.What, first.First, b.last))
		return e
	}
	e.Kind, e.Actor = Command, first.Actor
	for _, r := range told {
		e.Reason = cmp.Or(e.Reason, r.Reason)
		if r.Action == "version_rolled" { // see [withRolls]: only the pause and the close may have the reason
			e.Reason = cmp.Or(e.Reason, b.reason)
		}
	}
	decided := skuSet{}
	for _, r := range b.records {
		if r.decides() {
			e.Kind, e.TaskKind = Decision, cmp.Or(e.TaskKind, r.Kind)
			decided.add(r.version)
		}
	}
	e.SKUs = decided.ids()
	return e
}
