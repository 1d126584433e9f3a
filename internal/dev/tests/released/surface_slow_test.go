//go:build slow

package released

import (
	"encoding/json"
	"go/ast"
	"go/constant"
	"go/types"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"golang.org/x/tools/go/packages"

	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
)

// surface is what one checkout shows to other programs.
type surface struct {
	root     string
	program  string
	packages []*packages.Package
}

func readSurface(t *testing.T, root, program string) surface {
	t.Helper()
	mode := packages.NeedName | packages.NeedSyntax | packages.NeedTypes | packages.NeedTypesInfo
	all, err := packages.Load(&packages.Config{Dir: root, Mode: mode}, "./...")
	if err != nil || packages.PrintErrors(all) > 0 {
		t.Fatalf("load the packages of %s: %v", root, err)
	}
	// These speak to the services or to developers, not to our users.
	private := regexp.MustCompile(`/(devstack|remoting)\b`)
	return surface{root, program, slices.DeleteFunc(all, func(p *packages.Package) bool { return private.MatchString(p.PkgPath) })}
}

func (s surface) run(t *testing.T, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), s.program, args...)
	cmd.Dir, cmd.Env = s.root, []string{}
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("reconciler %v: %v", args, err)
	}
	return string(out)
}

var (
	commandList    = regexp.MustCompile(`(?s)\n(Available Commands|Start here):\n.*`)
	aliasList      = regexp.MustCompile(`\nAliases:\n  (.+)`)
	subcommandLine = regexp.MustCompile(`(?m)^  ([a-z-]+) `)
	flagLine       = regexp.MustCompile(`(?m)^  (?:(-\w), |    )(--[a-z-]+)`)
	metricRow      = regexp.MustCompile("(?m)^\\| `(seckill_\\w+)")
	alertRule      = regexp.MustCompile(`(?m)^\s*- alert: (\w+)`)
	route          = regexp.MustCompile(`^(GET|POST) /(api/v1/.+|healthz|readyz|servingz|metrics)$`) // the console's pages are for people
	sqlName        = regexp.MustCompile("(?:seckill\\.|shop\\.|`)(\\w+)")
)

// commands walks the help from the given command downwards.
func (s surface) commands(t *testing.T, path ...string) []string {
	t.Helper()
	name := strings.Join(append([]string{"reconciler"}, path...), " ")
	help, flags, _ := strings.Cut(s.run(t, append(path, "--help")...), "\nFlags:\n")
	flags, _, _ = strings.Cut(flags, "\nGlobal Flags:\n")
	found := []string{name}
	for _, flag := range flagLine.FindAllStringSubmatch(flags, -1) {
		if flag[2] != "--help" {
			found = append(found, name+" "+flag[2], strings.TrimSpace(name+" "+flag[1]))
		}
	}
	children := commandList.FindString(help)
	for _, child := range subcommandLine.FindAllStringSubmatch(children, -1) {
		for _, spelling := range s.spellings(t, slices.Concat(path, child[1:])) {
			found = append(found, s.commands(t, append(slices.Clone(path), spelling)...)...)
		}
	}
	return found
}

// spellings returns the name of a command and its aliases.
func (s surface) spellings(t *testing.T, path []string) []string {
	t.Helper()

	if listed := aliasList.FindStringSubmatch(s.run(t, append(path, "--help")...)); listed != nil {
		return strings.Split(listed[1], ", ")
	}

	return path[len(path)-1:]
}

// settings loads two files, because the gateway's and the consumer's settings are listed only if one of them is given.
func (s surface) settings(t *testing.T) []string {
	t.Helper()
	keys := slices.Concat(s.settingsWith(t, "gateway.yaml"), s.settingsWith(t, "consumer.yaml"))
	slices.Sort(keys)
	return slices.Compact(keys)
}

func (s surface) settingsWith(t *testing.T, file string) (keys []string) {
	t.Helper()
	var shown struct {
		Settings []map[string]any `json:"settings"`
	}
	if err := json.Unmarshal([]byte(s.run(t, "config", "show", "--config", file, "--output", "json")), &shown); err != nil {
		t.Fatal(err)
	}
	for _, setting := range shown.Settings {
		keys = append(keys, setting["key"].(string))
	}
	return keys
}

// metrics reads the manual's page, which other tests compare with a running daemon and gateway.
func (s surface) metrics(t *testing.T) (names []string) {
	t.Helper()
	for _, row := range metricRow.FindAllStringSubmatch(read(t, filepath.Join(s.root, "docs/reference/metrics.md")), -1) {
		names = append(names, row[1])
	}
	return names
}

// alerts lists the alert rules. Alertmanager's routes and silences refer to them by name.
func (s surface) alerts(t *testing.T) (names []string) {
	t.Helper()

	rules := read(t, filepath.Join(s.root, "deploy/prometheus/alerts.yaml"))
	for _, rule := range alertRule.FindAllStringSubmatch(rules, -1) {
		names = append(names, rule[1])
	}

	return names
}

