package config

import (
	"slices"
	"testing"
)

func TestAnyFirstLookTurnsTheFastPassOff(t *testing.T) {
	for value, want := range map[string]bool{"": true, "30s": false, "2s": false, "0": false} {
		l, err := Load(Options{File: rootFile, Environ: []string{"RECONCILER_FENCER_FIRST_LOOK=" + value}})
		if err != nil || l.Config.Fencer.FastPass() != want {
			t.Errorf("first_look %q: the fast pass should be %t: %v", value, want, err)
		}

		reloaded, taken, _ := Default().Reload(l.Config)
		if reloaded.Fencer.FastPass() != want || slices.Contains(taken, earlyCheckPath) == want {
			t.Errorf("first_look %q: a reload takes %v, and the fast pass should be %t", value, taken, want)
		}

		if unset, _, _ := l.Config.Reload(Default()); !unset.Fencer.FastPass() {
			t.Errorf("first_look %q: the fast pass stays off after its removal", value)
		}
	}
}
