package admin

import (
	"net"
	"net/http"
	"net/url"
	"strings"
)

// Public is the address at which operators reach the server through a proxy. The zero value says that there is none.
//
// Handlers know only their own paths, such as /tasks. The server takes the public path off requests and puts it
// before redirects.
type Public struct {
	scheme, host, port string // the port is empty if it is the scheme's own
	path               string
}

// PublicAt reads an address whose path does not end in a slash. nil gives the zero value.
func PublicAt(u *url.URL) Public {
	if u == nil {
		return Public{}
	}
	p := Public{scheme: u.Scheme, host: strings.ToLower(u.Hostname()), port: u.Port(), path: u.Path}
	if p.scheme == "https" && p.port == "443" || p.scheme == "http" && p.port == "80" {
		p.port = ""
	}
	return p
}

// Path is what stands before every path in a browser, such as /seckill. It may be empty.
func (p Public) Path() string { return p.path }

func (p Public) given() bool { return p.host != "" }

// origin is the address as a browser writes it in the header Origin.
func (p Public) origin() string {
	return p.scheme + "://" + strings.TrimSuffix(net.JoinHostPort(p.host, p.port), ":")
}

// ownPath takes the public path off. A path without it stays as it is: it comes from a probe, a tunnel, or a proxy
// that has taken it off already.
func (p Public) ownPath(path string) string {
	switch rest, found := strings.CutPrefix(path, p.path); {
	case found && rest == "" && path != "":
		return "/"
	case found && strings.HasPrefix(rest, "/"):
		return rest
	default:
		return path
	}
}

func (p Public) ownURL(u url.URL) *url.URL {
	u.Path, u.RawPath = p.ownPath(u.Path), p.ownPath(u.RawPath)
	return &u
}

// Referrer returns the path and query of our page that the request came from, or "/".
func (p Public) Referrer(r *http.Request) string {
	from, err := url.Parse(r.Referer())
	if err != nil || from.Host != r.Host && PublicAt(from).origin() != p.origin() {
		return "/"
	}
	return p.ownURL(*from).RequestURI()
}

// mount serves next both under the public path and at the root.
func (p Public) mount(next http.Handler) http.Handler {
	if p.path == "" {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		own := *r
		own.URL = p.ownURL(*r.URL)
		next.ServeHTTP(redirectUnder{w, p.path}, &own)
	})
}

// redirectUnder puts a path before every redirect, including those that [http.ServeMux] makes by itself.
type redirectUnder struct {
	http.ResponseWriter

	path string
}

func (w redirectUnder) WriteHeader(status int) {
	if to := w.Header().Get("Location"); strings.HasPrefix(to, "/") {
		w.Header().Set("Location", w.path+to)
	}
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap serves [http.ResponseController].
func (w redirectUnder) Unwrap() http.ResponseWriter { return w.ResponseWriter }
