package migrations

import "testing"

// The keys must never change: an older binary that migrates at the same time has to wait for the same locks.
func TestLocksKeepTheirReleasedKeys(t *testing.T) {
	t.Parallel()
	if schemaSet.lockID != 0x5ec_c111_0001 || referenceSet.lockID != 0x5ec_c111_0002 {
		t.Errorf("the keys are %#x and %#x", schemaSet.lockID, referenceSet.lockID)
	}
}
