package config

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v3"
)

const schemaFile = "../../docs/config.schema.json"

type object = map[string]any

// generateSchema writes the JSON Schema of config.yaml from the struct, its comments and its defaults.
func generateSchema(t *testing.T) []byte {
	t.Helper()
	schema := sectionSchema(t, comments(t), reflect.ValueOf(Default()))
	schema["$schema"] = "https://json-schema.org/draft/2020-12/schema"
	schema["$id"] = "https://github.com/seckill/reconciler/docs/config.schema.json"
	schema["title"] = "Settings of the seckill reconciler"
	schema["description"] = "Names and types of the settings in config.yaml. A key without a value keeps its default. " +
		"`reconciler config check` also checks ranges, and settings that depend on each other."
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetIndent("", "  ")
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(schema); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func orNull(kinds ...string) []string { return append(kinds, "null") }

func sectionSchema(t *testing.T, docs map[string]string, v reflect.Value) object {
	t.Helper()
	properties := object{}
	for _, sf := range reflect.VisibleFields(v.Type()) {
		name := sf.Tag.Get("yaml")
		if name == "-" || sf.Anonymous {
			continue
		}
		var schema object
		if value := v.FieldByIndex(sf.Index); sf.Type.Kind() == reflect.Struct {
			schema = sectionSchema(t, docs, value)
		} else {
			schema = valueSchema(t, value)
		}
		owner := v.Type()
		if len(sf.Index) > 1 {
			owner = owner.Field(sf.Index[0]).Type
		}
		schema["description"] = strings.ReplaceAll(docs[owner.Name()+"."+sf.Name], "\n", " ")
		if words := sf.Tag.Get("oneof"); words != "" {
			var choices []any
			for word := range strings.FieldsSeq(words) {
				choices = append(choices, word)
			}
			schema["enum"] = append(choices, nil)
		}
		if sf.Tag.Get("secret") != "" {
			properties[name+fileSuffix] = object{"type": orNull("string"), "description": "File to read " + name + " from, instead of setting it directly."}
		}
		properties[name] = schema
	}
	return object{"type": orNull("object"), "properties": properties, "additionalProperties": false}
}

func valueSchema(t *testing.T, v reflect.Value) object {
	t.Helper()
	text := object{"type": orNull("string", "number")} // YAML takes an id or a password of digits for a number
	switch value := v.Interface().(type) {
	case time.Duration:
		return object{
			"type": orNull("string", "integer"), "minimum": 0, "maximum": 0, // only 0 needs no unit
			"pattern": `^(0|(([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|ms|s|m|h))+)$`, "default": FormatDuration(value),
		}
	case []string:
		return object{"type": orNull("array", "string"), "items": text, "default": append([]string{}, value...)}
	case Properties:
		return object{"type": orNull("object"), "additionalProperties": object{"type": []string{"string", "number", "boolean"}}}
	case []Route:
		return object{"type": orNull("array"), "default": []any{}, "items": object{
			"type": "object", "required": []string{"activities"}, "additionalProperties": false, "properties": object{
				"activities": object{"type": []string{"array", "string", "number"}, "items": text}, "topic": text, "consumer_group": text, "tag": text,
				"properties": valueSchema(t, reflect.ValueOf(Properties{})),
			},
		}}
	case string:
		return object{"type": text["type"], "default": value}
	case bool:
		return object{"type": orNull("boolean"), "default": value}
	case int, int64:
		return object{"type": orNull("integer"), "default": value}
	case float64:
		return object{"type": orNull("number"), "default": value}
	default:
		t.Fatalf("valueSchema does not know the type %T: add it", value)
		return nil
	}
}

// The schema and the program agree on each file, independently of how the schema was generated.
func TestTheSchemaAgreesWithTheProgram(t *testing.T) {
	schema, err := jsonschema.NewCompiler().Compile(schemaFile)
	if err != nil {
		t.Fatal(err)
	}
	defaults, err := os.ReadFile(rootFile)
	if err != nil {
		t.Fatal(err)
	}
	secret := write(t, "secret", "from a file")
	for text, valid := range map[string]bool{
		string(defaults): true,
		"redis:\nscanner: {every: 1m30s, batch: }": true,
		"redis: {addrs: 'a:1', password: 123456}":  true,
		"purge: {claims_after: 0}":                 true,
		"redis: {password_file: " + secret + "}":   true,
		"rocketmq: {routes: [{activities: [10001], topic: spring, consumer_group: spring-orders, tag: ORDER}]}": true,
		"rocketmq: {routes: [{activities: [10001], topics: spring}]}":                                           false,
		"rocketmq: {properties: {a.b: 7, test: true}, routes: [{activities: [1], properties: {}}]}":             true,
		"rocketmq: {properties: {tenant: [7]}, routes: [{activities: [1], properties: {}}]}":                    false,
		"scaner: {every: 1s}":                false,
		"scanner: {evry: 1s}":                false,
		"scanner: {every: 5}":                false,
		"scanner: {every: 1d}":               false,
		"scanner: {batch: many}":             false,
		"returns: {enabled: soon}":           false,
		"mode: acting":                       false,
		"mode_file: " + filepath.Dir(secret): false,
	} {
		var tree any
		if err := yaml.Unmarshal([]byte(text), &tree); err != nil {
			t.Fatal(err)
		}
		_, byProgram := Load(Options{File: write(t, "config.yaml", text), Environ: []string{}})
		if bySchema := schema.Validate(tree); (bySchema == nil) != valid || (byProgram == nil) != valid {
			t.Errorf("%.80s: want valid %t; the schema says %v, and the program %v", text, valid, bySchema, byProgram)
		}
	}
}
