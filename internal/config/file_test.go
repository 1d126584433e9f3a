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

var update = flag.Bool("update", false, "write config.yaml, gateway.yaml, consumer.yaml and docs/config.schema.json from the comments and defaults in config.go")

const rootFile = "../../config.yaml"

// TestConfigFile proves that config.yaml and its JSON Schema name every setting with its default
// and its documentation.
func TestConfigFile(t *testing.T) {
	for file, want := range map[string][]byte{rootFile: generate(t), gatewayFile: generateGateway(t), consumerFile: generateConsumer(t), schemaFile: generateSchema(t)} {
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

// TestConfigFileIsDefault reads the file as a user would, independently of how
// it was generated.
func TestConfigFileIsDefault(t *testing.T) {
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
	var tree map[string]any
	if err := yaml.Unmarshal(text, &tree); err != nil {
		t.Fatal(err)
	}
	for _, f := range fields {
		if _, named := l.origins[f.path]; named == (f.service() != "") { // a service's settings have their own file
			t.Errorf("config.yaml names %s: %t", f.path, named)
		}
	}
}

// generate writes config.yaml from the struct, its comments and its defaults.
func generate(t *testing.T) []byte {
	t.Helper()
	var b bytes.Buffer
	b.WriteString(`# All settings, with their defaults. Flags override environment variables, which
# override this file. A variable's name is the path in upper case: scanner.send_grace
# is RECONCILER_SCANNER_SEND_GRACE. Lists in variables are comma-separated.
# Durations need a unit: 300ms, 3s, 10m, 24h.
# Settings marked "Reloadable" take effect on SIGHUP (systemctl reload).
# All others need a restart.
# ` + "`reconciler config check`" + ` validates the settings; ` + "`reconciler config show`" + ` prints the effective values.
# For editors, docs/config.schema.json describes this file as a JSON Schema.
`)
	writeStruct(t, &b, comments(t), reflect.ValueOf(Default()), "", func(path string) bool { return path != "gateway" && path != "consumer" })
	return b.Bytes()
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
		doc := docs[v.Type().Name()+"."+sf.Name]
		if doc == "" {
			t.Errorf("%s.%s has no comment", v.Type().Name(), sf.Name)
		}
		if depth == 0 {
			b.WriteString("\n")
		}
		if oneOf := sf.Tag.Get("oneof"); oneOf != "" {
			doc += "\nOne of: " + strings.Join(strings.Fields(oneOf), ", ") + "."
		}
		if sf.Tag.Get("secret") != "" {
			doc += "\nTo read it from a file, set " + name + fileSuffix + " instead."
		}
		if fileIndex(v.Type(), sf.Name, nil) != nil {
			doc += "\nA running daemon picks up changes to that file."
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
