package main

import (
	"fmt"
	"strings"

	"github.com/jedib0t/go-pretty/v6/text"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/seckill/reconciler/internal/texts/tabular"
)

// wrapHelp fits every command's help to a terminal, except for its examples. A width of 0 changes nothing.
func wrapHelp(root *cobra.Command, width int) {
	if width == 0 {
		return
	}

	root.SetUsageTemplate(strings.ReplaceAll(root.UsageTemplate(), ".FlagUsages", fmt.Sprint(".FlagUsagesWrapped ", width)))

	printHelp := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		cmd.Long = refill(cmd.Long, width)
		for _, child := range cmd.Commands() {
			column := "  " + strings.Repeat(" ", child.NamePadding()+1)
			child.Short = strings.TrimSpace(tabular.Wrap(column+child.Short, width))
		}

		printHelp(cmd, args)
	})
}

// showSwitchesPlainly makes every command's help list a boolean flag as --all, instead of --all[=true|false].
func showSwitchesPlainly(root *cobra.Command) {
	printHelp := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		hideSwitchValues(cmd)
		printHelp(cmd, args)
	})
}

// hideSwitchValues wraps each boolean value, which hides the method IsBoolFlag that makes pflag list the values.
func hideSwitchValues(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() == "bool" {
			f.Value = struct{ pflag.Value }{f.Value}
		}
	})
}

// refill breaks the paragraphs that are too wide at other places. Indented ones are lists or code, and stay.
func refill(prose string, width int) string {
	paragraphs := strings.Split(prose, "\n\n")
	for i, p := range paragraphs {
		if text.LongestLineLen(p) > width && !strings.Contains("\n"+p, "\n ") {
			paragraphs[i] = strings.ReplaceAll(tabular.Wrap(oneLine(p), width), "\n  ", "\n")
		}
	}

	return strings.Join(paragraphs, "\n\n")
}
