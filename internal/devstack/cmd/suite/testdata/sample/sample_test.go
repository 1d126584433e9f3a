// Package sample fails in all the ways that the command has to tell apart.
package sample

import (
	"fmt"
	"os"
	"testing"

	"pgregory.net/rapid"

	"github.com/seckill/reconciler/internal/devstack/seeded"
)

// firstRun notes this run, with its first random number, and reports whether none came before it.
func firstRun(t *testing.T) bool {
	path := os.Getenv("SAMPLE_RUNS")
	before, _ := os.ReadFile(path)
	if err := os.WriteFile(path, fmt.Appendln(before, seeded.Rand(t).Uint64()), 0o600); err != nil {
		t.Fatal(err)
	}
	return len(before) == 0
}

func TestPasses(t *testing.T) { firstRun(t) }

func TestFailsAlways(t *testing.T) {
	firstRun(t)
	t.Error("wrong each time")
}

func TestFailsOnce(t *testing.T) {
	if firstRun(t) {
		t.Error("too late")
	}
}

func TestExits(t *testing.T) {
	firstRun(t)
	fmt.Println("last words")
	os.Exit(3)
}

func TestPropertyFailsOnce(t *testing.T) {
	seeded.Property(t)
	t.Run("history", TestFailsOnce)
}

func TestRapidFailsOnce(t *testing.T) {
	if firstRun(t) {
		rapid.Check(t, func(t *rapid.T) { t.Fatal("does not hold") })
	}
}

// It prints the detector's headline, since the detector itself needs a C compiler.
func TestRacesOnce(t *testing.T) {
	if firstRun(t) {
		fmt.Fprintln(os.Stderr, "WARNING: DATA RACE")
		t.Fail()
	}
}
