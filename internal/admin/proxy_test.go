package admin

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"
)

func behindProxy(o *AuthOptions) {
	o.Proxy = Proxy{
		Addresses:  []netip.Prefix{netip.MustParsePrefix("192.0.2.16/28")},
		UserHeader: "X-User", RoleHeader: "X-Groups", ReadRoles: []string{"support"}, ChangeRoles: []string{"on call", ""},
	}
}

// from gives a request its peer and its headers.
func from(peer string, headers ...string) func(*http.Request) {
	return func(r *http.Request) {
		r.RemoteAddr = peer
		for i := 0; i < len(headers); i += 2 {
			r.Header.Add(headers[i], headers[i+1])
		}
	}
}

const (
	proxyPeer = "192.0.2.17:4000"
	otherPeer = "192.0.2.32:4000"
)

func TestOnlyTheProxyNamesOperators(t *testing.T) {
	a := testAuth(behindProxy)
	ann := []string{"X-User", "ann", "X-Groups", "staff, on call,support"}
	token := []string{"Authorization", "Bearer " + readToken}
	encrypted := func(change func(*http.Request)) func(*http.Request) {
		return func(r *http.Request) { change(r); r.TLS = &tls.ConnectionState{} }
	}
	for name, c := range map[string]struct {
		change func(*http.Request)
		status int
		want   Caller
	}{
		"the proxy":                        {from(proxyPeer, ann...), 200, Caller{Role: RoleChange, Actor: "ann", Verified: true}},
		"the proxy on a socket of IPv6":    {from("[::ffff:192.0.2.17]:4000", ann...), 200, Caller{Role: RoleChange, Actor: "ann", Verified: true}},
		"a reader":                         {from(proxyPeer, "X-User", "李雷", "X-Groups", "support"), 200, Caller{Role: RoleRead, Actor: "李雷", Verified: true}},
		"the sign-on's own bearer token":   {from(proxyPeer, append(ann, "Authorization", "Bearer jwt", ActorHeader, "cfo")...), 200, Caller{Role: RoleChange, Actor: "ann", Verified: true}},
		"no known role":                    {from(proxyPeer, "X-User", "ann", "X-Groups", "staff,on"), 403, Caller{}},
		"no role":                          {from(proxyPeer, "X-User", "ann"), 403, Caller{}},
		"no name":                          {from(proxyPeer, "X-Groups", "on call"), 401, Caller{}},
		"two names":                        {from(proxyPeer, append(ann, "X-User", "cfo")...), 400, Caller{}},
		"roles before the proxy's":         {from(proxyPeer, "X-User", "ann", "X-Groups", "on call", "X-Groups", "support"), 400, Caller{}},
		"roles before an empty line":       {from(proxyPeer, "X-User", "ann", "X-Groups", "on call", "X-Groups", ""), 400, Caller{}},
		"a long name":                      {from(proxyPeer, "X-User", strings.Repeat("a", 129), "X-Groups", "support"), 400, Caller{}},
		"this machine":                     {from("127.0.0.1:4000", ann...), 401, Caller{}},
		"another address":                  {encrypted(from(otherPeer, ann...)), 401, Caller{}},
		"another address, as if forwarded": {encrypted(from(otherPeer, append(ann, "X-Forwarded-For", "192.0.2.17", "X-Real-Ip", "192.0.2.17")...)), 401, Caller{}},
		"another address with a token":     {encrypted(from(otherPeer, append(ann, token...)...)), 200, Caller{Role: RoleRead}},
		"a token through the proxy":        {from(proxyPeer, token...), 200, Caller{Role: RoleRead}},
		"a token through a tunnel":         {from("127.0.0.1:4000", token...), 200, Caller{Role: RoleRead}},
		"a token in the clear":             {from(otherPeer, token...), 403, Caller{}},
	} {
		status, got := request(a, RoleRead, c.change, nil)
		if got.FormToken = ""; status != c.status || got != c.want {
			t.Errorf("%s: %d %+v, want %d %+v", name, status, got, c.status, c.want)
		}
	}
	onlyTLS := testAuth(behindProxy, func(o *AuthOptions) { o.Proxy.UserHeader, o.Proxy.RoleHeader = "", "" })
	if status, _ := request(onlyTLS, RoleRead, from(proxyPeer, ann...), nil); status != 401 {
		t.Errorf("a proxy that only ends TLS names somebody: %d", status)
	}
	r := httptest.NewRequest(http.MethodPost, "/login", nil)
	r.RemoteAddr = otherPeer
	if status, _ := a.SignIn(httptest.NewRecorder(), r, changeToken, "ann"); status != 403 {
		t.Errorf("a sign-in in the clear: %d", status)
	}
}

