package status

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

func (f *facts) setState(sku string, state lua.State) {
	for i := range f.Scopes {
		if f.Scopes[i].Scope.SKUID == sku {
			f.Scopes[i].State, f.Snapshots[i].State = string(state), state
		}
	}
}

func (f *facts) pause(sku string, origin pgstore.PauseOrigin, ago time.Duration) {
	f.setState(sku, lua.StatePaused)
	for _, s := range f.Scopes {
		if s.Scope.SKUID == sku {
			f.pauses[s.Scope] = slices.Insert(f.pauses[s.Scope], 0, pgstore.Pause{Origin: origin, By: "dana", Reason: "new prices", At: f.now.Add(-ago)})
		}
	}
}

func (f *facts) roll(state lua.State, running bool, ago time.Duration) {
	for i := range f.Scopes {
		s := &f.Scopes[i]
		f.pause(s.Scope.SKUID, pgstore.PauseOfRoll, ago)
		f.setState(s.Scope.SKUID, state)
		s.Successor, s.RollFlags = 2, "--buckets 4"
		s.UpdatedAt = f.now.Add(-ago)
	}
	f.noteRoll(slices.Clone(f.Scopes), running)
}

func TestOnlyAPauseThatNobodyChoseIsAnIncident(t *testing.T) {
	const finish = "`reconciler sale roll --activity a --version 2 --buckets 4`"
	for name, c := range map[string]struct {
		level, stopped, next, notifies string
		change                         func(*facts)
	}{
		"a SKU": {Warn, "false", "resume --activity a --sku t", "", func(f *facts) { f.pause("t", pgstore.PauseOfSKU, 14*time.Minute) }},
		"the activity, for long": {Warn, "false", "resume --activity a --version 1", "reminder", func(f *facts) {
			f.pause("s", pgstore.PauseOfActivity, 15*time.Minute)
			f.pause("t", pgstore.PauseOfActivity, 15*time.Minute)
		}},
		"a SKU, then the activity": {Warn, "false", "resume --activity a --version 1", "", func(f *facts) {
			f.pause("s", pgstore.PauseOfSKU, time.Minute)
			f.pause("s", pgstore.PauseOfActivity, 0)
			f.pause("t", pgstore.PauseOfActivity, 0)
		}},
		"a dead consumer comes first": {Bad, "false", "Start the order consumer", "incident", func(f *facts) {
			f.pause("t", pgstore.PauseOfSKU, 0)
			f.addWait(worker.WaitQueued, "", time.Hour, worker.Group{Lag: 80})
		}},
		"a pause for a repair": {Bad, "false", "cancel the surplus", "incident", func(f *facts) {
			f.pause("s", pgstore.PauseOfSKU, 0)
			f.addTask("oversold", "active", 1)
		}},
		"unknown origin":      {Bad, "true", "Ask whoever", "incident", func(f *facts) { f.Snapshots[2].State = lua.StatePaused }},
		"a running roll":      {Warn, "false", "Wait for the roll", "", func(f *facts) { f.roll(lua.StatePaused, true, 30*time.Second) }},
		"a roll that hangs":   {Bad, "true", "check its terminal", "incident", func(f *facts) { f.roll(lua.StatePaused, true, time.Minute) }},
		"a roll left a pause": {Bad, "true", finish, "incident", func(f *facts) { f.roll(lua.StatePaused, false, 0) }},
		"a roll left a close": {Bad, "true", finish, "incident", func(f *facts) { f.roll(lua.StateClosed, false, 0) }},
		"before the start": {Bad, "true", finish, "incident", func(f *facts) {
			for i := range f.Scopes {
				f.Scopes[i].StartsAt = f.now.Add(time.Minute)
			}
			f.roll(lua.StateClosed, false, 0)
		}},
	} {
		f := healthy()
		f.addBucket("t", 1, 0)
		f.pauses = map[reservation.Scope]pgstore.Pauses{}
		f.rolls = map[reservation.VersionID]unfinishedRoll{}
		c.change(f)
		h := f.summary()
		var notifies []string
		for _, trouble := range h.Troubles() {
			notifies = append(notifies, map[bool]string{true: "reminder", false: "incident"}[trouble.Reminder])
		}
		if h.Level != c.level || h.Conditions[0].Status != c.stopped || !strings.Contains(h.Next.Detail.EN, c.next) || strings.Join(notifies, " ") != c.notifies {
			t.Errorf("%s: %s, stopped %s, notifies %q: %s %s", name, h.Level, h.Conditions[0].Status, notifies, h.Summary(), h.Next.Detail)
		}
	}
}

func TestARollThatWasInterruptedBeforeItsPauseIsNamedOnce(t *testing.T) {
	for name, c := range map[string]struct {
		running bool
		change  func(*facts)
		want    int
	}{
		"it has ended":      {false, func(*facts) {}, 1},
		"it is running":     {true, func(*facts) {}, 0},
		"it paused one SKU": {false, func(f *facts) { f.pause("t", pgstore.PauseOfRoll, 0) }, 0},
		"Redis is away": {false, func(f *facts) {
			for i := range f.Snapshots {
				f.Snapshots[i].Err = context.DeadlineExceeded
			}
		}, 0},
	} {
		f := healthy()
		f.rolls = map[reservation.VersionID]unfinishedRoll{}
		f.pauses = map[reservation.Scope]pgstore.Pauses{}
		f.addBucket("t", 1, 0)
		for i := range f.Scopes {
			f.Scopes[i].Successor = 2
		}
		c.change(f)
		f.noteRoll(slices.Clone(f.Scopes), c.running)

		h := f.summary()
		if len(h.Notices) != c.want || (c.want > 0 && (h.Level != Good || !strings.Contains(h.Notices[0].EN, "sale roll --activity a --version 2"))) {
			t.Errorf("%s: %s, with the notices %q", name, h.Level, h.Notices)
		}
		if c.want > 0 && !strings.Contains(h.Next.Short.EN, "unfinished") {
			t.Errorf("%s: the summary says %q", name, h.Next.Short.EN)
		}
	}
}

func TestAVersionThatRedisHasLostWithItsRollIsRebuilt(t *testing.T) {
	f := healthy()
	f.pauses = map[reservation.Scope]pgstore.Pauses{}
	f.rolls = map[reservation.VersionID]unfinishedRoll{}
	for i := range f.Scopes {
		f.Scopes[i].Rolled = true
	}
	f.roll(lua.StateClosed, false, 0)

	f.addBucket("s", 2, 0)
	f.Snapshots[2].State = ""

	if next := f.summary().Next.Detail.EN; !strings.Contains(next, "task approve --kind config_missing") {
		t.Error(next)
	}
}

func TestTheAdvisedPauseIsNoNewTrouble(t *testing.T) {
	for _, entry := range texts.Kinds() {
		kind, cause, _ := strings.Cut(entry, "/")
		if texts.Kind(kind, texts.About{Cause: cause}).PauseStep == 0 {
			continue
		}

		for _, origin := range []pgstore.PauseOrigin{pgstore.PauseOfSKU, pgstore.PauseOfActivity, pgstore.PauseOfOwner} {
			f := healthy()
			f.pauses = map[reservation.Scope]pgstore.Pauses{}
			f.addTask(kind, cause, 1)
			selling := notifies(f.summary())

			f.pause("s", origin, 0)
			if paused := notifies(f.summary()); paused != selling {
				t.Errorf("%s, paused by %s: %q became %q", entry, origin, selling, paused)
			}
		}
	}
}
