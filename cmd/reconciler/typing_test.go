package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestEveryNumberFlagIsDecimal(t *testing.T) {
	t.Parallel()
	checked := 0
	for _, cmd := range ours(newRoot(&app{})) {
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !regexp.MustCompile(`^(u?int|float)`).MatchString(f.Value.Type()) {
				return
			}
			checked++
			for text, want := range map[string]string{"010": "10", "10_000": "10000", "0x10": "16"} {
				if err := f.Value.Set(text); err != nil || f.Value.String() != want {
					t.Errorf("%s --%s %s is %s, %v", cmd.CommandPath(), f.Name, text, f.Value, err)
				}
			}
			for text, want := range map[string]string{"10,000": "plain digits", "-1": "negative"} {
				if err := f.Value.Set(text); err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("%s --%s %s: %v, want %q", cmd.CommandPath(), f.Name, text, err, want)
				}
			}
		})
	}
	if checked == 0 {
		t.Error("no flag was checked")
	}
}

// wantSale checks what `sale list` says of every scope.
func (s *ownShop) wantSale(want ...string) {
	s.t.Helper()
	var list struct{ Scopes []struct{ Sale string } }
	wantJSON(s.t, s.run(exitDone, "sale list --all --output json"), &list)
	var got []string
	for _, scope := range list.Scopes {
		got = append(got, scope.Sale)
	}
	if !slices.Equal(got, want) {
		s.t.Fatalf("sale list says %v, want %v", got, want)
	}
}
