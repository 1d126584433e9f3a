// Command runbooks writes docs/runbooks from the catalogue and the alert rules. Its argument is the repository's root.
package main

import (
	"fmt"
	"io/fs"
	"log"
	"os"
	"path/filepath"

	"go.yaml.in/yaml/v3"

	"github.com/seckill/reconciler/internal/texts"
)

const directory = "docs/runbooks"

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: runbooks ROOT")
	}
	if err := write(os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

//nolint:gosec // public pages, below a directory that the developer names
func write(root string) error {
	pages, err := generate(root)
	if err != nil {
		return err
	}
	for name, content := range pages {
		path := filepath.Join(root, directory, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
			return err
		}
	}
	return nil
}

type rule struct {
	Alert  string            `yaml:"alert"`
	Expr   string            `yaml:"expr"`
	For    string            `yaml:"for"`
	Labels map[string]string `yaml:"labels"`
}

// generate returns the pages by their path below docs/runbooks.
func generate(root string) (map[string]string, error) {
	content, err := fs.ReadFile(os.DirFS(root), "deploy/prometheus/alerts.yaml")
	if err != nil {
		return nil, err
	}
	var file struct {
		Groups []struct {
			Rules []rule `yaml:"rules"`
		} `yaml:"groups"`
	}
	if err := yaml.Unmarshal(content, &file); err != nil {
		return nil, err
	}
	var rules []rule
	for _, g := range file.Groups {
		rules = append(rules, g.Rules...)
	}
	pages := map[string]string{}
	for lang, prefix := range map[texts.Language]string{texts.English: "", texts.Chinese: "zh-Hans/"} {
		add := func(name string, fill func(*page)) {
			p := &page{lang: lang, name: name}
			fill(p)
			pages[prefix+name] = p.String()
		}
		add("README.md", func(p *page) { p.index(rules) })
		add("tasks.md", (*page).kinds)
		add("causes.md", (*page).causes)
		for _, r := range rules {
			e, known := texts.Alert(r.Alert)
			if !known {
				return nil, fmt.Errorf("alert %s has no entry in catalogue/alerts.yaml", r.Alert)
			}
			add(r.Alert+".md", func(p *page) { p.alert(e, r) })
		}
	}
	return pages, nil
}
