//go:build integration

package console_test

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/html"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/gatewayreport"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/reservation"
)

// unfolded returns the text of a page's alerts that a reader sees without opening anything.
func unfolded(page string) string {
	var words []string
	for n := range elements(page, "main")[0].Descendants() {
		var inAlert, folded bool
		for parent := range n.Ancestors() {
			inAlert = inAlert || attribute(parent, "role") == "alert"
			folded = folded || parent.Data == "details"
		}

		if n.Type == html.TextNode && inAlert && !folded {
			words = append(words, strings.Fields(n.Data)...)
		}
	}

	return strings.Join(words, " ")
}

func TestTheDecidingFactIsInThePagesLanguage(t *testing.T) {
	t.Parallel()

	s := newShop(t, asOperator(t))
	s.reserveFor("buyer", time.Hour)
	others := s.sellToo("1", "2", "3")
	closed := versionPath(others[0])
	ended := versionPath(others[1])
	held := versionPath(others[2])

	api := s.program(changeToken)
	api.answers(closed+"/close", fields{"reason": "x"}, http.StatusOK)
	api.answers(ended+"/reschedule", fields{"ends": "now", "reason": "x"}, http.StatusOK)
	api.answers(held, fields{"action": "hold", "reason": "x"}, http.StatusOK)

	s.exec(`DROP TABLE shop.stock CASCADE;
		CREATE VIEW seckill.stock_evidence AS SELECT '` + s.spec.ActivityID + `'::text AS activity_id, 'sku'::text AS sku_id, 245 AS free;
		GRANT SELECT ON seckill.stock_evidence TO seckill_daemon`)

	v := s.browser(changeToken)
	v.header.Set("Accept-Language", "zh-CN")
	sale := s.versionPath()
	latest := s.spec.EndsAt.Add(s.spec.Retention - 24*time.Hour).UTC().Format(time.RFC3339)

	for _, c := range []struct{ path, fact, link, field string }{
		{sale + "/supply?action=add&units=60", "最多可以追加 45 件", sale + "/supply?action=add&units=45", ""},
		{sale + "/supply?action=withdraw&units=500", "只有 199 件", sale + "/supply?action=withdraw&units=199", ""},
		{ended + "/supply?action=add&units=1", "秒杀已结束", ended + "/reschedule", ""},
		{held + "/supply?action=withdraw&units=1", "库存桶 0 已暂停自动修复", held + "/unhold", ""},
		{closed + "/supply?action=withdraw&units=1", "CLOSED", "/scopes/new", ""},
		{sale + "/reschedule?ends=%2B999h", latest, "", "ends"},
		{sale + "/reschedule?longer_by=999h", latest, "", "longer_by"},
		{sale + "/reschedule?starts=%2B5m", "已有用户", sale + "/pause", "starts"},
		{closed + "/reschedule?ends=%2B2h", "已永久关闭", "/scopes/new", ""},
		{newSale(s, "4", "7").with("buckets", "31").page(), "最多 30 个", "", "buckets"},
		{newSale(s, "4", "7").with("starts", "+3h").page(), "不晚于开始时间", "", "ends"},
		{newSale(s, "3", "8").page(), "3 在版本 7 中尚未结束", s.activityPath() + "/close?version=7", ""},
		{newSale(s, "4", "7").with("total", "0").with("retention", "1h").page(), "只保留 1h", "", ""},
	} {
		_, page, _ := v.get(c.path)
		seen := unfolded(page)

		linked := c.link == "" || slices.ContainsFunc(elements(page, "a"), func(a *html.Node) bool { return attribute(a, "href") == c.link })
		if !strings.Contains(seen, c.fact) || !linked || strings.Join(marked(page), " ") != c.field {
			t.Errorf("%s: want %q, the link %q and the field %q; %v is marked in: %s", c.path, c.fact, c.link, c.field, marked(page), seen)
		}
		if strings.Contains(seen, "--") || threeWords.MatchString(seen) || len(elements(page, "samp")) > 0 {
			t.Errorf("%s has a flag or English: %s", c.path, textOf(elements(page, "main")...))
		}
	}
}

