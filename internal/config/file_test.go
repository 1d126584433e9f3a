package config

import (
	"bytes"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"go.yaml.in/yaml/v3"
)

var update = flag.Bool("update", false, "write docs/reference/settings.md, gateway.yaml, consumer.yaml and docs/config.schema.json from the comments and defaults in config.go")

const rootFile = "../../config.yaml"

// TestConfigFile proves that the reference and the JSON Schema name every setting with its default
// and its documentation.
func TestConfigFile(t *testing.T) {
	for file, want := range map[string][]byte{settingsPage: generatePage(t), gatewayFile: generateGateway(t), consumerFile: generateConsumer(t), schemaFile: generateSchema(t)} {
		if *update {
			if err := os.WriteFile(file, want, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		got, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(string(want), string(got)); diff != "" {
			t.Errorf("%s is not what config.go says (-want +got); run: go test ./internal/config -run TestConfigFile -update\n%s", file, diff)
		}
	}
}

// The shipped file changes nothing, and leaves most settings to the defaults of later releases.
func TestConfigFileIsAScreenOfDefaults(t *testing.T) {
	const screen = 45

	l, err := Load(Options{File: rootFile, Environ: []string{}})
	if err != nil {
		t.Fatal(err)
	}

	if diff := cmp.Diff(Default(), l.Config, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("config.yaml and Default differ (-default +file):\n%s", diff)
	}

	text, err := os.ReadFile(rootFile)
	if err != nil {
		t.Fatal(err)
	}

	if lines := bytes.Count(text, []byte("\n")); lines > screen {
		t.Errorf("config.yaml has %d lines", lines)
	}
}

func writeStruct(t *testing.T, b *bytes.Buffer, docs map[string]string, v reflect.Value, prefix string, wanted func(path string) bool) {
	t.Helper()
	depth := strings.Count(prefix, ".")
	indent := strings.Repeat("  ", depth)
	for i := range v.NumField() {
		sf := v.Type().Field(i)
		name, inline := strings.CutSuffix(sf.Tag.Get("yaml"), ",inline")
		if name == "-" || !wanted(prefix+name) {
			continue
		}
		if inline {
			writeStruct(t, b, docs, v.Field(i), prefix, wanted)
			continue
		}
		doc := describe(t, docs, v.Type(), sf)
		if depth == 0 {
			b.WriteString("\n")
		}
		if sf.Tag.Get("reload") != "" {
			doc += "\nReloadable."
		}
		for line := range strings.SplitSeq(doc, "\n") {
			fmt.Fprintf(b, "%s# %s\n", indent, line)
		}
		if sf.Type.Kind() == reflect.Struct {
			fmt.Fprintf(b, "%s%s:\n", indent, name)
			writeStruct(t, b, docs, v.Field(i), prefix+name+".", wanted)
			continue
		}
		fmt.Fprintf(b, "%s%s: %s\n", indent, name, yamlValue(t, v.Field(i).Interface()))
	}
}

// describe returns a setting's comment, and what its tags add.
func describe(t *testing.T, docs map[string]string, section reflect.Type, sf reflect.StructField) string {
	t.Helper()

	doc := docs[section.Name()+"."+sf.Name]
	if doc == "" {
		t.Errorf("%s.%s has no comment", section.Name(), sf.Name)
	}

	if oneOf := sf.Tag.Get("oneof"); oneOf != "" {
		doc += "\nOne of: " + strings.Join(strings.Fields(oneOf), ", ") + "."
	}

	if sf.Tag.Get("secret") != "" {
		doc += "\nTo read it from a file, set " + sf.Tag.Get("yaml") + fileSuffix + " instead."
	}

	if fileIndex(section, sf.Name, nil) != nil {
		doc += "\nA running daemon picks up changes to that file."
	}

	return doc
}

func yamlValue(t *testing.T, value any) string {
	t.Helper()
	switch x := value.(type) {
	case time.Duration:
		return FormatDuration(x)
	case []string:
		return "[" + strings.Join(x, ", ") + "]"
	}
	text, err := yaml.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(text))
}

// comments maps Type.Field to the field's comment in this package's source.
func comments(t *testing.T) map[string]string {
	t.Helper()
	docs := map[string]string{}
	addComments(t, docs, "config.go")
	addComments(t, docs, "gateway.go")
	addComments(t, docs, "consumer.go")
	return docs
}

func addComments(t *testing.T, docs map[string]string, name string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(file, func(n ast.Node) bool {
		spec, ok := n.(*ast.TypeSpec)
		if !ok {
			return true
		}
		if st, ok := spec.Type.(*ast.StructType); ok {
			for _, f := range st.Fields.List {
				for _, name := range f.Names {
					docs[spec.Name.Name+"."+name.Name] = strings.TrimSpace(f.Doc.Text())
				}
			}
		}
		return true
	})
}
