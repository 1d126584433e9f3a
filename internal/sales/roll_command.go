package sales

import (
	"fmt"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/texts"
)

// flags returns the flags of `scope roll` that say what the new version is to be. Times are absolute, so that they
// mean the same later.
func (r Roll) flags() string {
	var flags []string
	add := func(given bool, flag ...any) {
		if given {
			flags = append(flags, fmt.Sprint(flag...))
		}
	}
	add(len(r.TimesOf) > 0, "--sku ", strings.Join(r.TimesOf, ","))
	if r.Starts != nil {
		add(true, "--starts ", r.Starts.At.UTC().Format(time.RFC3339))
	}
	if r.Ends != nil {
		add(true, "--ends ", r.Ends.At.UTC().Format(time.RFC3339))
	}
	add(r.Retention > 0, "--retention ", r.Retention)
	add(r.Buckets > 0, "--buckets ", r.Buckets)
	add(len(r.Reopen) > 0, "--reopen ", strings.Join(r.Reopen, ","))
	add(r.LeaveLost, "--leave-lost")
	add(r.Prepare, "--prepare")
	return strings.Join(flags, " ")
}

// command returns the command that makes the roll, or finishes it.
func (r Roll) command() string { return texts.RollCommand(r.ActivityID, r.To, r.flags()) }
