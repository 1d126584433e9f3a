package main

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
)

var update = flag.Bool("update", false, "write docs/commands.md from the commands' help")

const commandsIntro = "# Commands\n\n" +
	"This page is generated from the same source as `--help` and the man pages. The flags of `reconciler` itself apply to every command.\n"

func TestTheCommandsPageIsUpToDate(t *testing.T) {
	const path = "../../docs/commands.md"

	root := newRoot(&app{})
	dropLocalFacts(root)
	want := commandsIntro + commandSections(root)

	if *update {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	if diff := cmp.Diff(want, string(got)); diff != "" {
		t.Errorf("run `go test ./cmd/reconciler -run TestTheCommandsPage -update` (-help +page):\n%s", diff)
	}
}

// commandSections has a section for the command, and for each command below it.
func commandSections(cmd *cobra.Command) string {
	const width = 120

	hideSwitchValues(cmd)

	usage := cmd.UseLine()
	if cmd.HasSubCommands() {
		usage = cmd.CommandPath() + " COMMAND"
	}

	var help []string

	for _, part := range []struct{ title, text string }{
		{"Usage: ", usage},
		{"Aliases: ", strings.Join(cmd.Aliases, ", ")},
		{"", cmd.Long},
		{"Examples:\n", cmd.Example},
		{"Flags:\n", cmd.LocalFlags().FlagUsagesWrapped(width)},
	} {
		if part.text != "" {
			help = append(help, part.title+strings.TrimRight(part.text, "\n"))
		}
	}

	var page strings.Builder

	fmt.Fprintf(&page, "\n## %s\n\n%s.\n\n```text\n%s\n```\n", cmd.CommandPath(), cmd.Short, strings.Join(help, "\n\n"))

	for _, child := range cmd.Commands() {
		if child.IsAvailableCommand() {
			page.WriteString(commandSections(child))
		}
	}

	return page.String()
}
