//go:build slow

package sample

import "testing"

func TestSlowPasses(t *testing.T) { firstRun(t) }
