package config

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// YAML reads a file of keys and values. The values stay as they were written, because
// YAML's own rules make 010 an 8.
func YAML(r io.Reader) (map[string]*yaml.Node, error) {
	text, err := File(r)
	if err != nil {
		return nil, err
	}
	root := new(yaml.Node)
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		var document yaml.Node
		switch err := decoder.Decode(&document); {
		case errors.Is(err, io.EOF):
			if err := checkTree(root); err != nil {
				return nil, err
			}
			return Mapping(root)
		case err != nil:
			return nil, explainSyntax(text, err)
		case IsEmpty(document.Content[0]):
		case !IsEmpty(root):
			return nil, fmt.Errorf("line %d: --- begins a second document: join the two, or use two files", document.Line)
		default:
			root = document.Content[0]
		}
	}
}

// IsEmpty reports whether a key has no value.
func IsEmpty(n *yaml.Node) bool { return n.ShortTag() == "!!null" }

// Mapping returns the values below a node by their keys, with aliases and merges resolved.
func Mapping(n *yaml.Node) (map[string]*yaml.Node, error) {
	if n = resolve(n); n.Kind != yaml.MappingNode && !IsEmpty(n) {
		if cause := findSlip(n.Value); cause != "" {
			return nil, fmt.Errorf("line %d: %s", n.Line, cause)
		}
		return nil, fmt.Errorf("line %d: want lines of the form name: value", n.Line)
	}
	var decoded map[string]yaml.Node
	if err := n.Decode(&decoded); err != nil {
		if listed, ok := errors.AsType[*yaml.TypeError](err); ok {
			return nil, fmt.Errorf("%s: give each key once", listed.Errors[0])
		}
		return nil, err
	}
	values := make(map[string]*yaml.Node, len(decoded))
	for key, value := range decoded {
		values[key] = resolve(&value)
	}
	return values, nil
}

// Scalar returns a single value as it was written.
func Scalar(n *yaml.Node) (string, error) {
	if n = resolve(n); n.Kind != yaml.ScalarNode {
		return "", errors.New("want a single value: check the indentation, and put a text with brackets or a colon in quotes")
	}
	return n.Value, nil
}

func resolve(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

const (
	needsQuotes = "a value begins with a sign that YAML reserves: put the value in 'quotes'"
	keyStart    = `(^[\s-]*|[{,]\s*)[a-z_]+`
)

// slips are mistakes that are hard to see, and that the parser does not name.
var slips = []struct {
	pattern *regexp.Regexp
	cause   string
}{
	{regexp.MustCompile("^ *```"), "this is a Markdown fence: remove the lines with ```"},
	{regexp.MustCompile(`^[ -]*\t`), "the line is indented with a tab: use spaces"},
	{regexp.MustCompile(`[\x{a0}\x{3000}\x{200b}\x{feff}]`), "there is a full-width, non-breaking or invisible space: use ordinary spaces"},
	{regexp.MustCompile(`：`), `there is a full-width colon (：): write ":" and a space`},
	{regexp.MustCompile(`，`), `there is a full-width comma (，): write ","`},
	{regexp.MustCompile(`(^\s*|\{\s*)[a-z_]+:\S`), "a colon has no space after it: write name: value"},
	{regexp.MustCompile(keyStart + ` *=`), `there is "=" after a name: write name: value`},
	{regexp.MustCompile(keyStart + ": +([@%`]|\\*[^a-zA-Z])"), needsQuotes},
}

var quotedOrComment = regexp.MustCompile(`"[^"]*"|'[^']*'|(^| )#.*`)

func findSlip(line string) string {
	line = quotedOrComment.ReplaceAllString(line, "''")
	for _, slip := range slips {
		if slip.pattern.MatchString(line) {
			return slip.cause
		}
	}
	return ""
}

func explainSyntax(text string, err error) error {
	if strings.Contains(err.Error(), "unknown anchor") { // the parser would quote a password such as *abc
		return errors.New("a value begins with * and names no anchor: put the value in 'quotes'")
	}
	for i, line := range strings.Split(text, "\n") {
		if cause := findSlip(line); cause != "" {
			return fmt.Errorf("line %d: %s (%w)", i+1, cause, err)
		}
	}
	return fmt.Errorf("%w: check the indentation, quotes and brackets from that line on", err)
}

var curlyQuoted = regexp.MustCompile(`^[“”‘’„].*[“”‘’]$`)

// checkTree refuses what is valid YAML but means something else than it seems to.
func checkTree(n *yaml.Node) error {
	switch {
	case n.Style == 0 && curlyQuoted.MatchString(n.Value):
		return fmt.Errorf(`line %d: the value is in curly quotes: use straight ones (")`, n.Line)
	case n.Style&yaml.TaggedStyle != 0 && !strings.HasPrefix(n.Tag, "!!"), n.Anchor != "" && IsEmpty(n):
		return fmt.Errorf("line %d: %s", n.Line, needsQuotes)
	case n.Kind == yaml.MappingNode:
		rejoinNumbers(n)
		for pair := range slices.Chunk(n.Content, 2) {
			if cause := findSlip(pair[0].Value); cause != "" {
				return fmt.Errorf("line %d: %s", pair[0].Line, cause)
			}
		}
	}
	for _, child := range n.Content {
		if err := checkTree(child); err != nil {
			return err
		}
	}
	return nil
}

// rejoinNumbers undoes what YAML makes of {total: 10,000}: a total of 10, and a key 000.
func rejoinNumbers(mapping *yaml.Node) {
	var kept []*yaml.Node
	for pair := range slices.Chunk(mapping.Content, 2) {
		if last := len(kept) - 1; last > 0 && mapping.Style == yaml.FlowStyle && kept[last].ShortTag() == "!!int" &&
			decimal.MatchString(pair[0].Value) && IsEmpty(pair[1]) {
			kept[last].Value += "," + pair[0].Value
			continue
		}
		kept = append(kept, pair...)
	}
	mapping.Content = kept
}
