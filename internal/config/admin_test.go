package config

import (
	"strings"
	"testing"
)

func TestPublicURL(t *testing.T) {
	for text, want := range map[string]string{
		"https://ops.example.com":             "https://ops.example.com",
		"https://ops.example.com/":            "https://ops.example.com",
		"HTTP://10.0.0.7:8080/shop/seckill/":  "http://10.0.0.7:8080/shop/seckill",
		"ops.example.com/seckill":             "",
		"/seckill":                            "",
		"ftp://ops.example.com":               "",
		"https://ann:hunter2@ops.example.com": "",
		"https://ops.example.com/?a=1":        "",
		"https://ops.example.com/#top":        "",
		"https://ops.example.com//seckill":    "",
		"https://ops.example.com/a/../b":      "",
		"https://ops.example.com/a;b":         "",
		"https://ops.example.com/秒杀":          "",
	} {
		c := Default()
		c.Admin.PublicURL = text
		err := c.Validate()
		if want == "" {
			if err == nil || !strings.HasPrefix(err.Error(), "admin.public_url: ") || strings.Contains(err.Error(), "hunter2") {
				t.Errorf("%s: %v, want a refusal that names the setting and no password", text, err)
			}
			continue
		}
		if u, _ := c.Admin.Public(); err != nil || u.String() != want {
			t.Errorf("%s: %v, %v, want %s", text, u, err, want)
		}
	}
}
