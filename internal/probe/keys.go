package probe

import (
	"math"
	"slices"

	"github.com/seckill/reconciler/reservation"
)

// KeySizes is how big the keys of one scope are, or why that could not be read.
type KeySizes struct {
	Scope reservation.Scope
	// AtMS is the time on the scope's node.
	AtMS int64
	// Fields is how many request results each shard of the 256 holds.
	Fields []int64
	// Pending and Expiry are the members of the two indexes.
	Pending, Expiry int64
	// Estimated memory of the biggest shard and of the indexes.
	ShardBytes, PendingBytes, ExpiryBytes int64
	// BytesUnknown says that the server withholds MEMORY USAGE: the bytes are 0.
	BytesUnknown bool
	Err          error
}

// Requests is how many request results all shards hold.
func (k KeySizes) Requests() int64 {
	var sum int64
	for _, n := range k.Fields {
		sum += n
	}
	return sum
}

// MaxFields is the size of the biggest shard.
func (k KeySizes) MaxFields() int64 {
	if len(k.Fields) == 0 {
		return 0
	}
	return slices.Max(k.Fields)
}

// minMeanFields is the average shard size below which skew is just noise.
const minMeanFields = 64

// Skew is the size of the biggest shard divided by the average, or 1 with too few requests. A good hash stays
// below 1.5.
func (k KeySizes) Skew() float64 {
	if len(k.Fields) == 0 {
		return 1
	}
	mean := float64(k.Requests()) / float64(len(k.Fields))
	if mean < minMeanFields {
		return 1
	}
	return float64(k.MaxFields()) / mean
}

// RequestRate is the new requests per second since an earlier reading, or 0 without one. It finds hot scopes
// without the cost of MONITOR.
func (k KeySizes) RequestRate(before KeySizes) float64 {
	if before.Err != nil || k.Err != nil || before.Scope != k.Scope || k.AtMS <= before.AtMS {
		return 0
	}
	return max(float64(k.Requests()-before.Requests())/float64(k.AtMS-before.AtMS)*1000, 0)
}

// Spread is how unevenly the available units of a version lie on its buckets.
type Spread struct {
	Min, Max int64
	Variance float64 // of the units, in units squared
}

// SpreadOf is the spread of the buckets' available units.
func SpreadOf(available []int64) Spread {
	if len(available) == 0 {
		return Spread{}
	}
	var sum float64
	for _, n := range available {
		sum += float64(n)
	}
	mean := sum / float64(len(available))
	var squares float64
	for _, n := range available {
		squares += math.Pow(float64(n)-mean, 2)
	}
	return Spread{Min: slices.Min(available), Max: slices.Max(available), Variance: squares / float64(len(available))}
}
