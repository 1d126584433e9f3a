package config

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// `config show` prints these values, and a shop may copy them into its file.
func TestSpellingOutADefaultChangesNothing(t *testing.T) {
	unset, err := Load(Options{Search: []string{}, Environ: []string{}})
	if err != nil {
		t.Fatal(err)
	}

	for _, s := range unset.Settings() {
		set, err := Load(Options{Search: []string{}, Environ: []string{}, Flags: []Flag{{Name: s.Key, Path: s.Key, Value: s.Value}}})
		if err != nil {
			t.Errorf("%s: %q: %v", s.Key, s.Value, err)
		} else if diff := cmp.Diff(unset.Config, set.Config, cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("%s: %q (-unset +set):\n%s", s.Key, s.Value, diff)
		}
	}
}
