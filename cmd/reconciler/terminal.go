package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/schollz/progressbar/v3"
	"golang.org/x/term"
)

// isTerminal says whether a stream is a terminal.
func isTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// sayf writes a note for people.
func (a *app) sayf(format string, args ...any) {
	_, _ = fmt.Fprintf(a.stderr, format+"\n", args...) // only a terminal that is gone
}

// warn writes to standard error.
func (a *app) warn(warnings ...string) {
	for _, w := range warnings {
		_, _ = fmt.Fprintf(a.stderr, "warning: %s\n", w)
	}
}

// agreed asks a person. No answer is a no, and so is a signal.
func (a *app) agreed(ctx context.Context, question string) bool {
	_, _ = fmt.Fprintf(a.stderr, "%s [y/N] ", question)
	answers := make(chan string, 1)
	go func() { // it ends with the process, if nobody answers
		answer, _ := bufio.NewReader(a.stdin).ReadString('\n') // no answer is a no
		answers <- strings.ToLower(strings.TrimSpace(answer))
	}()
	select {
	case answer := <-answers:
		return answer == "y" || answer == "yes"
	case <-ctx.Done():
		_, _ = fmt.Fprintln(a.stderr)
		return false
	}
}

// progress is a bar on standard error while a set pass is under way.
type progress struct {
	stderr io.Writer
	shown  bool
	bar    *progressbar.ProgressBar
}

// newProgress shows nothing unless standard error is a terminal.
func (a *app) newProgress() *progress {
	return &progress{stderr: a.stderr, shown: isTerminal(a.stderr)}
}

// report is what a run calls; nil when nothing is shown.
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
		p.bar.ChangeMax64(max(expected, done+1)) // it ends by end alone
		_ = p.bar.Set64(done)                    // only a terminal that is gone
	}
}

// end removes the bar; the next report begins another.
func (p *progress) end() {
	if p.bar != nil {
		_ = p.bar.Clear() // only a terminal that is gone
		p.bar = nil
	}
}
