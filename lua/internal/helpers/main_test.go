package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestScriptsHaveTheCurrentHelpers(t *testing.T) {
	names, _ := filepath.Glob("../../*.lua")
	if len(names) == 0 {
		t.Fatal("found no scripts")
	}
	for _, name := range names {
		script, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if withHelpers(string(script)) != string(script) {
			t.Errorf("%s is out of date: run go generate ./lua", filepath.Base(name))
		}
	}
}

func TestOnlyCalledHelpersAreCopied(t *testing.T) {
	script := withHelpers("-- wrong(x)\n-- BEGIN helpers\nlocal function text(n) end\n-- END helpers\nreturn mistyped{} or num(ARGV[1])\n")
	got := strings.Join(regexp.MustCompile(`function \w+`).FindAllString(script, -1), ", ")
	if want := "function num, function mistyped"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
