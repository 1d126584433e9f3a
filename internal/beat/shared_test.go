package beat

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestEachCallerKeepsItsOwnDeadline(t *testing.T) {
	const reading, short = 8 * time.Second, 5 * time.Second
	for name, c := range map[string]struct {
		first, second time.Duration // their limits
		took          time.Duration // the second
		got           int           // the number of its reading; 0: an error
	}{
		"joins":                           {time.Hour, time.Hour, reading, 1},
		"leaves in time":                  {time.Hour, short, short, 0},
		"repeats a reading that was left": {short, time.Hour, short + reading, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			var shared Shared[int]
			readings, began := 0, time.Now()
			get := func(limit time.Duration) (int, error) {
				ctx, cancel := context.WithTimeout(t.Context(), limit)
				defer cancel()
				return shared.Get(ctx, 0, func(ctx context.Context) (int, error) {
					readings++
					select {
					case <-time.After(reading):
						return readings, nil
					case <-ctx.Done():
						return 0, ctx.Err()
					}
				})
			}
			go func() { _, _ = get(c.first) }()
			synctest.Wait()
			if got, err := get(c.second); got != c.got || (err != nil) != (got == 0) || time.Since(began) != c.took {
				t.Errorf("%s: reading %d, %v after %s; want %d after %s", name, got, err, time.Since(began), c.got, c.took)
			}
		})
	}
}
