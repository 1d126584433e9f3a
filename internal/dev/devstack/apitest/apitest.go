// Package apitest checks the exchanges of tests with the API against docs/openapi.json.
package apitest

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/seckill/reconciler/internal/dev/devstack"
)

const root = "/api/v1"

// Check fails the test if the answer of the API is not as described, or if a request that is not as described has
// succeeded. It ignores other requests.
func Check(tb testing.TB, request *http.Request, sent []byte, answer *http.Response, received []byte) {
	tb.Helper()
	if err := Verify(request, sent, answer, received); err != nil {
		tb.Errorf("%s %s, answered %d, differs from docs/openapi.json: %v\nCorrect the routes in internal/console/api_routes.go, "+
			"and run: go test ./internal/console -run TestOpenAPI -update", request.Method, request.URL.RequestURI(), answer.StatusCode, err)
	}
}

// Verify is [Check] with an error in place of the test.
func Verify(request *http.Request, sent []byte, answer *http.Response, received []byte) error {
	_, path, isAPI := strings.Cut(request.URL.EscapedPath(), root+"/")
	if !isAPI {
		return nil
	}
	d, err := load()
	if err != nil {
		return err
	}
	pointer, operation := d.find(request.Method, "/"+path)
	status := strconv.Itoa(answer.StatusCode)
	switch {
	case operation == nil && answer.StatusCode >= http.StatusBadRequest:
		return nil
	case operation == nil:
		return errors.New("the route is not described")
	case at(operation, "responses", status) == nil:
		return errors.New("the status is not described")
	case answer.Header.Get("Content-Type") != "application/json":
		return fmt.Errorf("the answer is %q", answer.Header.Get("Content-Type"))
	}
	response := pointer + "/responses/" + status
	if shared, ok := at(operation, "responses", status, "$ref").(string); ok {
		response = shared
	}
	if err := d.validate(response, received); err != nil || answer.StatusCode >= http.StatusBadRequest {
		return err
	}
	if request.Method == http.MethodPost {
		if err := d.validate(pointer+"/requestBody", sent); err != nil {
			return fmt.Errorf("the request: %w", err)
		}
	}
	return knownParameters(operation, request.URL.Query())
}

func knownParameters(operation any, query url.Values) error {
	parameters, _ := at(operation, "parameters").([]any)
	for name := range query {
		if !slices.ContainsFunc(parameters, func(p any) bool { return at(p, "name") == name && at(p, "in") == "query" }) {
			return fmt.Errorf("the parameter %s is not described", name)
		}
	}
	return nil
}

type description struct {
	file     string
	document any

	mu       sync.Mutex
	compiler *jsonschema.Compiler
}

var load = sync.OnceValues(func() (*description, error) {
	module, err := devstack.ModuleRoot()
	if err != nil {
		return nil, err
	}
	d := &description{file: filepath.Join(module, "docs", "openapi.json"), compiler: jsonschema.NewCompiler()}
	text, err := os.ReadFile(d.file)
	if err != nil {
		return nil, err
	}
	if d.document, err = jsonschema.UnmarshalJSON(bytes.NewReader(text)); err != nil {
		return nil, err
	}
	forbidOtherFields(d.document)
	d.compiler.AssertFormat()
	return d, d.compiler.AddResource(d.file, d.document)
})

// forbidOtherFields makes the tests stricter than the description, which lets later releases add fields.
func forbidOtherFields(node any) {
	schema, _ := node.(map[string]any)
	for _, child := range schema {
		forbidOtherFields(child)
	}
	if schema["type"] == "object" && schema["properties"] != nil {
		schema["additionalProperties"] = false
	}
}

// at follows the keys through nested objects. It returns nil if one is missing.
func at(node any, keys ...string) any {
	for _, key := range keys {
		object, _ := node.(map[string]any)
		node = object[key]
	}
	return node
}

// find returns the operation of a request and its JSON pointer, or nil.
func (d *description) find(method, path string) (pointer string, operation any) {
	method = strings.ToLower(method)
	paths, _ := at(d.document, "paths").(map[string]any)
	for _, template := range slices.Sorted(maps.Keys(paths)) { // a literal segment sorts before a parameter, and takes precedence
		matches := slices.EqualFunc(strings.Split(template, "/"), strings.Split(path, "/"), func(want, got string) bool {
			return want == got || strings.HasPrefix(want, "{") && got != ""
		})
		if matches {
			return "#/paths/" + url.PathEscape(strings.ReplaceAll(template, "/", "~1")) + "/" + method, at(paths[template], method)
		}
	}
	return "", nil
}

// validate checks a body against the response or request body at the pointer.
func (d *description) validate(pointer string, body []byte) error {
	d.mu.Lock()
	schema, err := d.compiler.Compile(d.file + pointer + "/content/application~1json/schema")
	d.mu.Unlock()
	if err != nil {
		return err
	}
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(body))
	if err != nil {
		return err
	}
	return schema.Validate(value)
}
