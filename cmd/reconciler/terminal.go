package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/schollz/progressbar/v3"
	"golang.org/x/term"

	"github.com/seckill/reconciler/internal/texts/tabular"
)

func isTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// sayf writes a line to standard error.
func (a *app) sayf(format string, args ...any) {
	fmt.Fprintln(a.stderr, tabular.PrintableLines(fmt.Sprintf(format, args...)))
}

func (a *app) warn(warnings ...string) {
	for _, w := range warnings {
		a.sayf("warning: %s", w)
	}
}

// agreed asks a person. No answer is a no, and so is a signal.
func (a *app) agreed(ctx context.Context, question string) bool {
	answer := strings.ToLower(a.ask(ctx, question+" [y/N]"))
	return answer == "y" || answer == "yes"
}

// canAsk reports whether a person sees a question and can answer it.
func (a *app) canAsk() bool { return isTerminal(a.stdin) && isTerminal(a.stderr) }

// confirmSlips warns of what looks like a slip but may be meant. A person is asked whether to go on,
// unless they are sure. A script goes on: it cannot answer, and may have done the same for years.
func (a *app) confirmSlips(ctx context.Context, slips []string, sure bool) error {
	a.warn(slips...)
	if len(slips) == 0 || sure || !a.canAsk() || a.agreed(ctx, "Go on anyway?") {
		return nil
	}
	return errors.New("nothing was changed")
}

// ask returns the line that the person types, or "" if ctx ends first.
func (a *app) ask(ctx context.Context, question string) string {
	fmt.Fprintf(a.stderr, "%s ", question)
	answers := make(chan string, 1)
	go func() { // it ends with the process, if nobody answers
		answer, _ := bufio.NewReader(a.stdin).ReadString('\n')
		answers <- strings.TrimSpace(answer)
	}()
	select {
	case answer := <-answers:
		return answer
	case <-ctx.Done():
		fmt.Fprintln(a.stderr)
		return ""
	}
}

// progress is the bar of a deep comparison.
type progress struct {
	stderr io.Writer
	shown  bool
	bar    *progressbar.ProgressBar
}

// newProgress shows nothing unless standard error is a terminal.
func (a *app) newProgress() *progress {
	return &progress{stderr: a.stderr, shown: isTerminal(a.stderr)}
}

// report returns the callback for a run, or nil if no bar is shown.
func (p *progress) report() func(done, expected int64) {
	if !p.shown {
		return nil
	}
	return func(done, expected int64) {
		if p.bar == nil {
			p.bar = progressbar.NewOptions64(expected,
				progressbar.OptionSetWriter(p.stderr), progressbar.OptionSetDescription("comparing"),
				progressbar.OptionShowCount(), progressbar.OptionShowIts(), progressbar.OptionSetItsString("reservations"),
				progressbar.OptionSetPredictTime(true), progressbar.OptionFullWidth(),
				progressbar.OptionThrottle(100*time.Millisecond), progressbar.OptionClearOnFinish())
		}
		p.bar.ChangeMax64(max(expected, done+1)) // only end may finish the bar
		_ = p.bar.Set64(done)
	}
}

// end removes the bar; the next report begins another.
func (p *progress) end() {
	if p.bar != nil {
		_ = p.bar.Clear()
		p.bar = nil
	}
}
