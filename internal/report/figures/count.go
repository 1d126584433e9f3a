package figures

import (
	"encoding/json"
	"math"
	"strconv"
)

// Count is a number that may be [Unknown]. JSON has null for that.
type Count int64

// Unknown is a number that was not recorded, or not asked for. So is every sum that has one.
const Unknown Count = math.MinInt64

// Sum adds up counts.
func Sum(counts ...Count) (total Count) {
	for _, n := range counts {
		if n == Unknown {
			return Unknown
		}
		total += n
	}
	return total
}

// Minus subtracts another count.
func (n Count) Minus(other Count) Count {
	if n == Unknown || other == Unknown {
		return Unknown
	}
	return n - other
}

// MarshalJSON writes the number, or null.
func (n Count) MarshalJSON() ([]byte, error) {
	if n == Unknown {
		return []byte("null"), nil
	}
	return strconv.AppendInt(nil, int64(n), 10), nil
}

// UnmarshalJSON reads what [Count.MarshalJSON] writes.
func (n *Count) UnmarshalJSON(text []byte) error {
	*n = Unknown
	return json.Unmarshal(text, (*int64)(n)) // null leaves it as it is
}
