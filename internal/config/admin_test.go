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

func TestTrustedProxy(t *testing.T) {
	onAPod := func(a *Admin) {
		a.Listen, a.AllowRemote, a.ChangeTokenSHA256 = ":8642", true, strings.Repeat("a", 64)
		a.PublicURL = "https://ops.example.com"
		a.TrustedProxy = TrustedProxy{Addresses: []string{"10.0.3.7", "fd00::/64"}, UserHeader: "X-User", RoleHeader: "X-Groups"}
	}
	for want, change := range map[string]func(*Admin){
		"":                               func(*Admin) {},
		"admin.tls_cert_file: is needed": func(a *Admin) { a.TrustedProxy = TrustedProxy{} },
		"the proxy's https address":      func(a *Admin) { a.PublicURL = "http://ops.example.com" },
		"is not an IP address":           func(a *Admin) { a.TrustedProxy.Addresses = []string{"nginx"} },
		"would trust every machine":      func(a *Admin) { a.TrustedProxy.Addresses = []string{"0.0.0.0/0"} },
		"would never be trusted":         func(a *Admin) { a.TrustedProxy.Addresses = nil },
		"must be set together":           func(a *Admin) { a.TrustedProxy.RoleHeader = "" },
		"is not the name of a header":    func(a *Admin) { a.TrustedProxy.UserHeader = "X-User:" },
	} {
		c := Default()
		onAPod(&c.Admin)
		change(&c.Admin)
		if err := c.Validate(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
