//go:build slow

package ledger_test

import "testing"

func TestARollChangesNothingInLongerHistories(t *testing.T) {
	t.Parallel()
	checkHistories(t, allHabits(), maxLength)
}

func TestARollChangesNothingAfterOfflineSalesAndWriteOffs(t *testing.T) {
	t.Parallel()
	var shops []habits
	for _, h := range allHabits() {
		if h.loses = true; h.table != noView && h.restocks && h.resells && !h.deletes && !h.inflates && !h.forgets {
			shops = append(shops, h)
		}
	}
	checkHistories(t, shops, 5)
}

func TestAFreeViewOffersTheQuotaInLongerHistories(t *testing.T) {
	t.Parallel()

	for _, h := range warehouses(true) {
		visitStates(t, h, warehouseEvents, 5, complaintAboutQuota)
	}
}
