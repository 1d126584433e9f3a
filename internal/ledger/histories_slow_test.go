//go:build slow

package ledger_test

import "testing"

func TestARollChangesNothingInLongerHistories(t *testing.T) {
	t.Parallel()
	checkHistories(t, maxLength)
}
