package config

import (
	"bytes"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

const settingsPage = "../../docs/reference/settings.md"

const settingsIntro = `# Settings

This generated page lists every setting with its default. [config.yaml](../../config.yaml) has the few that most shops change.
Add only the settings that you change, so that the others follow the defaults of later releases.

A setting has three spellings. Flags override environment variables, which override the file:

| where | example |
|---|---|
| on this page | 'scanner.send_grace' |
| in a file | 'scanner: {send_grace: 5s}' |
| in the environment | 'RECONCILER_SCANNER_SEND_GRACE=5s' |

- A duration needs a unit, as in '300ms', '3s', '10m' or '24h'. A list in a variable is separated by commas.
- The daemon applies a changed **reloadable** setting on SIGHUP ('systemctl reload reconciler'). Every other setting needs a restart.
- 'reconciler config check' validates the settings, and 'reconciler config show' prints the effective values. [A JSON Schema](../config.schema.json) describes the file for editors.
- Only the gateway service reads the section 'gateway', and only the built-in consumer reads 'consumer'. Keep those sections out of the file of the daemon, which must not have their secrets.
  [gateway.yaml](../../gateway.yaml) and [consumer.yaml](../../consumer.yaml) list every setting that these two programs read.

## General

`

// generatePage writes the reference from the struct, its comments and its defaults.
func generatePage(t *testing.T) []byte {
	t.Helper()

	page := bytes.NewBufferString(strings.ReplaceAll(settingsIntro, "'", "`"))
	listSettings(t, page, comments(t), reflect.ValueOf(Default()), "")

	return page.Bytes()
}

func listSettings(t *testing.T, page *bytes.Buffer, docs map[string]string, section reflect.Value, prefix string) {
	t.Helper()

	for sf, value := range section.Fields() {
		name, inline := strings.CutSuffix(sf.Tag.Get("yaml"), ",inline")
		if name == "-" {
			continue
		}

		if inline {
			listSettings(t, page, docs, value, prefix)
			continue
		}

		path := prefix + name
		doc := asMarkdown(describe(t, docs, section.Type(), sf))

		switch {
		case sf.Type.Kind() != reflect.Struct && sf.Tag.Get("reload") != "":
			fmt.Fprintf(page, "- `%s: %s` (**reloadable**)<br>%s\n", path, yamlValue(t, value.Interface()), doc)
		case sf.Type.Kind() != reflect.Struct:
			fmt.Fprintf(page, "- `%s: %s`<br>%s\n", path, yamlValue(t, value.Interface()), doc)
		case prefix == "":
			fmt.Fprintf(page, "\n## %s\n\n%s\n\n", path, doc)
			listSettings(t, page, docs, value, path+".")
		default:
			fmt.Fprintf(page, "- `%s`<br>%s\n", path, doc)
			listSettings(t, page, docs, value, path+".")
		}
	}
}

var codeOrMarkup = regexp.MustCompile("`[^`]*`|[*$<\\[]")

// asMarkdown joins a comment's lines, and escapes what Markdown would interpret outside of code.
func asMarkdown(comment string) string {
	return codeOrMarkup.ReplaceAllStringFunc(strings.ReplaceAll(comment, "\n", " "), func(found string) string {
		if found[0] == '`' {
			return found
		}

		return `\` + found
	})
}

func TestThePageMarksTheSettingsThatAReloadTakesOver(t *testing.T) {
	page, err := os.ReadFile(settingsPage)
	if err != nil {
		t.Fatal(err)
	}

	for _, f := range fields {
		_, rest, listed := strings.Cut(string(page), "\n- `"+f.path+": ")
		heading, _, _ := strings.Cut(rest, "<br>")

		if marked := strings.Contains(heading, "reloadable"); !listed || marked != f.reload {
			t.Errorf("%s: listed %t, marked as reloadable %t", f.path, listed, marked)
		}
	}
}
