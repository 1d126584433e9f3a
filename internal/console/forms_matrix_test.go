//go:build matrix

package console_test

import (
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
)

func TestMatrixFormsKeepTheirInput(t *testing.T) {
	t.Parallel()

	chromium, axe := stacktest.Browser(t)
	s := &staged{shop: newShop(t, asOperator(t)), browser: startBrowser(t, chromium), axe: axe}
	s.sellToo("bread", "milk")
	c := &campaign{staged: s, b: s.open(t)}
	c.b.signIn(changeToken, s.activityPath())

	const ticked = `[...document.querySelectorAll("main :checked")].map(box => box.value).join() === "milk,sku"`
	const twoSKUs = `document.querySelectorAll("main details.card code").length === 2`
	holds := func(id, value string) string {
		return `document.querySelector("#` + id + `").value === "` + value + `"`
	}
	back := func() {
		evaluate[bool](c.b, `document.body.dataset.left = "yes"; setTimeout(() => history.back()); true`)
		c.b.until(`!document.body.dataset.left && document.readyState === "complete"`)
	}

	c.b.click(`input[value="milk"]`)
	c.b.click(`input[value="sku"]`)
	c.follow("#language button")
	c.b.until(`document.documentElement.lang === "zh-Hans" && ` + ticked)

	c.follow(`button[formaction$="/reschedule"]`)
	back()
	c.b.until(ticked)

	c.follow(`button[formaction$="/reschedule"]`)
	c.follow("#longer_by", "30m")
	back()
	c.b.until(twoSKUs + " && " + holds("longer_by", "30m"))

	c.follow(`main button[name="dry_run"]`)
	c.b.write("#reason", "a good day")
	c.follow("#language button")
	c.b.until(`document.documentElement.lang === "en" && ` + twoSKUs + " && " + holds("longer_by", "30m") + " && " + holds("reason", "a good day"))

	evaluate[string](c.b, `document.querySelector("#longer_by").value = "2h"`)
	c.follow(`button[value="reschedule"]`)
	c.b.until(`document.body.innerText.includes("You have changed the times")`)

	c.b.do(chromedp.DoubleClick(chromedp.CSS(`button[value="reschedule"]`)))
	c.b.until(`document.body.innerText.includes("Change applied")`)
	if left := s.hoursLeft(); left != 3 {
		t.Errorf("%d hours are left, want 3", left)
	}

	c.b.visit("/scopes/new")
	for id, text := range map[string]string{"#activity": "new", "#sku": "a 10", "#starts": "+1h"} {
		c.b.write(id, text)
	}
	c.follow("#ends", "+2h")
	c.follow("#language button")
	c.b.until(`!document.querySelector("#confirm button").disabled && ` + holds("sku", "a 10"))
	back()
	back()
	c.b.until(holds("activity", "new") + " && " + holds("sku", "a 10"))
}
