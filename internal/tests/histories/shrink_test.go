package histories

import (
	"slices"
	"strings"
	"testing"
)

// shrink takes out the steps, and then the options, without which the history still fails.
func shrink(h history, fails func(history) bool) history {
	for size := len(h) / 2; size > 1; size /= 2 {
		h = dropSteps(h, size, fails)
	}
	for {
		shorter := dropOptions(dropSteps(h, 1, fails), fails)
		if shorter.String() == h.String() {
			return h
		}
		h = shorter
	}
}

// dropSteps goes from the end to the beginning, since later steps depend on earlier ones.
func dropSteps(h history, size int, fails func(history) bool) history {
	for end := len(h); end > 1; end -= size {
		if shorter := slices.Concat(h[:max(end-size, 1)], h[end:]); fails(shorter) {
			h = shorter
		}
	}
	return h
}

// optional are the options without which a step takes its plainest course.
var optional = append([]string{"send", "fault", "orders", "unsent", "lost_message"}, mishaps...)

func dropOptions(h history, fails func(history) bool) history {
	for i := range h {
		for _, key := range optional {
			if h[i].option(key) == "" {
				continue
			}
			plainer := slices.Clone(h)
			if plainer[i] = h[i].with(key, ""); fails(plainer) {
				h = plainer
			}
		}
	}
	return h
}

func TestShrinkKeepsWhatMatters(t *testing.T) {
	noise := strings.Repeat("clock 1s\n", 9)
	long := parse("sale unsent=release\n" + noise + "reserve r1 send=lost\n" + noise + "pass fencer dies=defer # a comment\n" + noise)
	short := shrink(long, func(h history) bool {
		return strings.Contains(h.String(), "reserve r1") && strings.Contains(h.String(), "dies=defer")
	})
	if want := "sale\nreserve r1\npass fencer dies=defer\n"; short.String() != want {
		t.Errorf("shrunk to\n%swant\n%s", short, want)
	}
}
