package console_test

import (
	"bytes"
	"io"
	"mime/multipart"
	"net/http"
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
