package config

import (
	"slices"
	"testing"
)

func TestAnyFirstLookTurnsTheHintsOff(t *testing.T) {
	for value, want := range map[string]bool{"": true, "30s": false, "2s": false, "0": false} {
		l, err := Load(Options{File: rootFile, Environ: []string{"RECONCILER_FENCER_FIRST_LOOK=" + value}})
		if err != nil || l.Config.Policy().FollowsHints() != want {
			t.Errorf("first_look %q: the hints should be %t: %v", value, want, err)
		}

		reloaded, taken, _ := Default().Reload(l.Config)
		if reloaded.Policy().FollowsHints() != want || slices.Contains(taken, firstLookPath) == want {
			t.Errorf("first_look %q: a reload takes %v, and the hints should be %t", value, taken, want)
		}

		if unset, _, _ := l.Config.Reload(Default()); !unset.Policy().FollowsHints() {
			t.Errorf("first_look %q: the hints stay off after its removal", value)
		}
	}
}
