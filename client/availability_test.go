package client

import (
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

// bucketOf makes the replies of a bucket from "starts ends state next_version initial available reserved". A dash is a missing field.
// The next_version "rolling=1" stands for that field instead.
func bucketOf(fields string) bucketReplies {
	var values []any
	for field := range strings.FieldsSeq(fields) {
		if field == "-" {
			values = append(values, nil)
		} else {
			values = append(values, field)
		}
	}

	meta := []any{values[0], values[1], values[2], values[3], nil}
	if rolling, ok := strings.CutPrefix(strings.Fields(fields)[3], "rolling="); ok {
		meta[3] = nil
		meta[4] = rolling
	}

	return bucketReplies{node: &nodeRead{}, meta: redis.NewSliceResult(meta, nil), stock: redis.NewSliceResult(values[4:], nil)}
}

func show(nowMS int64, leftBehind bool, buckets ...bucketReplies) SKUAvailability {
	stock, _ := sumBuckets(buckets)

	return stock.describe(nowMS, leftBehind)
}

func TestAPageShowsTheBestProspectOfAnyBucket(t *testing.T) {
	t.Parallel()

	const (
		open   = "100 200 ACTIVE - 5 3 2"
		empty  = "100 200 ACTIVE - 5 0 5"
		paused = "100 200 PAUSED - 5 4 1"
		closed = "100 200 CLOSED - 5 1 4"
		rolled = "100 200 CLOSED 8 5 1 4"
	)

	for _, c := range []struct {
		name       string
		nowMS      int64
		leftBehind bool
		buckets    []string
		want       SaleState
		units      int64
	}{
		{"before the start", 99, false, []string{open, open}, SaleNotStarted, 6},
		{"at the start", 100, false, []string{open, open}, SaleSelling, 6},
		{"one empty bucket", 199, false, []string{empty, open}, SaleSelling, 3},
		{"at the end", 200, false, []string{open, empty}, SaleEnded, 0},
		{"sold out", 150, false, []string{empty, empty}, SaleSoldOut, 0},
		{"paused", 150, false, []string{paused, paused}, SalePaused, 8},
		{"paused past the end", 200, false, []string{paused}, SaleEnded, 0},
		{"a pause has missed a bucket", 150, false, []string{paused, open}, SaleSelling, 7},
		{"only a paused bucket has units", 150, false, []string{paused, empty}, SalePaused, 4},
		{"prepared", 150, false, []string{"100 200 PREPARED - 5 5 0"}, SalePaused, 5},
		{"closed", 150, false, []string{closed}, SaleEnded, 0},
		{"closed before the start", 50, false, []string{closed}, SaleEnded, 0},
		{"between two versions", 150, false, []string{rolled, closed}, SalePaused, 1},
		{"a roll is about to close it", 150, false, []string{"100 200 ACTIVE rolling=1 5 1 4"}, SaleSelling, 1},
		{"closed by a roll", 199, false, []string{"100 200 CLOSED rolling=1 5 1 4"}, SalePaused, 1},
		{"a roll that was never finished", 200, false, []string{"100 200 CLOSED rolling=1 5 1 4", rolled}, SaleEnded, 0},
		{"a roll that was given up", 150, false, []string{"100 200 CLOSED rolling=0 5 1 4"}, SaleEnded, 0},
		{"left behind", 150, true, []string{open}, SalePaused, 3},
	} {
		var buckets []bucketReplies
		for _, fields := range c.buckets {
			buckets = append(buckets, bucketOf(fields))
		}

		got := show(c.nowMS, c.leftBehind, buckets...)
		if got.State != c.want || *got.Available != c.units || got.StartsAtMS != 100 || got.EndsAtMS != 200 {
			t.Errorf("%s: %+v with %d units, want %s with %d", c.name, got, *got.Available, c.want, c.units)
		}
	}

	got := show(250, false, bucketOf(open), bucketOf("120 300 ACTIVE - 5 3 2"))
	if got.State != SaleSelling || got.StartsAtMS != 100 || got.EndsAtMS != 300 {
		t.Errorf("while one bucket is rescheduled: %+v", got)
	}
}

func TestOneUnreadableBucketMakesASKUUnknown(t *testing.T) {
	t.Parallel()

	empty := bucketOf("100 200 ACTIVE - 5 0 5")
	failed := redis.NewSliceResult(nil, redis.ErrClosed)
	unreadable := map[string]bucketReplies{
		"failed meta":  {node: empty.node, meta: failed, stock: empty.stock},
		"failed stock": {node: empty.node, meta: empty.meta, stock: failed},
		"a replica":    {node: &nodeRead{unproven: errReplica}, meta: empty.meta, stock: empty.stock},
	}
	for _, fields := range []string{
		"- - - - - - -", "- - - - 5 0 5", "100 200 ACTIVE - - - -", "100 - ACTIVE - 5 0 5", "200 100 ACTIVE - 5 0 5",
		"100 200 - - 5 0 5", "100 200 OPEN - 5 0 5", "100 200 ACTIVE - 5 - 5", "100 200 ACTIVE - 5 -1 6", "100 200 ACTIVE - 5 0 4",
	} {
		unreadable[fields] = bucketOf(fields)
	}

	unknown := SKUAvailability{State: SaleUnknown}
	for name, bucket := range unreadable {
		if got := show(150, false, empty, bucket); got != unknown {
			t.Errorf("%s: %+v", name, got)
		}
	}

	if got := show(0, false, empty); got != unknown {
		t.Errorf("without Redis's time: %+v", got)
	}
}
