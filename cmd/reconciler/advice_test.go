package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/seckill/reconciler/internal/config"
)

// TestAdviceCanBeTyped checks the commands and settings that the catalogue quotes, in both languages.
func TestAdviceCanBeTyped(t *testing.T) {
	t.Parallel()
	var settings []string
	for _, s := range (config.Loaded{}).Settings() {
		settings = append(settings, s.Key+".")
	}
	exists := func(path string) bool {
		return slices.ContainsFunc(settings, func(s string) bool { return strings.HasPrefix(s, path+".") })
	}
	dotted := regexp.MustCompile(`^([a-z]+)\.[a-z0-9_.]+`)
	for _, quote := range catalogueQuotes(t) {
		if line, ok := strings.CutPrefix(quote, "reconciler "); ok {
			if err := parseAdvice(line); err != nil {
				t.Errorf("`%s`: %v", quote, err)
			}
		} else if m := dotted.FindStringSubmatch(quote); m != nil && exists(m[1]) && !exists(m[0]) && quote != "redis.conf" {
			t.Errorf("`%s` is no setting", quote)
		}
	}
}

// catalogueQuotes returns every text that the catalogue puts between backticks.
func catalogueQuotes(t *testing.T) []string {
	t.Helper()
	var quotes []string
	var gather func(*yaml.Node)
	gather = func(n *yaml.Node) {
		for i, part := range strings.Split(n.Value, "`") {
			if i%2 == 1 {
				quotes = append(quotes, part)
			}
		}
		for _, child := range n.Content {
			gather(child)
		}
	}
	files, _ := filepath.Glob("../../internal/texts/catalogue/*.yaml")
	for _, file := range files {
		var root yaml.Node
		text, err := os.ReadFile(file)
		if err := errors.Join(err, yaml.Unmarshal(text, &root)); err != nil {
			t.Fatal(err)
		}
		gather(&root)
	}
	if len(quotes) == 0 {
		t.Fatal("the catalogue quotes nothing")
	}
	slices.Sort(quotes)
	return slices.Compact(quotes)
}

// needsReason matches the commands that refuse to run without --reason.
var needsReason = regexp.MustCompile(`^(mode (act|observe)|task (approve|reject)|transfer (create|cancel)|sale supply)`)

func parseAdvice(line string) error {
	line = regexp.MustCompile(`\{(version|bucket|flags)\}`).ReplaceAllString(line, "--activity 1 --sku 1 --version 1")
	line = regexp.MustCompile(`\b(START|END)\b`).ReplaceAllString(line, "+1h")
	line = regexp.MustCompile(`\{\w+\}|\b[A-Z]+\b`).ReplaceAllString(line, "1")
	cmd, rest, err := newRoot(&app{}).Find(words.FindAllString(line, -1))
	switch {
	case err != nil || cmd.HasSubCommands():
		return errors.New("no such command")
	case len(rest) == 0: // only the command's name is quoted
		return nil
	case needsReason.MatchString(line) && !slices.Contains(rest, "--reason"):
		return errors.New("--reason is missing")
	}
	return errors.Join(cmd.ParseFlags(rest), cmd.ValidateArgs(cmd.Flags().Args()), cmd.ValidateRequiredFlags(), cmd.ValidateFlagGroups())
}
