package main

import (
	"strings"
	"testing"

	"github.com/jedib0t/go-pretty/v6/text"
)

func TestTheHelpFitsATerminalAndLosesNoWord(t *testing.T) {
	const width = 72

	for _, line := range []string{"--help", "help status"} {
		var wrapped strings.Builder
		root := newRoot(&app{})
		wrapHelp(root, width)
		root.SetOut(&wrapped)
		root.SetArgs(strings.Fields(line))
		err := root.Execute()

		_, piped, _ := run(t, strings.Fields(line)...)
		if err != nil || text.LongestLineLen(wrapped.String()) > width || oneLine(wrapped.String()) != oneLine(piped) {
			t.Errorf("%s: %v\n%s", line, err, &wrapped)
		}
	}
}

func TestNoHeadingOfTheHelpIsEmpty(t *testing.T) {
	if _, help, _ := run(t, "--help"); strings.Contains(help, ":\n\n") {
		t.Error(help)
	}
}

func TestNoHelpListsTheValuesOfABooleanFlag(t *testing.T) {
	for _, cmd := range ours(newRoot(&app{})) {
		line := strings.Fields(cmd.CommandPath() + " --help")

		if _, help, _ := run(t, line[1:]...); !strings.Contains(help, "--help  ") || strings.Contains(help, "[=") {
			t.Error(help)
		}
	}
}