// A function that only its owner may execute is a private helper, and is left out.
const callableFunctionsSQL = `
SELECT format('%s.%s(%s) RETURNS %s TO %s', n.nspname, p.proname, pg_get_function_arguments(p.oid),
              coalesce(pg_get_function_result(p.oid), 'nothing'), coalesce(r.rolname, 'PUBLIC'))
FROM pg_proc p
JOIN pg_namespace n ON n.oid = p.pronamespace
CROSS JOIN aclexplode(coalesce(p.proacl, acldefault('f', p.proowner))) acl
LEFT JOIN pg_roles r ON r.oid = acl.grantee
WHERE n.nspname IN ('seckill', 'shop') AND acl.grantee <> p.proowner`

// sqlFunctions migrates a database, and lists each function's signature once for each role that may call it.
func (s surface) sqlFunctions(t *testing.T) []string {
	t.Helper()

	stack := stacktest.Shared(t)
	url := stacktest.EmptyDatabase(t, stack)
	migrate := exec.CommandContext(t.Context(), s.program, "migrate", "up", "--with-reference")
	migrate.Env = environment(stack, url)
	if out, err := migrate.CombinedOutput(); err != nil {
		t.Fatalf("migrate: %v\n%s", err, out)
	}

	conn, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())

	rows, _ := conn.Query(t.Context(), callableFunctionsSQL) // CollectRows returns the query's error
	functions, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		t.Fatal(err)
	}

	return functions
}

// documented keeps the SQL functions that the manual names.
func (s surface) documented(t *testing.T, functions []string) []string {
	t.Helper()

	pages, err := filepath.Glob(filepath.Join(s.root, "docs/*/*.md"))
	if err != nil {
		t.Fatal(err)
	}

	var shown []string
	for _, page := range pages {
		for _, match := range sqlName.FindAllStringSubmatch(read(t, page), -1) {
			shown = append(shown, match[1])
		}
	}

	return slices.DeleteFunc(functions, func(function string) bool {
		qualified, _, _ := strings.Cut(function, "(")
		_, name, _ := strings.Cut(qualified, ".")
		return !slices.Contains(shown, name)
	})
}

// texts lists the value of every constant string in the code.
func (s surface) texts() (found []string) {
	for _, p := range s.packages {
		for _, e := range p.TypesInfo.Types {
			if e.Value != nil && e.Value.Kind() == constant.String {
				found = append(found, constant.StringVal(e.Value))
			}
		}
	}
	return found
}

func (s surface) routes() []string {
	return slices.DeleteFunc(s.texts(), func(text string) bool { return !route.MatchString(text) })
}

// gatewayRoutes reads the service's OpenAPI document, which other tests compare with a running service.
func (s surface) gatewayRoutes(t *testing.T) (found []string) {
	t.Helper()
	var document struct {
		Paths map[string]map[string]any `json:"paths"`
	}
	if err := json.Unmarshal([]byte(read(t, filepath.Join(s.root, "docs/gateway.openapi.json"))), &document); err != nil {
		t.Fatal(err)
	}
	for path, operations := range document.Paths {
		for method := range operations {
			found = append(found, "gateway: "+strings.ToUpper(method)+" "+path)
		}
	}
	return found
}

// exitStatuses lists the program's exit statuses, with their values.
func (s surface) exitStatuses() (found []string) {
	for _, p := range s.packages {
		for _, name := range p.Types.Scope().Names() {
			c, ok := p.Types.Scope().Lookup(name).(*types.Const)
			if ok && p.Name == "main" && strings.HasPrefix(name, "exit") {
				found = append(found, name+" = "+c.Val().ExactString())
			}
		}
	}
	return found
}

// jsonObjects lists the fields of each struct that is encoded. The struct's name is left out, so it may move.
func (s surface) jsonObjects() (found []string) {
	for _, p := range s.packages {
		for node, e := range p.TypesInfo.Types {
			if _, declared := node.(*ast.StructType); declared {
				found = append(found, strings.Join(jsonFields(e.Type), " "))
			}
		}
	}
	return found
}

func jsonFields(of types.Type) (fields []string) {
	if pointer, ok := of.(*types.Pointer); ok {
		of = pointer.Elem()
	}
	object, ok := of.Underlying().(*types.Struct)
	if !ok {
		return nil
	}
	for i := range object.NumFields() {
		switch tag := reflect.StructTag(object.Tag(i)).Get("json"); {
		case tag == "" && object.Field(i).Embedded():
			fields = append(fields, jsonFields(object.Field(i).Type())...)
		case tag != "" && tag != "-":
			fields = append(fields, strings.Replace(tag, "omitzero", "omitempty", 1)) // a reader sees an optional field either way
		}
	}
	slices.Sort(fields)
	return fields
}
