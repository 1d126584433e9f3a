package config

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
)

// publicPath leaves out what a proxy, a cookie's path or a browser would write differently.
var publicPath = regexp.MustCompile(`^(/[A-Za-z0-9_~-][A-Za-z0-9._~-]*)*$`)

// Public returns admin.public_url without a slash at its end, so that a page's path can be appended.
// It is nil if the setting is empty.
func (a Admin) Public() (*url.URL, error) {
	if a.PublicURL == "" {
		return nil, nil
	}
	u, err := url.Parse(strings.TrimSuffix(a.PublicURL, "/"))
	switch { // the value is not quoted: it may hold a password
	case err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https":
		return nil, errors.New("want an address such as https://ops.example.com/seckill")
	case u.User != nil || strings.ContainsAny(a.PublicURL, "?#"):
		return nil, errors.New("must have no user, password, query or fragment: want an address such as https://ops.example.com/seckill")
	case !publicPath.MatchString(u.EscapedPath()):
		return nil, errors.New("its path may have only letters, digits and . _ ~ - between single slashes, and no part may begin with a dot")
	}
	return u, nil
}

func (k *checker) admin(a Admin) {
	k.positive("admin.check_timeout", a.CheckTimeout)
	k.positive("admin.session_time", a.SessionTime)
	k.tokenHash("admin.read_token_sha256", a.ReadTokenSHA256)
	k.tokenHash("admin.change_token_sha256", a.ChangeTokenSHA256)
	if a.ReadTokenSHA256 != "" && strings.EqualFold(a.ReadTokenSHA256, a.ChangeTokenSHA256) {
		k.failf("admin.change_token_sha256", "is the same as admin.read_token_sha256: every reader could change everything")
	}
	if (a.TLSCertFile == "") != (a.TLSKeyFile == "") {
		k.failf("admin.tls_cert_file", "and admin.tls_key_file must be set together")
	}
	if _, err := a.Public(); err != nil {
		k.failf("admin.public_url", "%w", err)
	}
	for _, h := range a.AllowedHosts {
		if strings.ContainsAny(h, ":/ ") {
			k.failf("admin.allowed_hosts", "%q is not a host name without a port", h)
		}
	}
	k.trustedProxy(a.TrustedProxy)
	if a.Listen != "" {
		k.listen(a)
	}
}

func (k *checker) listen(a Admin) {
	host, _, err := splitHostPort(a.Listen)
	if err != nil {
		k.failf("admin.listen", "%q is not host:port: %w", a.Listen, err)
		return
	}
	if !a.AllowRemote && !isLoopback(host) {
		k.failf("admin.listen", "%s can be reached from other machines, and metrics need no token: "+
			"use a loopback address such as 127.0.0.1, or set admin.allow_remote", a.Listen)
	}
	if isLoopback(host) || a.TLSCertFile != "" || a.ReadTokenSHA256+a.ChangeTokenSHA256 == "" {
		return
	}
	if len(a.TrustedProxy.Addresses) == 0 {
		k.failf("admin.tls_cert_file", "is needed, as tokens would go over the network in the clear: "+
			"give a certificate, listen on a loopback address such as 127.0.0.1, name the proxy that terminates TLS in admin.trusted_proxy.addresses, "+
			"or delete admin.change_token_sha256 and admin.read_token_sha256 if nobody needs a token")
	} else if public, err := a.Public(); err == nil && (public == nil || public.Scheme != "https") {
		k.failf("admin.public_url", "must be the proxy's https address, as tokens would otherwise reach the proxy in the clear")
	}
}

// Networks returns the proxy's addresses, each as a network.
func (p TrustedProxy) Networks() ([]netip.Prefix, error) {
	networks := make([]netip.Prefix, len(p.Addresses))
	for i, text := range p.Addresses {
		network, err := netip.ParsePrefix(text)
		if single, errSingle := netip.ParseAddr(text); errSingle == nil {
			network, err = single.Unmap().Prefix(single.Unmap().BitLen())
		}
		if err != nil {
			return nil, fmt.Errorf("%q is not an IP address or a network such as 10.0.4.0/28", text)
		}
		if network.Bits() == 0 {
			return nil, fmt.Errorf("%s would trust every machine: name the proxy's own addresses", text)
		}
		networks[i] = network
	}
	return networks, nil
}

var headerName = regexp.MustCompile(`^[A-Za-z0-9_-]*$`)

func (k *checker) trustedProxy(p TrustedProxy) {
	const path = "admin.trusted_proxy."
	if _, err := p.Networks(); err != nil {
		k.failf(path+"addresses", "%w", err)
	}
	for _, h := range [][2]string{{"user_header", p.UserHeader}, {"role_header", p.RoleHeader}} {
		if !headerName.MatchString(h[1]) {
			k.failf(path+h[0], "%q is not the name of a header", h[1])
		}
	}
	switch {
	case (p.UserHeader == "") != (p.RoleHeader == ""):
		k.failf(path+"user_header", "and %srole_header must be set together", path)
	case p.UserHeader != "" && len(p.Addresses) == 0:
		k.failf(path+"addresses", "is empty, so user_header would never be trusted: name the proxy's addresses")
	}
}

var sha256Hex = regexp.MustCompile(`^[0-9a-fA-F]{64}$`)

func (k *checker) tokenHash(path, text string) {
	if text != "" && !sha256Hex.MatchString(text) {
		k.failf(path, "want the 64 hexadecimal digits that `reconciler config token` prints, and not the token itself")
	}
}

func isLoopback(host string) bool {
	if host == "localhost" {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.IsLoopback()
}
