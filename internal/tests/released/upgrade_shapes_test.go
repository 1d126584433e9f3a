package released

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// A shape is what a program that reads a result relies on: names, places and types, but no values.
// It may grow.
type shape map[string]bool

// shapeOfJSON has the path of every field, and its type unless it is null. It reads JSON Lines too.
func shapeOfJSON(text string) shape {
	s := shape{}
	for decoder := json.NewDecoder(strings.NewReader(text)); ; {
		var value any
		if decoder.Decode(&value) != nil {
			return s
		}
		s.addJSON("$", value)
	}
}

func (s shape) addJSON(path string, value any) {
	s[path] = true
	if value != nil {
		s[fmt.Sprintf("%s is %T", path, value)] = true
	}
	switch value := value.(type) {
	case map[string]any:
		for name, field := range value {
			s.addJSON(path+"."+name, field)
		}
	case []any:
		for _, item := range value {
			s.addJSON(path+"[]", item)
		}
	}
}

// shapeOfColumns has each column with its place.
func shapeOfColumns(columns []string) shape {
	s := shape{}
	for i, column := range columns {
		s[fmt.Sprintf("column %d is %s", i+1, column)] = true
	}
	return s
}

var labelValue = regexp.MustCompile(`="(\\.|[^"\\])*"`)

// shapeOfMetrics has the named metrics, each with the names of its labels.
func shapeOfMetrics(text string, names []string) shape {
	s := shape{}
	for line := range strings.Lines(labelValue.ReplaceAllString(text, "")) {
		series, _, _ := strings.Cut(line, " ")
		for _, name := range names {
			if series == name || strings.HasPrefix(series, name+"{") {
				s[name], s[series] = true, true
			}
		}
	}
	return s
}

func TestShapesTellABreakFromAnAddition(t *testing.T) {
	t.Parallel()
	metrics := func(text string) shape { return shapeOfMetrics(text, []string{"m"}) }
	columns := func(text string) shape { return shapeOfColumns(strings.Fields(text)) }
	for _, tt := range []struct {
		of            func(string) shape
		before, after string
		holds         bool
	}{
		{shapeOfJSON, `{"a": [{"b": 1}], "c": null}`, `{"a": [{"b": 2, "new": 3}], "c": "x"}`, true},
		{shapeOfJSON, `{"a": [{"b": 1}]}`, `{"a": [{"renamed": 1}]}`, false},
		{shapeOfJSON, `{"a": 1}`, `{"a": "1"}`, false},
		{shapeOfJSON, `{"a": []}`, `{"a": null}`, false},
		{shapeOfJSON, "{}\n{\"a\": 1}", "{}", false},
		{shapeOfJSON, `{}`, "warning: x\n{}", false},
		{columns, "a b", "a b c", true},
		{columns, "a b", "b a", false},
		{metrics, `m{kind="a b"} 1`, `m{kind="c"} 2`, true},
		{metrics, `m{kind="a"} 1`, `m{sort="a"} 1`, false},
	} {
		holds, after := true, tt.of(tt.after)
		for part := range tt.of(tt.before) {
			holds = holds && after[part]
		}
		if holds != tt.holds {
			t.Errorf("from %s to %s: the shape holds: %v", tt.before, tt.after, holds)
		}
	}
}
