package adopt

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func draftOf(text string) *draft {
	d := &draft{content: map[string]string{}, database: "shop"}
	for _, name := range files {
		d.content[name] = text + " " + name
	}
	return d
}

func snapshot(t *testing.T, dir string) string {
	t.Helper()
	var all strings.Builder
	for _, name := range files {
		text, _ := os.ReadFile(filepath.Join(dir, name))
		all.WriteString(string(text) + "\n")
	}
	return all.String()
}

func TestAPlanIsReplacedOnlyIfNothingIsLost(t *testing.T) {
	const mine = "SELECT 'mine';\n"
	for name, c := range map[string]struct {
		edit, remove        []string
		ownSelect, database string
		refusal             string
	}{
		"unedited":                    {},
		"a deleted file":              {remove: []string{ConfigFile}},
		"all four deleted":            {remove: files, database: "another"},
		"an edited SELECT, passed on": {edit: []string{OrdersFile}, ownSelect: mine},
		"an edited SELECT":            {edit: []string{OrdersFile}, refusal: "pass --orders"},
		"another SELECT":              {edit: []string{OrdersFile}, ownSelect: "SELECT 1", refusal: OrdersFile},
		"edited settings":             {edit: []string{ConfigFile}, refusal: ConfigFile},
		"an edited undo":              {edit: []string{UndoFile}, refusal: UndoFile},
		"a second edit":               {edit: []string{OrdersFile, SetupFile}, ownSelect: mine, refusal: SetupFile},
		"a plan without checksums":    {remove: []string{checksumFile}, refusal: "never applied"},
		"damaged checksums":           {edit: []string{checksumFile}, refusal: "never applied"},
		"a changed database":          {database: " with roles", refusal: "partly applied"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "plan")
			if err := draftOf("first").save(dir); err != nil {
				t.Fatal(err)
			}
			for _, name := range c.edit {
				if err := os.WriteFile(filepath.Join(dir, name), []byte(mine), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			for _, name := range c.remove {
				if err := os.Remove(filepath.Join(dir, name)); err != nil {
					t.Fatal(err)
				}
			}
			before, second := snapshot(t, dir), draftOf("second")
			second.ownSelect, second.database = c.ownSelect, second.database+c.database
			err := second.save(dir)
			after := snapshot(t, dir)
			if c.refusal == "" && (err != nil || strings.Count(after, "second") != len(files)) {
				t.Errorf("the plan was not replaced: %v\n%s", err, after)
			}
			if c.refusal != "" && (err == nil || !strings.Contains(err.Error(), c.refusal) || after != before) {
				t.Errorf("want a refusal with %q and no change, got %v\n%s", c.refusal, err, after)
			}
		})
	}
}
