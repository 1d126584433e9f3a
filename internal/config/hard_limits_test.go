package config

import (
	"testing"
	"time"
)

func TestOnlyAMaxReturnWithATighterPartIsHard(t *testing.T) {
	for percent, lowerPercent := range map[float64]bool{0: true, 49.9: true, 50: false, 50.1: false, 100: false} {
		for minimum, lowerMin := range map[int64]bool{0: true, 19: true, 20: false, 21: false, 1e6: false} {
			for window, longer := range map[time.Duration]bool{time.Second: false, 10 * time.Minute: false, 601 * time.Second: true, time.Hour: true} {
				limit := MaxReturn{Percent: percent, Min: minimum, Window: window}
				if want := lowerPercent || lowerMin || longer; limit.Hard() != want {
					t.Errorf("%+v: hard is %t", limit, !want)
				}
			}
		}
	}
}

func TestOnlyALoweredMaxRepairsLimitsRestores(t *testing.T) {
	for limit, want := range map[int]bool{1: true, 999: true, 1000: false, 1001: false, 1e6: false} {
		if (Reconcile{MaxRepairs: limit}).LimitsRestores() != want {
			t.Errorf("max_repairs %d limits restores: %t", limit, !want)
		}
	}
}