func TestTheReplaceFormChangesOnlyWhatIsEdited(t *testing.T) {
	t.Parallel()

	s := newShop(t, asOperator(t))
	id := s.spec.ActivityID + "x"
	campaign := fields{"activity": id, "sku": "a\nb\nc\nd\ne", "total": "10", "starts": "+3h", "ends": "+5h", "retention": "720h"}
	s.program(changeToken).answers("/scopes", campaign, http.StatusOK)

	v := s.browser(changeToken)
	base, _ := url.Parse(s.base)
	v.client.Jar.SetCookies(base, []*http.Cookie{{Name: "reconciler_zone", Value: "Asia/Shanghai"}})

	page := v.page("/activities/" + id + "/replace")
	list := elements(page, "textarea")[0]
	starts := attribute(elements(page, "starts")[0], "value")
	if attribute(list, "rows") != "7" || !regexp.MustCompile(`^[\d-]{10} \d\d:\d\d(:\d\d)?$`).MatchString(starts) {
		t.Errorf("the list has %s rows, and the start is %q", attribute(list, "rows"), starts)
	}

	action, form := v.formOf(page, "true", "")
	form.Set("sku", strings.Replace(list.FirstChild.Data, "e\t10", "e\t20", 1))
	_, preview, _ := v.post(action, form)
	reads(t, preview, "e (10 → 20)", "!other times", "!another retention")
	reads(t, v.press(preview, "create", ""), "Change applied")

	alike := s.count(`(SELECT DISTINCT starts_at, ends_at, retention_until FROM seckill.scope WHERE activity_id = $1) AS times`, id)
	if n := s.count(`seckill.scope WHERE activity_id = $1 AND activity_version = 2`, id); n != 5 || alike != 1 {
		t.Errorf("the new version has %d SKUs, and the two versions have %d sets of times", n, alike)
	}
}

func TestARefusedFormSaysWhatBecameOfItsFile(t *testing.T) {
	t.Parallel()

	s := newShop(t, asOperator(t))
	v := s.browser(changeToken)

	for content, want := range map[string]string{"SKU,Qty\na,1\n": "content is now in the SKU list", "SKU,\xc3\xeb\na,1\n": "Choose the file again"} {
		_, page := v.upload(newSale(s, "", "7").with("ends", "tomorrow"), content)
		reads(t, page, "Invalid time format", "The file is no longer attached", want)
	}

	_, page, _ := v.get(newSale(s, "a", "7").with("ends", "tomorrow").page())
	reads(t, page, "!no longer attached")
}

func TestTheAPIRefusesBooleansAsIDsAndNamesNoLine(t *testing.T) {
	t.Parallel()

	s := newShop(t, asOperator(t))
	api := s.program(changeToken)

	for _, ids := range []string{
		`"activity": 1, "total": 5, "sku": true`, `"activity": false, "total": 5, "sku": 1`, `"activity": 1, "total": 5, "sku": [true]`,
		`"activity": 1, "total": 5, "sku": 10002.10`, `"activity": 1, "total": 5, "sku": "a:b"`, `"activity": 1, "total": 5, "sku": "\"a"`,
		`"activity": 1, "sku": 1`, `"activity": 1, "sku": [1, 2]`, `"activity": 1, "total": 5, "buckets": 2, "sku": 1`,
	} {
		body := fmt.Sprintf(`{%s, "starts": "now", "ends": "+1h", "dry_run": true}`, ids)

		status, answer, _ := api.do(http.MethodPost, "/api/v1/scopes", "application/json", []byte(body))
		if status != http.StatusBadRequest || strings.Contains(answer, "line ") {
			t.Errorf("%s: %d %s", ids, status, answer)
		}
	}
}

func TestAnIDWithADotNeedsCurrentGateways(t *testing.T) {
	t.Parallel()

	// Other tests' gateways report to the shared Redis under the default prefix.
	prefix := "dots-" + strings.ToLower(rand.Text()) + ":"
	s := newShop(t, asOperator(t), func(c *config.Config) { c.Redis.KeyPrefix = prefix })
	v := s.browser(changeToken)
	page := newSale(s, "SW10002.1", "7").with("starts", "+1h").page()

	report := func(name string, dots bool) {
		err := redisstore.NewReportWriter(reservation.Keyspace(prefix)).Write(t.Context(), s.redis, gatewayreport.Report{Name: name, DottedIDs: dots})
		if err != nil {
			t.Fatal(err)
		}
	}

	reads(t, v.page(page), "cannot sell SW10002.1", "!cannot buy")

	report("new:1", true)
	reads(t, v.page(page), "!with a dot")

	report("old:1", false)
	reads(t, v.page(page), "cannot buy SW10002.1", "or later: old:1.")
}
