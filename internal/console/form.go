package console

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/sales"
)

// Errors of a field that cannot be read.
var (
	errNumber = errors.New("not a whole number")
	errTime   = errors.New("not a time")
)

// form reads the fields of a change that has a preview, and keeps the first that is wrong.
type form struct {
	r   *http.Request
	err error
}

func (f *form) text(name string) string { return strings.TrimSpace(f.r.FormValue(name)) }

func (f *form) check(name string, kind, err error) {
	if err != nil && f.err == nil {
		f.err = failedWith(http.StatusBadRequest, "%s: %w", name, errors.Join(kind, err))
	}
}

// number reads a whole number. An empty field stands for fallback.
func (f *form) number(name, fallback string) int64 {
	n, err := config.Int(cmp.Or(f.text(name), fallback))
	f.check(name, errNumber, err)
	return n
}

// instant returns nil for an empty field.
func (f *form) instant(name string) *sales.Instant {
	if f.text(name) == "" {
		return nil
	}
	var at sales.Instant
	f.check(name, errTime, at.Set(f.text(name)))
	return &at
}

func (f *form) flag(name string) bool {
	set, err := config.Bool(cmp.Or(f.text(name), "false"))
	f.check(name, nil, err)
	return set
}

// dryRun reports whether the request asks only for the preview. On a page, that is what GET does.
func (f *form) dryRun() bool { return f.r.Method != http.MethodPost || f.flag("dry_run") }

// reason is needed unless it is a preview.
func (f *form) reason() string {
	reason, err := reasonOf(f.r)
	if !f.dryRun() {
		f.err = cmp.Or(f.err, err)
	}
	return reason
}

// errLooksWrong refuses a change whose preview has found something, until the caller says force.
var errLooksWrong = errors.New("nothing was changed; if you do mean it, add force")

func refuseUnless(force bool, found []string) error {
	if force || len(found) == 0 {
		return nil
	}
	return fmt.Errorf("%s\n%w", strings.Join(found, "\n"), errLooksWrong)
}

// step is what a page with a preview shows beside the change itself.
type step struct {
	DryRun  bool
	Problem *pageError

	r *http.Request
}

// Typed returns a field as it was sent, so that the page can send it again.
func (s *step) Typed(name string) string { return s.r.FormValue(name) }

// Asked reports whether any field was sent.
func (s *step) Asked() bool { return len(s.r.Form) > 0 }

// Done reports whether the change was made.
func (s *step) Done() bool { return !s.DryRun && s.Problem == nil }

// fail notes the error, if there is one, and returns the page's status.
func (s *step) fail(err error) int {
	if err == nil {
		return http.StatusOK
	}
	s.Problem = new(describeError(err))
	return statusOf(err)
}

func (c *Console) manager() *sales.Manager {
	return &sales.Manager{Redis: c.Daemon.Redis, Registry: c.Daemon.Postgres}
}
