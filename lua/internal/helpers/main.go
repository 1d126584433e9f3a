// Command helpers copies the shared Lua helpers into the scripts of the current directory.
package main

import (
	_ "embed"
	"log"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

//go:embed helpers.lua
var helpers string

var (
	generated  = regexp.MustCompile(`(?ms)^-- BEGIN helpers.*^-- END helpers\n`)
	comment    = regexp.MustCompile(`(?m)^\s*--.*\n`)
	definition = regexp.MustCompile(`^local function (\w+)`)
)

func main() {
	names, _ := filepath.Glob("*.lua") // only a malformed pattern fails
	for _, name := range names {
		script, err := os.ReadFile(name)
		if err == nil {
			err = os.WriteFile(name, []byte(withHelpers(string(script))), 0o600) //nolint:gosec // the file that was just read
		}
		if err != nil {
			log.Fatal(err)
		}
	}
}

// withHelpers fills the script's generated block with the helpers that it calls.
func withHelpers(script string) string {
	code := comment.ReplaceAllString(generated.ReplaceAllString(script, ""), "")
	var used []string
	for helper := range strings.SplitSeq(helpers, "\n\n") {
		helper = strings.TrimSpace(comment.ReplaceAllString(helper, "")) + "\n"
		name := definition.FindStringSubmatch(helper)
		if name != nil && regexp.MustCompile(`\b`+name[1]+`[({]`).MatchString(code) {
			used = append(used, helper)
		}
	}
	return generated.ReplaceAllLiteralString(script,
		"-- BEGIN helpers: `go generate` copies them from internal/helpers/helpers.lua\n"+strings.Join(used, "")+"-- END helpers\n")
}
