package schema

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// A function belongs to the first subject that matches its name.
var subjects = []struct {
	title string
	names *regexp.Regexp
}{
	{"Purging old claims", regexp.MustCompile(`purge|^plan_claims`)},
	{"The quota", regexp.MustCompile(`quota`)},
	{"Placing an order", regexp.MustCompile(`^place_order|^refuse$|^message_claim|^order_exists`)},
	{"The order trigger", regexp.MustCompile(`^order_fence|^fence_triggers|order_columns|^claim_order|^column_texts|^number_or_null|renumber|order_numbers|replicat`)},
	{"The fence", regexp.MustCompile(`^fence_reservations|^fence_missing|^stored_order`)},
	{"Installing the order trigger", regexp.MustCompile(`install_order|backfill|_fence_|_order_fence|_order_table$|^claim_existing|earlier_triggers|partition_makers|unnamed_placeholder`)},
	{"Checking the order trigger", regexp.MustCompile(`^fence|problems|trigger|^relation_(tree|ancestors)|^replaced|^install_command|^orders_without`)},
	{"The view of the orders", regexp.MustCompile(`evidence|^placeholders|^relation_named`)},
	{"Claims", regexp.MustCompile(`claim|^reject_|^commit_durably|^parse_scope`)},
	{"Which PostgreSQL decides", regexp.MustCompile(`server|^wal_`)},
	{"Other functions", regexp.MustCompile(``)},
}

var (
	// A comment, the statement after it, and the name and parameters of the function that it defines.
	// The statement ends with its body, or with the line of a RETURN that stands for one.
	definition = regexp.MustCompile(`(?m)((?:^-- [^+].*\n|^--\n)*)(?:^-- \+goose StatementBegin\n)?` +
		`^(CREATE (?:OR REPLACE )?(?:FUNCTION|PROCEDURE) seckill\.(\w+)\(([^)]*)(?s:.*?)(?:\$\w*\$;|^LANGUAGE .* RETURN\s[^;]*;)\n)`)
	drop = regexp.MustCompile(`(?m)^DROP (?:FUNCTION|PROCEDURE) [^;]*`)
	name = regexp.MustCompile(`seckill\.(\w+)(\([^)]*)?`) // with its parameters, if it has them
)

type function struct {
	name, step, comment, text string
	commas                    int // between its parameters: they tell functions of one name apart
}

func functionsBySubject(dir fs.FS) (string, error) {
	functions, err := inForce(dir)
	sections := make([]string, len(subjects))
	for _, f := range functions {
		for i, subject := range subjects {
			if subject.names.MatchString(f.name) {
				sections[i] += fmt.Sprintf("\n%s-- In force since %s.\n%s", f.comment, f.step, f.text)
				break
			}
		}
	}
	var text strings.Builder
	for i, section := range sections {
		if section != "" {
			fmt.Fprintf(&text, "\n-- ======== %s ========\n%s", subjects[i].title, section)
		}
	}
	return text.String(), err
}

// inForce returns the last definition of each function, in the order of their first ones.
func inForce(dir fs.FS) (functions []function, _ error) {
	steps, err := fs.Glob(dir, "sql/*.sql")
	if err != nil {
		return nil, err
	}
	for _, step := range steps {
		text, err := fs.ReadFile(dir, step)
		if err != nil {
			return nil, err
		}
		up, _, _ := strings.Cut(string(text), "-- +goose Down")
		for _, dropped := range name.FindAllStringSubmatch(strings.Join(drop.FindAllString(up, -1), " "), -1) {
			functions = slices.DeleteFunc(functions, func(f function) bool {
				return f.name == dropped[1] && (dropped[2] == "" || f.commas == strings.Count(dropped[2], ","))
			})
		}
		for _, match := range definition.FindAllStringSubmatch(up, -1) {
			functions = define(functions, function{name: match[3], step: path.Base(step), comment: match[1], text: match[2], commas: strings.Count(match[4], ",")})
		}
	}
	return functions, nil
}

// define adds a function or replaces it. A new text without a comment keeps that of the old one.
func define(functions []function, f function) []function {
	i := slices.IndexFunc(functions, func(old function) bool { return old.name == f.name && old.commas == f.commas })
	if i < 0 {
		return append(functions, f)
	}
	if f.comment == "" {
		f.comment = functions[i].comment
	}
	functions[i] = f
	return functions
}
