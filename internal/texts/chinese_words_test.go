package texts_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A reader who meets two words takes them for two things. An activity is 活动, and a version 版本.
func TestChineseHasOneWordForEachThing(t *testing.T) {
	instead := map[string]string{
		"场次": "秒杀 (sale) or 版本 (version)", "销售": "秒杀 (sale) or 售卖 (to sell)", "停手": "停止全部修复", "围栏": "禁单标记", "栅栏": "禁单标记",
		"冻结": "暂停自动修复", "解冻": "恢复自动修复", "未决": "待处理 (task) or 待判定 (reservation)", "你的名字": "操作人",
		"活动期间": "秒杀期间", "活动版本": "秒杀版本", "买家": "用户",
	}
	for _, pattern := range []string{"catalogue/*.yaml", "../../README.zh-CN.md", "../../docs/runbooks/zh-Hans/*.md", "../../docs/*/*.zh-CN.md"} {
		files, _ := filepath.Glob(pattern)
		if len(files) == 0 {
			t.Errorf("no file is %s", pattern)
		}
		for _, file := range files {
			content, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for i, line := range strings.Split(string(content), "\n") {
				for old, word := range instead {
					if strings.Contains(line, old) {
						t.Errorf("%s:%d says %s: write %s", file, i+1, old, word)
					}
				}
			}
		}
	}
}
