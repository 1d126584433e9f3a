package sales

import (
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/config"
)

// Instant is a point in time as people write it: RFC 3339, `now`, or `+10m`
// from now. It is a flag's value and a value of a file.
type Instant struct {
	At       time.Time
	Relative bool // to now
	text     string
}

// String is what was written.
func (i *Instant) String() string { return i.text }

// Type names the value in help texts.
func (i *Instant) Type() string { return "time" }

// Set reads what was written.
func (i *Instant) Set(text string) error {
	text = strings.TrimSpace(text)
	at, relative := time.Now(), true
	var err error
	if after, ok := strings.CutPrefix(text, "+"); ok {
		var d time.Duration
		d, err = config.Duration(after)
		at = at.Add(d)
	} else if !strings.EqualFold(text, "now") {
		at, err = config.Time(text)
		relative = false
	}
	if err != nil {
		return err
	}
	*i = Instant{At: at, Relative: relative, text: text}
	return nil
}
