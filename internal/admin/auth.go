package admin

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"mime"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/time/rate"
)

// Role is what a caller may do. A higher one includes the lower.
type Role int

// The roles.
const (
	RoleNone   Role = iota
	RoleRead        // see everything
	RoleChange      // and change what an operator may change
)

// Token is the SHA-256 of a secret. The secret has at least 128 random bits, so it needs no slow hash.
type Token [sha256.Size]byte

// ParseToken reads a hashed token, as `reconciler config token` prints it.
func ParseToken(text string) (Token, error) {
	raw, err := hex.DecodeString(text)
	if err != nil || len(raw) != sha256.Size {
		return Token{}, fmt.Errorf("want the SHA-256 of a token, %d hexadecimal digits", 2*sha256.Size)
	}
	return Token(raw), nil
}

// NewToken draws a token and returns it with its hash.
func NewToken() (token string, hashed Token) {
	token = rand.Text()
	return token, sha256.Sum256([]byte(token))
}

// String is the hash as [ParseToken] reads it.
func (t Token) String() string { return hex.EncodeToString(t[:]) }

// AuthOptions say who may do what.
type AuthOptions struct {
	// Read and Change are hashed tokens; the zero one admits nobody.
	Read, Change Token
	// SessionTime is how long a browser stays signed in.
	SessionTime time.Duration
	// Secure says that the server itself speaks TLS.
	Secure bool
	// Public is where browsers come from; it decides the cookies' path and overrules Secure.
	Public Public
	// Proxy may name callers in place of a token.
	Proxy Proxy
	// Store lets all instances take the same sessions.
	Store SessionStore
	// Patience is how long a request waits for Store; 0 means 2 s.
	Patience time.Duration
}

// Auth admits callers: those whom the trusted proxy names, programs by a bearer token with each request, and browsers
// by a session that a token opens. It is safe for concurrent use.
type Auth struct {
	opts     AuthOptions
	tokens   map[Role]Token // those that are configured
	cross    *http.CrossOriginProtection
	failed   *rate.Limiter // counts the wrong tokens of all callers
	sessions *sessions
}

// NewAuth makes an Auth that has not asked its store yet.
func NewAuth(o AuthOptions) *Auth {
	a := &Auth{
		opts: o, tokens: map[Role]Token{RoleRead: o.Read, RoleChange: o.Change}, cross: http.NewCrossOriginProtection(),
		failed:   rate.NewLimiter(wrongPerSecond, wrongBurst),
		sessions: newSessions(o.Store, cmp.Or(o.Patience, 2*time.Second)),
	}
	maps.DeleteFunc(a.tokens, func(_ Role, t Token) bool { return t == Token{} })
	if o.Public.given() {
		_ = a.cross.AddTrustedOrigin(o.Public.origin()) // it is made of the parts of a parsed address
	}
	return a
}

// Public is the address that the options gave.
func (a *Auth) Public() Public { return a.opts.Public }

const (
	wrongPerSecond = 1
	wrongBurst     = 20
	// ActorHeader names the operator behind a program's change, for the audit trail.
	ActorHeader = "Reconciler-Actor"
	// FormToken is the field of a form that proves that it is one of ours.
	FormToken      = "form_token"
	maxActorLength = 128
)

// Caller is who makes a request.
type Caller struct {
	Role  Role
	Actor string // empty for a program that only reads
	// Verified says that the trusted proxy gave the name. Other callers name themselves.
	Verified bool
	// FormToken goes into the forms of a page; empty for a program.
	FormToken string
}

type callerKey struct{}

// CallerOf is who makes the request that ctx belongs to.
func CallerOf(ctx context.Context) Caller {
	c, _ := ctx.Value(callerKey{}).(Caller)
	return c
}

