//go:build integration

package main

import (
	"strings"
	"testing"
)

func TestStatusNamesWhatARollHasLeftAndTheCommandThatSellsIt(t *testing.T) {
	t.Parallel()
	s := newTroubledShop(t, 1)
	s.run(exitDone, "sale roll $ACTIVITY")
	s.cancel("zoe")
	advised := func() (commands []string) {
		_, stdout, _ := s.program("status")
		for _, command := range commandsOf(stdout) {
			if strings.HasPrefix(command, "reconciler sale supply") {
				commands = append(commands, command)
			}
		}
		return commands
	}
	typed(s, advised())
	s.wantStock(s.at(2, 0), "ACTIVE", 10, 0)
	if left := advised(); len(left) > 0 {
		t.Errorf("status still advises %q", left)
	}
}

func TestAdjustmentFollowsTheShop(t *testing.T) {
	t.Parallel()
	s := newTroubledShop(t, 1)
	const follow = "sale supply $SKU --version 1 --follow --reason counted"
	s.sql(`UPDATE shop.stock SET total = 4`)
	s.run(exitFailed, follow+" --add 1", "calculates the units and buckets")
	s.run(exitDone, follow+" --dry-run", "would have 4 units, of which 3 are available")
	s.run(exitDone, follow, "now has 4 units, of which 3 are available")
	s.run(exitDone, follow, "Nothing to do")
	s.sql(`DELETE FROM shop.stock`)
	s.run(exitFailed, follow, "seckill.stock_evidence does not show it")
}
