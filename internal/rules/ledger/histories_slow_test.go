//go:build slow

package ledger_test

import "testing"

func TestSlowLongHistoriesNeitherOversellNorHideUnits(t *testing.T) {
	t.Parallel()
	checkHistories(t, 2000, 150)
}