// Errors of a request that is not admitted.
var (
	ErrNoCredentials = errors.New("no token: send it as Authorization: Bearer …, or sign in")
	ErrWrongToken    = errors.New("the token is wrong")
	ErrTooMany       = errors.New("too many wrong tokens: wait a while")
	ErrRole          = errors.New("this token is read-only: use the change token")
	ErrForm          = errors.New("the form belongs to another session: load the page again")
	ErrCrossOrigin   = errors.New("a request from another site is refused")
	ErrProxyRole     = errors.New("the roles that your sign-in gave you do not permit this: ask for one of admin.trusted_proxy.read_roles, or of change_roles to change things")
	ErrProxyName     = fmt.Errorf("the proxy must set admin.trusted_proxy.user_header to one name of at most %d characters, and role_header to one line, in place of what the client sent", maxActorLength)
	ErrBypassed      = errors.New("this connection is not encrypted and does not come from admin.trusted_proxy.addresses: use admin.public_url")
	ErrTooLarge      = fmt.Errorf("the request is larger than %d MiB, so nothing was changed", maxBodyBytes>>20)
	ErrNoActor       = fmt.Errorf("say who makes the change: header %s with a name of at most %d characters", ActorHeader, maxActorLength)
)

// Require lets requests through whose caller has the role. Requests that change
// something must come from this site, and either from one of the caller's forms or from
// a program that has a name. deny answers the others.
func (a *Auth) Require(role Role, next http.Handler, deny func(w http.ResponseWriter, r *http.Request, status int, err error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		caller, status, err := a.admit(r, role)
		if err != nil {
			deny(w, r, status, err)
			return
		}
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), callerKey{}, caller)))
	})
}

// SameOrigin refuses cross-site posts to pages that need no role.
func (a *Auth) SameOrigin(next http.Handler, deny func(w http.ResponseWriter, r *http.Request, status int, err error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := a.cross.Check(r); err != nil {
			deny(w, r, http.StatusForbidden, ErrCrossOrigin)
			return
		}
		if err := readForm(r); err != nil {
			deny(w, r, statusOf(err), err)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// readForm refuses a form that is too large. Without that, all its fields would seem to be empty.
func readForm(r *http.Request) error {
	var err error
	switch {
	case r.Method != http.MethodPost:
	case hasType(r, "application/x-www-form-urlencoded"):
		err = r.ParseForm()
	case hasType(r, "multipart/form-data"):
		err = r.ParseMultipartForm(maxBodyBytes) //nolint:gosec // the server limits bodies to this size, so no upload reaches the disk
	}
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		return ErrTooLarge
	}
	return nil
}

func (a *Auth) admit(r *http.Request, role Role) (Caller, int, error) {
	if err := a.cross.Check(r); err != nil {
		return Caller{}, http.StatusForbidden, ErrCrossOrigin
	}
	caller, err := a.identify(r)
	if err == nil {
		err = readForm(r)
	}
	if err == nil {
		err = permit(r, caller, role)
	}
	if err != nil {
		return Caller{}, statusOf(err), err
	}
	return caller, 0, nil
}

// identify asks the proxy first, since a single sign-on may pass on a bearer token of its own.
func (a *Auth) identify(r *http.Request) (Caller, error) {
	if a.opts.Proxy.names(r) {
		caller, err := a.opts.Proxy.caller(r)
		caller.FormToken = a.sessions.formToken(r.Context(), caller.Actor)
		return caller, err
	}
	if a.opts.Proxy.bypassed(r) {
		return Caller{}, ErrBypassed
	}
	if token, bearer := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer "); bearer {
		role, err := a.roleOf(token)
		return Caller{Role: role, Actor: r.Header.Get(ActorHeader)}, err
	}
	s, role := a.session(r)
	if role == RoleNone {
		return Caller{}, ErrNoCredentials
	}
	return Caller{Role: role, Actor: s.Actor, FormToken: s.ID}, nil
}

func permit(r *http.Request, caller Caller, role Role) error {
	switch {
	case caller.Role < role && caller.Verified:
		return ErrProxyRole
	case caller.Role < role:
		return ErrRole
	case r.Method == http.MethodGet || r.Method == http.MethodHead:
		return nil
	case role == RoleChange && !validActor(caller.Actor): // a lookup is a POST only to keep a user id out of the URL
		return ErrNoActor
	case caller.FormToken == "" || caller.Verified && hasType(r, "application/json"): // a program: no form can send JSON
		return nil
	case subtle.ConstantTimeCompare([]byte(r.PostFormValue(FormToken)), []byte(caller.FormToken)) != 1:
		return ErrForm
	}
	return nil
}

func hasType(r *http.Request, contentType string) bool {
	kind, _, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	return err == nil && kind == contentType
}

func statusOf(err error) int {
	switch {
	case errors.Is(err, ErrNoCredentials), errors.Is(err, ErrWrongToken):
		return http.StatusUnauthorized
	case errors.Is(err, ErrTooLarge):
		return http.StatusRequestEntityTooLarge
	case errors.Is(err, ErrTooMany):
		return http.StatusTooManyRequests
	case errors.Is(err, ErrNoActor), errors.Is(err, ErrProxyName):
		return http.StatusBadRequest
	default:
		return http.StatusForbidden
	}
}

// roleOf returns the role of a token. Too many wrong tokens get [ErrTooMany].
func (a *Auth) roleOf(token string) (Role, error) {
	hashed := sha256.Sum256([]byte(token))
	role := RoleNone
	for its, known := range a.tokens {
		if subtle.ConstantTimeCompare(hashed[:], known[:]) == 1 {
			role = max(role, its)
		}
	}
	switch {
	case role != RoleNone:
		return role, nil
	case a.failed.Allow():
		return RoleNone, ErrWrongToken
	default:
		return RoleNone, ErrTooMany
	}
}

func validActor(name string) bool {
	return name != "" && utf8.RuneCountInString(name) <= maxActorLength && !strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r == 0x7f })
}

