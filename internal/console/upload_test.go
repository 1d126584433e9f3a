package console_test

import (
	"bytes"
	"io"
	"mime/multipart"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// upload asks for the preview of a new sale whose SKUs are in a file.
func (v *visitor) upload(sale fields, content string) (int, string) {
	v.s.t.Helper()
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for name, value := range sale.with("dry_run", "true").with("form_token", formToken.FindStringSubmatch(v.page("/scopes/new"))[1]) {
		form.WriteField(name, value)
	}
	file, _ := form.CreateFormFile("file", "skus.csv")
	io.WriteString(file, content)
	form.Close()
	status, page, _ := v.do(http.MethodPost, "/scopes/new", form.FormDataContentType(), body.Bytes())
	return status, page
}

func TestSKUsAreUploaded(t *testing.T) {
	t.Parallel()
	s := newShop(t, asOperator(t))
	v, sale := s.browser(changeToken), newSale(s, "replaced", "7")
	status, page := v.upload(sale, "SKU,Qty\na,1\n<b>,2\nc,many\n")
	reads(t, page, "Nothing was created", `line 3, SKU "<b>"`, `line 4, SKU "c"`)
	if status != http.StatusBadRequest || !slices.Equal(marked(page), []string{"file"}) {
		t.Errorf("bad rows: %d, and %v is marked", status, marked(page))
	}
	insistent := v.insistent()
	insistent.client.Jar = v.client.Jar
	if status, _ := insistent.upload(sale, strings.Repeat("a\n", 1<<20)); status != http.StatusRequestEntityTooLarge {
		t.Errorf("a file of 2 MiB: %d", status)
	}
	_, page = v.upload(sale, "\ufeffSKU,Price,Qty\r\na,9.90,70\r\nb,5,20\r\nTotal,,90\r\n")
	reads(t, page, "2 SKUs", "a 70 b 20", `Ignored columns: "Price"`)
	reads(t, v.press(page, "create", ""), "Change applied")
	if s.count(`shop.stock WHERE (sku_id, total) IN (('a', 70), ('b', 20))`) != 2 || s.count(`shop.stock`) != 3 {
		t.Error("the stock differs from the preview")
	}
}
