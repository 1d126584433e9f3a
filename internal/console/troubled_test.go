//go:build integration

package console_test

import (
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/texts"
)

func TestSKUsWithTasksHaveProblems(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	scopes := s.sellToo("harmless", "unsold", "w-gathered", "x-halted")
	s.ask(scopes[0], "user_marker_mismatch", "")
	s.ask(scopes[0], "cancelled_order_holds_stock", "sold_out")
	s.ask(scopes[1], "orphan_member", "")
	s.exec(`UPDATE seckill.manual_task SET scopes = ARRAY[scope], scope = '' WHERE id = $1`, s.ask(scopes[2], "send_blocked", "no_route"))
	s.ask(scopes[3], "orphan_member", "")
	s.ask(scopes[3], "release_storm", "max_release")
	v := s.browser(readToken)
	reads(t, v.page("/"), "With problems 3 selling 5")
	reads(t, v.page(s.activityPath()+"?show=trouble"), "x-halted selling needs action "+texts.Kind("release_storm", texts.About{}).Title.EN, "unsold selling needs action", "!harmless selling")
	var order string
	var orderSb23 strings.Builder
	for _, row := range elements(v.page(s.activityPath()), "tr") {
		if class := attribute(row, "class"); class != "" {
			orderSb23.WriteString(class + " ")
		}
	}
	order += orderSb23.String()
	if order != "level-bad level-bad level-warn level-good level-good " {
		t.Errorf("the rows are %s", order)
	}
}