// Open reports whether anybody can get in: by a token, or by the proxy's word.
func (a *Auth) Open() bool { return len(a.tokens) > 0 || a.opts.Proxy.UserHeader != "" }

// HasTokens reports whether anybody can sign in with a token.
func (a *Auth) HasTokens() bool { return len(a.tokens) > 0 }

// Named reports whether the proxy names the request's caller, who then needs no sign-in.
func (a *Auth) Named(r *http.Request) bool { return a.opts.Proxy.names(r) }

// Proxy is the reverse proxy whose word counts. The zero value trusts nobody.
type Proxy struct {
	// Addresses are where its connections come from.
	Addresses []netip.Prefix
	// UserHeader names the operator that it has signed in; empty: it only ends TLS.
	UserHeader string
	// RoleHeader lists that operator's roles or groups in one line, with commas between them.
	RoleHeader string
	// ReadRoles and ChangeRoles are the entries of that list that give [RoleRead] and [RoleChange].
	ReadRoles, ChangeRoles []string
}

// peer is the other end of the connection. Headers such as X-Forwarded-For never count: anybody can send them.
func peer(r *http.Request) netip.Addr {
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // the zero address is in no network
	return from.Addr().Unmap().WithZone("")
}

func (p Proxy) sent(r *http.Request) bool {
	return slices.ContainsFunc(p.Addresses, func(network netip.Prefix) bool { return network.Contains(peer(r)) })
}

// names reports whether the request comes from the proxy and has its user header.
func (p Proxy) names(r *http.Request) bool {
	return p.UserHeader != "" && r.Header.Get(p.UserHeader) != "" && p.sent(r)
}

// caller is the operator whom the proxy names.
func (p Proxy) caller(r *http.Request) (Caller, error) {
	// A second line of either header means that the proxy has added its own to one that the client sent.
	names := r.Header.Values(p.UserHeader)
	if len(names) != 1 || !validActor(names[0]) || len(r.Header.Values(p.RoleHeader)) > 1 {
		return Caller{}, ErrProxyName
	}
	caller := Caller{Actor: names[0], Verified: true}
	for role := range strings.SplitSeq(r.Header.Get(p.RoleHeader), ",") {
		switch role = strings.TrimSpace(role); {
		case role == "": // an empty entry in the settings must not match an operator who has no role
		case slices.Contains(p.ChangeRoles, role):
			caller.Role = RoleChange
		case slices.Contains(p.ReadRoles, role):
			caller.Role = max(caller.Role, RoleRead)
		}
	}
	return caller, nil
}

// bypassed reports whether a request has crossed the network unencrypted, and not from the proxy that ends TLS.
// Without a proxy, the settings permit no such request to carry a token.
func (p Proxy) bypassed(r *http.Request) bool {
	return len(p.Addresses) > 0 && r.TLS == nil && !peer(r).IsLoopback() && !p.sent(r)
}
