//go:build slow

package main

import (
	"strings"
	"testing"
)

func TestSlowAPlanWarnsOfAPooler(t *testing.T) {
	t.Parallel()

	s := newPooledShop(t, "transaction", 4)
	for url, want := range map[string]bool{s.pooled: true, s.url: false} {
		s.dir = t.TempDir()

		status, said := s.through(url, "adopt plan $DIR $ACTIVITY --cancelled status=40")
		if status != exitDone || strings.Contains(said, "is a connection pooler") != want {
			t.Errorf("pooled %t: status %d\n%s", want, status, said)
		}
	}
}
