package texts_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/texts"
)

func TestTranslate(t *testing.T) {
	for english, want := range map[string]string{
		"could not be read: no master answered":                            "无法读取：没有主节点响应",
		"could not be read: dial tcp {x}: refused":                         "无法读取：dial tcp {x}: refused",
		"85 % of maxmemory: when it is full, new reservations fail":        "已用 maxmemory 的 85%：写满后将无法预占",
		"redis 10.0.0.1:6379: the last snapshot failed":                    "Redis 10.0.0.1:6379：最近一次快照失败",
		"the query for a scans all of t; the query for b scans all of u":   "查询 a 会全表扫描 t；查询 b 会全表扫描 u",
		"something that nobody has translated; not even its second clause": "something that nobody has translated; not even its second clause",
	} {
		if got := texts.Translate(english); got.ZH != want || got.EN != english {
			t.Errorf("%s: %s, want %s", english, got.ZH, want)
		}
	}
}

func TestNoDiagnosisHidesAnother(t *testing.T) {
	for english, chinese := range texts.Diagnoses() {
		if !slices.Equal(matches(placeholder, english), matches(placeholder, chinese)) {
			t.Errorf("placeholders differ:\n%s\n%s", english, chinese)
		}
		if got := texts.Translate(placeholder.ReplaceAllString(english, "7")).ZH; got != placeholder.ReplaceAllString(chinese, "7") {
			t.Errorf("%s is translated as %s", english, got)
		}
	}
}

func TestDoctorSpeaksChinese(t *testing.T) {
	known := strings.Join(slices.Collect(maps.Keys(texts.Diagnoses())), "\n")
	value, prose := regexp.MustCompile(`%[.\d]*[a-z]|\n`), regexp.MustCompile(`[a-z]+ [a-z]+ [a-z]+`)
	files, _ := filepath.Glob("../setup/doctor/*.go")
	if len(files) == 0 {
		t.Fatal("the source of package doctor has moved")
	}

	for _, name := range append(files, "../../reconcile/environment.go") {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			for _, part := range value.Split(literal(node), -1) {
				part = strings.Trim(strings.ReplaceAll(part, "%%", "%"), " :;,")
				if prose.MatchString(part) && !strings.Contains(known, part) && texts.Translate(part).ZH == part && texts.Label(part).ZH == part && !strings.HasSuffix(name, "_test.go") {
					t.Errorf("%s says %q: add its Chinese to internal/texts/catalogue/diagnoses.yaml", name, part)
				}
			}
		}
	}
}
