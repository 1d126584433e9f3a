//go:build integration

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/reservation"
)

func TestStatusNamesTheFirstSaleWithinADayThatIsNotReady(t *testing.T) {
	t.Parallel()

	s := newTroubledShop(t, 1)
	s.set("ROCKETMQ_CONSUMER_PROTOCOL=" + config.ProtocolPop) // so a consumer is unchecked, and not missing
	slot := func(hour int) string { return fmt.Sprint(s.scope.ActivityID, "h", hour) }

	for _, hour := range []int{1, 5, 9, 30} {
		s.run(exitDone, fmt.Sprintf("sale create --activity %s --sku tv --version 1 --total 10 --starts +%dh --ends +%dh", slot(hour), hour, hour+1))
	}

	for _, step := range []struct{ loses, named int }{{30, 0}, {9, 9}, {5, 5}, {1, 1}} {
		s.sql(`DELETE FROM shop.stock WHERE activity_id = $1`, slot(step.loses))

		status := s.status()
		if status.NextSale.ActivityID != slot(1) || (status.FirstUnready == nil) != (step.named == 0) {
			t.Fatalf("without the row of hour %d: %+v, %+v", step.loses, status.NextSale, status.FirstUnready)
		}
		if step.named == 0 {
			continue
		}

		shown := s.run(exitDone, "status", "Activity "+slot(step.named)+" starts at", "no stock row")
		if status.FirstUnready.ActivityID != slot(step.named) || strings.Count(shown, ": not ready.") != 1 {
			t.Errorf("without the row of hour %d: %+v\n%s", step.loses, status.FirstUnready, shown)
		}
	}
}

func TestCreateWarnsOnceOfManySKUsAndSaysWhenTheyStart(t *testing.T) {
	t.Parallel()

	s := newTroubledShop(t, 1)
	s.sql(`ALTER TABLE shop.stock RENAME TO inventory`)

	skus := make([]string, 50)
	for i := range skus {
		skus[i] = fmt.Sprint("tv", 100+i)
	}

	list := filepath.Join(t.TempDir(), "skus.csv")
	if err := os.WriteFile(list, []byte("SKU,Units\n"+strings.Join(skus, ",10\n")+",10\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	status, _, stderr := s.program("sale", "create", "--file", list, "--activity", s.scope.ActivityID+"n", "--version", "1",
		"--starts", "+48h", "--ends", "+49h", "--retention", "1h")
	if status != exitDone || strings.Count(stderr, "warning:") != 2 {
		t.Errorf("status %d, want one warning of the rows and one of the retention:\n%s", status, stderr)
	}

	for _, want := range []string{"no stock row", "SKU tv100", strings.Join(skus[1:], ", "), "starts at", "in 48h"} {
		if !strings.Contains(stderr, want) {
			t.Errorf("%q is missing:\n%s", want, stderr)
		}
	}
}

func TestShowSaysWhyABuyerIsQueued(t *testing.T) {
	t.Parallel()

	s := newTroubledShop(t, 1)
	s.reserve(s.sale, "ann", reservation.StatusEnqueued)
	s.send(s.route.topic, "reservation_id", "ann")

	s.await(func() error {
		shown := s.run(exitDone, "show user ann")
		if answer, _, _ := strings.Cut(shown, "\n"); !strings.Contains(answer, "No consumer of group") {
			return fmt.Errorf("the first line lacks the cause:\n%s", shown)
		}

		return nil
	})

	if shown := s.run(exitDone, "show user zoe"); strings.Contains(shown, "No consumer") {
		t.Errorf("a buyer who has an order waits for nothing:\n%s", shown)
	}
}
