package stacktest

import "os"

// Bulk is the input size of a bulk test: a tenth of full, unless TEST_FULL_SIZE is set, as by `make release-check`.
// The tenth must still cross the page and batch limits that the test is about.
func Bulk(full int) int {
	if os.Getenv("TEST_FULL_SIZE") != "" {
		return full
	}
	return full / 10
}
