package benchpage

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// SamplesFor is how many samples a percentile needs, so that it is not simply the maximum: 200 for a P99, and 2,000 for a P99.9.
func SamplesFor(percent float64) int {
	const slowerSamples = 2

	return int(math.Round(slowerSamples * 100 / (100 - percent)))
}

// Percentile panics if there are fewer times than [SamplesFor] asks for, so that no benchmark can print such a figure.
func Percentile(times []time.Duration, percent float64) time.Duration {
	if needed := SamplesFor(percent); len(times) < needed {
		panic(fmt.Sprintf("a P%v needs %d samples, and there are %d: measure a larger load", percent, needed, len(times)))
	}

	return slices.Sorted(slices.Values(times))[int(float64(len(times))*percent/100)]
}