// The proxy adds its headers to whatever the browser sends, so its operators need a form's token too.
func TestFormsOfOperatorsWhomTheProxyNames(t *testing.T) {
	as := func(name string, more ...string) func(*http.Request) {
		return from(proxyPeer, append(more, "X-User", name, "X-Groups", "on call")...)
	}
	a := testAuth(behindProxy)
	_, ann := request(testAuth(behindProxy), RoleRead, as("ann"), nil)
	form := url.Values{FormToken: {ann.FormToken}}
	program := func(r *http.Request) { as("ci")(r); r.Header.Set("Content-Type", "application/json") }
	for name, c := range map[string]struct {
		change func(*http.Request)
		form   url.Values
		want   int
	}{
		"a form from another instance": {as("ann"), form, 200},
		"another person's form":        {as("bob"), form, 403},
		"no token":                     {as("ann"), url.Values{}, 403},
		"another site":                 {as("ann", "Sec-Fetch-Site", "cross-site"), form, 403},
		"a program":                    {program, url.Values{}, 200},
	} {
		if got, _ := request(a, RoleChange, c.change, c.form); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

func publicAt(t *testing.T, text string) Public {
	t.Helper()
	u, err := url.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return PublicAt(u)
}

func TestThePublicAddressDecidesCookiesAndOrigin(t *testing.T) {
	for _, c := range []struct{ public, origin, cookie string }{
		{"https://Ops.example:443", "https://ops.example", "__Host-x=1; Path=/; Max-Age=60; HttpOnly; Secure; SameSite=Lax"},
		{"https://ops.example/shop/seckill", "https://ops.example", "__Secure-x=1; Path=/shop/seckill; Max-Age=60; HttpOnly; Secure; SameSite=Lax"},
		{"http://[::1]:8080/seckill", "http://[::1]:8080", "x_8080=1; Path=/seckill; Max-Age=60; HttpOnly; SameSite=Lax"},
	} {
		a := testAuth(func(o *AuthOptions) { o.Public = publicAt(t, c.public) })
		w := httptest.NewRecorder()
		a.SetCookie(w, httptest.NewRequest(http.MethodGet, "http://localhost:8642/", nil), "x", "1", time.Minute)
		if got := w.Header().Get("Set-Cookie"); got != c.cookie {
			t.Errorf("%s: %s, want %s", c.public, got, c.cookie)
		}
		for origin, want := range map[string]int{c.origin: 200, "https://other.example": 403} {
			if got, _ := request(a, RoleChange, from("127.0.0.1:1", "Origin", origin, "Authorization", "Bearer "+changeToken, ActorHeader, "ci"), url.Values{}); got != want {
				t.Errorf("%s, a post from %s: %d, want %d", c.public, origin, got, want)
			}
		}
	}
}

func TestServedUnderThePublicPath(t *testing.T) {
	s := New(Options{Public: publicAt(t, "https://ops.example/task")})
	s.Handle("GET /{$}", http.RedirectHandler("/login?next=%2F", http.StatusSeeOther))
	s.Handle("GET /assets/", http.NotFoundHandler())
	s.Handle("GET /tasks/{id}", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { w.Header().Set("Id", r.PathValue("id")) }))
	for path, want := range map[string]string{
		"/task": "/task/login?next=%2F", "/task/": "/task/login?next=%2F", "/": "/task/login?next=%2F", "/task/assets": "/task/assets/",
		"/task/tasks/a%2Fb": "a/b", "/tasks/7": "7",
	} {
		w := httptest.NewRecorder()
		s.http.Handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://ops.example"+path, nil))
		if got := w.Header().Get("Location") + w.Header().Get("Id"); got != want {
			t.Errorf("%s: %d %q, want %q", path, w.Code, got, want)
		}
	}
}
