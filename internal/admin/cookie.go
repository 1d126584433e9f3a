package admin

import (
	"cmp"
	"net"
	"net/http"
	"time"
)

// CookieName adds the port, because browsers send a host's cookies to all its ports and two tunnels may lead to two
// consoles. Over TLS it adds the strongest prefix that the cookie's path permits: __Host- keeps other hosts of the
// domain from setting the cookie, and __Secure- keeps unencrypted pages from it.
func (a *Auth) CookieName(r *http.Request, name string) string {
	_, port, _ := net.SplitHostPort(r.Host) // empty if there is none
	if a.opts.Public.given() {
		port = a.opts.Public.port // a proxy may send each instance its own address as the host
	}
	if port != "" {
		name += "_" + port
	}
	switch {
	case !a.secure():
		return name
	case a.CookiePath() == "/":
		return "__Host-" + name
	default:
		return "__Secure-" + name
	}
}

// CookiePath keeps cookies from the other applications behind the same proxy.
func (a *Auth) CookiePath() string { return cmp.Or(a.opts.Public.path, "/") }

// secure reports whether browsers come over TLS.
func (a *Auth) secure() bool {
	if a.opts.Public.given() {
		return a.opts.Public.scheme == "https"
	}
	return a.opts.Secure
}

// SetCookie sets an HttpOnly cookie; a negative time removes it. SameSite=Lax lets a link in an alert open its page.
func (a *Auth) SetCookie(w http.ResponseWriter, r *http.Request, name, value string, keep time.Duration) {
	http.SetCookie(w, &http.Cookie{ //nolint:gosec // Secure where browsers come over TLS: without it, on a loopback address, not every browser would keep the cookie
		Name: a.CookieName(r, name), Value: value, Path: a.CookiePath(), MaxAge: int(keep.Seconds()),
		HttpOnly: true, Secure: a.secure(), SameSite: http.SameSiteLaxMode,
	})
}
