package gateway

import (
	"encoding/json"
	"maps"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/tidwall/gjson"
)

// apiDocument is docs/gateway.openapi.json. Its schemas are closed, so that an undocumented field fails a test.
type apiDocument struct {
	gjson.Result
	schemas map[string]*jsonschema.Schema // by their $ref
}

var document = sync.OnceValue(func() apiDocument {
	text, err := os.ReadFile("../../docs/gateway.openapi.json")
	if err != nil {
		panic(err)
	}
	d := apiDocument{gjson.ParseBytes(text), map[string]*jsonschema.Schema{}}
	var tree map[string]any
	if err := json.Unmarshal(text, &tree); err != nil {
		panic(err)
	}
	schemas := tree["components"].(map[string]any)["schemas"].(map[string]any)
	for _, schema := range schemas {
		schema.(map[string]any)["additionalProperties"] = false
	}
	compiler := jsonschema.NewCompiler()
	if err := compiler.AddResource("api.json", tree); err != nil {
		panic(err)
	}
	for name := range schemas {
		d.schemas["#/components/schemas/"+name] = compiler.MustCompile("api.json#/components/schemas/" + name)
	}
	return d
})

func (d apiDocument) validate(ref, text string) error {
	value, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
	if err != nil {
		return err
	}
	return d.schemas[ref].Validate(value)
}

func checkAgainstDocument(t *testing.T, method, path string, h heard) {
	t.Helper()
	d := document()
	operation := d.Get("paths").Map()[path].Get(strings.ToLower(method))
	if !operation.Exists() {
		return
	}
	described := operation.Get("responses").Map()[strconv.Itoa(h.Status)]
	if ref := described.Map()["$ref"].Str; ref != "" {
		described = d.Get(strings.ReplaceAll(ref[2:], "/", "."))
	}
	mediaType, _, _ := strings.Cut(h.Header.Get("Content-Type"), ";")
	content := described.Get("content").Map()[mediaType]
	if !content.Exists() {
		t.Errorf("%s %s: status %d with %s is not in the OpenAPI document", method, path, h.Status, mediaType)
	} else if ref := content.Get("schema").Map()["$ref"].Str; ref != "" {
		if err := d.validate(ref, h.Body); err != nil {
			t.Errorf("%s %s: %s differs from the OpenAPI document: %v", method, path, h.Body, err)
		}
	}
}

// Every call of every test is checked against the document. This test covers the other direction.
func TestTheServiceHasWhatTheDocumentDescribes(t *testing.T) {
	t.Parallel()
	s, d := start(t, withoutStores(t)), document()
	for schema, fields := range map[string][]string{"Click": clickFields[:], "Purchase": requestFields[:], "Query": queryFields} {
		documented := slices.Sorted(maps.Keys(d.Get("components.schemas." + schema + ".properties").Map()))
		if !slices.Equal(documented, slices.Sorted(slices.Values(fields))) {
			t.Errorf("the document's %s has the fields %v, and the parser %v", schema, documented, fields)
		}
	}

	paths := d.Get("paths").Map()
	if got := slices.Sorted(maps.Keys(paths)); !slices.Equal(got, []string{pathHealth, pathReady, pathAvailability, pathBuy, pathLookup, pathReserve}) {
		t.Errorf("the document has the paths %v", got)
	}
	for path, operations := range paths {
		for method, operation := range operations.Map() {
			ref := operation.Get("requestBody.content.application/json.schema").Map()["$ref"].Str
			example := d.Get("components.schemas." + strings.TrimPrefix(ref, "#/components/schemas/") + ".example").Raw
			call := func(authorization string) int {
				return s.do(strings.ToUpper(method), path, authorization, strings.NewReader(example)).Status
			}
			isOpen := operation.Get("security").Raw == "[]"
			if with, without := call("Bearer "+testToken), call(""); with != http.StatusOK || (without == http.StatusOK) != isOpen {
				t.Errorf("%s %s: status %d with the token, and %d without", method, path, with, without)
			}
		}
	}
}

// Generators turn a choice of types into a class that cannot hold a value, as openapi-generator does for Spring.
func TestTheDocumentGivesEachValueOneType(t *testing.T) {
	t.Parallel()

	for _, keyword := range []string{`"oneOf"`, `"anyOf"`} {
		if strings.Contains(document().Raw, keyword) {
			t.Errorf("the document uses %s", keyword)
		}
	}
}
