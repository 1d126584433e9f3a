package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/texts"
)

// usageError adds a right call of the command, and a pointer to its help.
func usageError(cmd *cobra.Command, err error) error {
	example, _, _ := strings.Cut(strings.ReplaceAll(cmd.Example, "\\\n", ""), "\n")
	if example == "" {
		return fmt.Errorf("%w\nsee %s --help", err, cmd.CommandPath())
	}
	return fmt.Errorf("%w\nfor example: %s\nsee %s --help", err, oneLine(example), cmd.CommandPath())
}

// args checks the number of arguments and names what is missing.
func args(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, got []string) error {
		if len(got) < len(names) {
			return usageError(cmd, fmt.Errorf("%s is missing", names[len(got)]))
		}
		if len(got) > len(names) {
			return usageError(cmd, extraArgument(got[len(names)]))
		}
		return nil
	}
}

// extraArgument explains how an argument came to be left over.
func extraArgument(text string) error {
	hint := "put a text with spaces in quotes, and write numbers and lists without spaces"
	if strings.IndexAny(text, "–—－−") == 0 {
		hint = "it begins with a typographic dash: type -- instead"
	} else if text == "true" || text == "false" {
		hint = "write --flag=" + text
	}
	return fmt.Errorf("%q is one argument too many; %s", text, hint)
}

// flagError words the errors of the flag parser, and adds the flag that an unknown one may have meant.
func flagError(cmd *cobra.Command, err error) error {
	if given := cmd.Flags().Args(); cmd.HasSubCommands() && cmd.RunE != nil && len(given) > 0 {
		return cmd.RunE(cmd, given) // the real mistake is an unknown command
	}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		err = unknownFlag(cmd, unknown)
	} else if bare, ok := errors.AsType[*pflag.ValueRequiredError](err); ok {
		err = fmt.Errorf("--%s needs a value", bare.GetFlag().Name)
	} else if odd, ok := errors.AsType[*pflag.InvalidSyntaxError](err); ok {
		err = fmt.Errorf("%q is not a flag: write two dashes and its name", odd.GetSpecifiedFlag())
	} else if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		why := invalid.Unwrap()
		if invalid.GetFlag().Value.Type() == "bool" {
			why = errors.New("want true or false, or no value")
		}
		err = fmt.Errorf("--%s cannot be %.200q: %w", invalid.GetFlag().Name, invalid.GetValue(), why)
	}
	return usageError(cmd, err)
}

func unknownFlag(cmd *cobra.Command, unknown *pflag.NotExistError) error {
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	name, _, _ := strings.Cut(cmp.Or(unknown.GetSpecifiedShortnames(), unknown.GetSpecifiedName()), "=")
	typed := "--" + name
	if unknown.GetSpecifiedShortnames() != "" {
		typed = "-" + name
	}
	if near := config.Nearest(name, names); near != "" {
		return fmt.Errorf("there is no flag %s; did you mean --%s?", typed, near)
	}
	return fmt.Errorf("there is no flag %s", typed)
}

// checkUsage runs before every command, and before cobra's own checks, whose messages do not say what to do.
func checkUsage(cmd *cobra.Command) error {
	var errs []error
	cmd.Flags().Visit(func(f *pflag.Flag) {
		text := f.Value.String()
		if (text == "" || text == "[]") && f.Name != "reason" { // it comes from an unset shell variable, and an empty id would select everything
			errs = append(errs, fmt.Errorf("--%s must not be empty", f.Name))
		}
		if slices.Contains([]string{"reason", "actor", "id"}, f.Name) {
			errs = append(errs, texts.CheckTyped("--"+f.Name, text))
		}
	})
	if err := cmp.Or(errors.Join(errs...), checkFlagRules(cmd.Flags())); err != nil {
		return usageError(cmd, err)
	}
	return nil
}

// cobra notes each rule between flags on every flag that it concerns, under these names.
const (
	neededTogether = "cobra_annotation_required_if_others_set"
	oneIsNeeded    = "cobra_annotation_one_required"
	excludeOthers  = "cobra_annotation_mutually_exclusive"
)

func checkFlagRules(flags *pflag.FlagSet) error {
	var missing []string
	var conflict, choice error
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Annotations[cobra.BashCompOneRequiredFlag] != nil && !f.Changed {
			missing = append(missing, "--"+f.Name)
		}
		for _, names := range f.Annotations[excludeOthers] {
			if given, _ := splitGiven(flags, names); len(given) > 1 {
				conflict = fmt.Errorf("%s are mutually exclusive: remove one", strings.Join(given, " and "))
			}
		}
		for _, names := range f.Annotations[neededTogether] {
			if given, _ := splitGiven(flags, names); len(given) > 0 && !f.Changed {
				missing = append(missing, "--"+f.Name)
			}
		}
		for _, names := range f.Annotations[oneIsNeeded] {
			if given, absent := splitGiven(flags, names); len(given) == 0 {
				choice = fmt.Errorf("%s is missing", strings.Join(absent, " or "))
			}
		}
	})
	if conflict != nil || len(missing) == 0 {
		return cmp.Or(conflict, choice)
	}
	if last := len(missing) - 1; last > 0 {
		return fmt.Errorf("%s and %s are missing", strings.Join(missing[:last], ", "), missing[last])
	}
	return fmt.Errorf("%s is missing", missing[0])
}

func splitGiven(flags *pflag.FlagSet, names string) (given, absent []string) {
	for name := range strings.FieldsSeq(names) {
		if flags.Changed(name) {
			given = append(given, "--"+name)
		} else {
			absent = append(absent, "--"+name)
		}
	}
	return given, absent
}
