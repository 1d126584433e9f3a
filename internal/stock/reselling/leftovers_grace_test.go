package reselling

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// Cancellations and late payments change the count each second, and nothing is moved.
func TestLeftoversAreDueAfterOneGraceAndWithinTwo(t *testing.T) {
	t.Parallel()

	for grace := range 8 {
		random := rand.New(rand.NewPCG(1, 1))
		counts := slices.Repeat([]int64{0}, 2*grace+1)
		lasted := func(seconds int) int64 { return slices.Min(counts[len(counts)-1-seconds:]) }

		var waiting standing

		for second := range int64(1000) {
			counted := max(lasted(0)+random.Int64N(5)-2, 1)
			counts = append(counts, counted)
			waiting = waiting.withLeftovers(counted, time.Unix(second, 0), time.Duration(grace)*time.Second)

			if waiting.due > lasted(grace) || waiting.due < lasted(2*grace) {
				t.Fatalf("with a grace of %d s, %d units are due after the counts %v", grace, waiting.due, counts)
			}
		}
	}
}
