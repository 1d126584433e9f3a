package console

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"flag"
	"net/http"
	"os"
	"path"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/seckill/reconciler/internal/admin"
	"github.com/seckill/reconciler/internal/report/salereport"
	"github.com/seckill/reconciler/reconcile"
)

// Update is shared with the browser test.
var Update = flag.Bool("update", false, "write docs/openapi.json and the screenshots of docs/images anew")

func TestOpenAPI(t *testing.T) {
	const file = "../../docs/openapi.json"
	var want bytes.Buffer
	encoder := json.NewEncoder(&want)
	encoder.SetIndent("", "  ")
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(describeAPI(t)); err != nil {
		t.Fatal(err)
	}
	if *Update {
		if err := os.WriteFile(file, want.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if diff := gocmp.Diff(want.String(), string(got)); diff != "" {
		t.Errorf("docs/openapi.json is not what the code says (-want +got); run: go test ./internal/console -run TestOpenAPI -update\n%s", diff)
	}
}

type object = map[string]any

func content(schema object) object { return object{"application/json": object{"schema": schema}} }

// failures are the statuses that any route may answer with. Only a POST can get those that are marked.
var failures = []struct {
	status, name, means string
	post                bool
}{
	{"400", "BadRequest", "The request is invalid, or has no reason or no actor.", false},
	{"401", "Unauthorized", "The token is missing or wrong.", false},
	{"403", "Forbidden", "The role may not do this, or the request came from another site or bypassed the proxy.", false},
	{"404", "NotFound", "The resource does not exist.", false},
	{"409", "Conflict", "The request is not allowed in the current state or mode.", false},
	{"413", "TooLarge", "The body is over 1 MiB.", true},
	{"415", "NotJSON", "The body is not JSON.", true},
	{"429", "TooManyRequests", "There were too many wrong tokens.", false},
	{"500", "Failed", "Something unexpected failed.", false},
	{"503", "Unavailable", "Redis or PostgreSQL is down or slow. A change may still have been applied.", false},
}

func describeAPI(t *testing.T) object {
	t.Helper()
	s := &schemas{t: t, named: object{}, types: map[string]reflect.Type{}}
	paths, responses := map[string]object{}, object{}
	for _, f := range failures {
		// An approval or a stock adjustment that stopped half-way also says what was done.
		responses[f.name] = object{"description": f.means, "content": content(s.ofAnswer(either{failure{}, approved{}, adjustmentAnswer{}}))}
	}
	for _, r := range new(Console).apiRoutes() {
		method, address, _ := strings.Cut(r.pattern, " /api/v1")
		if paths[address] == nil {
			paths[address] = object{}
		}
		paths[address][strings.ToLower(method)] = s.operation(r, method == http.MethodPost)
	}
	return object{
		"openapi": "3.1.0",
		"info": object{
			"title": "Seckill reconciler", "version": "1", "license": object{"name": "Apache License 2.0", "identifier": "Apache-2.0"},
			"description": "The API of the daemon; see docs/operate/console.md. Later releases may add fields to the answers: ignore those that you do not know.",
		},
		"servers":  []object{{"url": "{address}/api/v1", "variables": object{"address": object{"default": "http://127.0.0.1:8642", "description": "admin.public_url, or admin.listen"}}}},
		"security": []object{{"token": []string{}}},
		"paths":    paths,
		"components": object{"schemas": s.named, "responses": responses, "securitySchemes": object{"token": object{
			"type": "http", "scheme": "bearer", "description": "The read token for GET and for /users/history, the change token for everything. A caller whom admin.trusted_proxy names needs none.",
		}}},
	}
}

var pathParameter = regexp.MustCompile(`\{(\w+)\}`)

func (f field) schema() object {
	schema := object{"type": "string", "description": f.means}
	if f.oneOf != nil {
		schema["enum"] = f.oneOf
	}
	return schema
}

// bodySchema also allows the field's own JSON type.
func (f field) bodySchema() object {
	id := object{"type": []string{"string", "integer"}}
	schema := f.schema()

	switch f.name {
	case "dry_run", "force", "allow_small", "total_raised", "lost":
		schema["type"] = []string{"string", "boolean"}
		if f.oneOf != nil {
			schema["enum"] = []any{"true", "false", true, false}
		}
	case "activity", "version", "total", "units", "bucket", "buckets", "sku_column", "units_column", "id", "user_id":
		schema["type"] = id["type"]
	case "sku":
		withUnits := object{"type": "object", "properties": object{"sku": id, "total": id}, "required": []string{"sku"}}
		schema["type"] = []string{"string", "integer", "array"}
		schema["items"] = object{"anyOf": []object{id, withUnits}}
	}

	return schema
}

func (s *schemas) operation(r route, post bool) object {
	responses := object{"200": object{"description": "Done.", "content": content(s.ofAnswer(r.answer))}}
	if _, is := r.answer.(adjustmentAnswer); is {
		responses["202"] = object{"description": "Recorded but not finished. The daemon finishes it.", "content": content(s.ofAnswer(r.answer))}
	}
	for _, f := range failures {
		if post || !f.post {
			responses[f.status] = object{"$ref": "#/components/responses/" + f.name}
		}
	}
	operation := object{"operationId": r.id, "summary": r.summary, "responses": responses}
	parameters := []object{}
	for _, m := range pathParameter.FindAllStringSubmatch(r.pattern, -1) {
		parameters = append(parameters, object{"name": m[1], "in": "path", "required": true, "schema": object{"type": "string"}})
	}
	for _, f := range r.query {
		parameters = append(parameters, object{"name": f.name, "in": "query", "required": f.required, "schema": f.schema()})
	}
	if post && !r.onlyReads {
		parameters = append(parameters, object{
			"name": admin.ActorHeader, "in": "header", "required": true, "schema": object{"type": "string", "minLength": 1, "maxLength": 128},
			"description": "Who makes the change, for the audit trail. Ignored if the trusted proxy names the caller.",
		})
	}
	if post {
		noPreview := optional(dryRunField.name, "This route has no preview, so it refuses any value but false or an empty one.")
		properties := object{noPreview.name: noPreview.bodySchema()} // a route with a preview has its own
		needed := []string{}
		for _, f := range r.body {
			properties[f.name] = f.bodySchema()
			if f.required {
				needed = append(needed, f.name)
			}
		}
		operation["requestBody"] = object{"required": true, "content": content(object{"type": "object", "properties": properties, "required": needed})}
	}
	operation["parameters"] = parameters
	return operation
}

// schemas describes types as encoding/json writes them. The libraries for this either inline every type or do not know
// that a pointer may be null, that an embedded pointer's fields may be absent, or that a type writes itself as text.
type schemas struct {
	t     *testing.T
	named object
	types map[string]reflect.Type // by their names in the description
}

func (s *schemas) ofAnswer(answer any) object {
	several, is := answer.(either)
	if !is {
		return s.of(reflect.TypeOf(answer))
	}
	var all []object
	for _, one := range several {
		all = append(all, s.ofAnswer(one))
	}
	return object{"anyOf": all}
}

func (s *schemas) of(t reflect.Type) object {
	switch {
	case t == reflect.TypeFor[reconcile.Report]():
		return object{"$ref": "report.schema.json"}
	case t == reflect.TypeFor[salereport.Report]():
		return object{"$ref": "account.schema.json#/$defs/account"}
	case t == reflect.TypeFor[time.Time]():
		return object{"type": "string", "format": "date-time"}
	case t == reflect.TypeFor[json.RawMessage]() || t.Kind() == reflect.Interface:
		return object{}
	case t.Kind() == reflect.Pointer:
		schema := s.of(t.Elem())
		if kind, simple := schema["type"].(string); simple && kind != "object" {
			schema["type"] = []string{kind, "null"}
			return schema
		}
		return object{"anyOf": []object{schema, {"type": "null"}}}
	case t.Implements(reflect.TypeFor[encoding.TextMarshaler]()) || t.Kind() == reflect.String:
		return object{"type": "string"}
	case t.Kind() == reflect.Slice:
		return object{"type": []string{"array", "null"}, "items": s.of(t.Elem())}
	case t.Kind() == reflect.Map:
		return object{"type": []string{"object", "null"}, "additionalProperties": s.of(t.Elem())}
	case t.Kind() == reflect.Struct:
		return s.ofStruct(t)
	case t.Kind() == reflect.Bool:
		return object{"type": "boolean"}
	case reflect.Zero(t).CanInt() || reflect.Zero(t).CanUint():
		return object{"type": "integer", "format": "int64"}
	case reflect.Zero(t).CanFloat():
		return object{"type": "number"}
	}
	s.t.Fatalf("no schema for %s", t)
	return nil
}

// releasedSchemaNames keeps the names that generated clients use, where the Go type has another.
var releasedSchemaNames = map[string]string{
	"Adjustments": "Supplies", "AdjustmentAnswer": "SupplyAnswer", "AdjustmentList": "SupplyList",
	"InspectStatusSummary": "InspectHeadline", "WorkerCounted": "PassCounted",
}

func (s *schemas) ofStruct(t reflect.Type) object {
	describe := func() object {
		properties := object{}
		return object{"type": "object", "properties": properties, "required": s.addFields(properties, t)}
	}
	if t.Name() == "" {
		return describe()
	}
	title := func(word string) string { return strings.ToUpper(word[:1]) + word[1:] }
	name := title(t.Name())
	if from := path.Base(t.PkgPath()); from != "apitypes" && from != "console" {
		name = title(from) + name
	}
	if released, differs := releasedSchemaNames[name]; differs {
		name = released
	}
	switch known := s.types[name]; known {
	case nil:
		s.types[name] = t
		s.named[name] = describe()
	case t:
	default:
		s.t.Fatalf("%s and %s would have the same name", known, t)
	}
	return object{"$ref": "#/components/schemas/" + name}
}

// addFields returns the names of the fields that are always there.
func (s *schemas) addFields(properties object, t reflect.Type) []string {
	needed := []string{}
	for f := range t.Fields() {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case name == "" && f.Anonymous && f.Type.Kind() == reflect.Pointer:
			s.addFields(properties, f.Type.Elem())
		case name == "" && f.Anonymous:
			needed = append(needed, s.addFields(properties, f.Type)...)
		case name != "-" && f.IsExported():
			name = cmp.Or(name, f.Name)
			properties[name] = s.of(f.Type)
			if strings.Contains(options, "string") {
				properties[name] = object{"type": "string"}
			}
			if !strings.Contains(options, "omit") {
				needed = append(needed, name)
			}
		}
	}
	return needed
}
