package main

import (
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/rules/taskkind"
)

func TestTheHelpOfRejectNamesTheHaltsThatCanBeRejected(t *testing.T) {
	help := newTaskReject(&app{}).Long

	for _, kind := range taskkind.Where(taskkind.Traits.Halts) {
		task := pgstore.Task{Kind: kind}
		refused := task.LiftedByHand() || task.EndsOnlyItself()

		if named := strings.Contains(help, kind); named == refused {
			t.Errorf("%s: a rejection is refused: %t; the help names it as an exception: %t", kind, refused, named)
		}
	}
}
