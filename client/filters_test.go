package client

import (
	"strconv"
	"testing"
)

func TestRefusedFilterKeepsTheLatestRequests(t *testing.T) {
	t.Parallel()

	const sample = 1000

	var filter refusedFilter
	known := func(first int) (count int) {
		for n := range sample {
			if filter.mayContain(&Request{RequestID: strconv.Itoa(first + n)}) {
				count++
			}
		}

		return count
	}

	for n := range 2 * generationRequests {
		filter.add(&Request{RequestID: strconv.Itoa(n)})
	}

	recent := known(generationRequests)
	oldest := known(0)
	if recent != sample || oldest > sample/20 {
		t.Errorf("of %d each, it knows %d recent requests and %d of the oldest", sample, recent, oldest)
	}
}
