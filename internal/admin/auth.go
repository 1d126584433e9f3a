package admin

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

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
	// Secure marks cookies for encrypted connections only.
	Secure bool
}

// Auth admits callers: programs by a bearer token with each request, browsers
// by a session that a token opens. Sessions are kept in memory, so that a
// restart, like a sign-out, ends them. It is safe for concurrent use.
type Auth struct {
	opts   AuthOptions
	cross  *http.CrossOriginProtection
	failed *rate.Limiter // counts the wrong tokens of all callers

	mu       sync.Mutex
	sessions map[[sha256.Size]byte]*session // by the hash of the cookie's value
}

// NewAuth makes an Auth without sessions.
func NewAuth(o AuthOptions) *Auth {
	return &Auth{
		opts: o, cross: http.NewCrossOriginProtection(),
		failed:   rate.NewLimiter(wrongPerSecond, wrongBurst),
		sessions: map[[sha256.Size]byte]*session{},
	}
}

const (
	wrongPerSecond = 1
	wrongBurst     = 20
	maxSessions    = 256
	sessionCookie  = "reconciler_session"
	// ActorHeader names the person behind a program's change, for the audit trail.
	ActorHeader = "Reconciler-Actor"
	// FormToken is the field of a form that proves that it is one of ours.
	FormToken     = "form_token"
	maxActorBytes = 128
)

type session struct {
	Caller
	until time.Time
}

// Caller is who makes a request.
type Caller struct {
	Role  Role
	Actor string // empty for a program that only reads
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
	ErrNoActor       = fmt.Errorf("say who makes the change: header %s with a name of at most %d characters", ActorHeader, maxActorBytes)
)

// Require lets requests through whose caller has the role. Requests that change
// something must come from this site, and from a form of the caller's session
// or with a bearer token and [ActorHeader]. deny answers the others.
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
		next.ServeHTTP(w, r)
	})
}

func (a *Auth) admit(r *http.Request, role Role) (Caller, int, error) {
	changes := r.Method != http.MethodGet && r.Method != http.MethodHead
	if err := a.cross.Check(r); err != nil {
		return Caller{}, http.StatusForbidden, ErrCrossOrigin
	}
	token, bearer := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	if bearer {
		caller := Caller{Actor: r.Header.Get(ActorHeader)}
		var err error
		if caller.Role, err = a.roleOf(token); err != nil {
			return Caller{}, statusOf(err), err
		}
		switch {
		case caller.Role < role:
			return Caller{}, http.StatusForbidden, ErrRole
		case changes && !validActor(caller.Actor):
			return Caller{}, http.StatusBadRequest, ErrNoActor
		}
		return caller, 0, nil
	}
	s := a.session(r)
	switch {
	case s == nil:
		return Caller{}, http.StatusUnauthorized, ErrNoCredentials
	case s.Role < role:
		return Caller{}, http.StatusForbidden, ErrRole
	case changes && subtle.ConstantTimeCompare([]byte(r.PostFormValue(FormToken)), []byte(s.FormToken)) != 1:
		return Caller{}, http.StatusForbidden, ErrForm
	}
	return s.Caller, 0, nil
}

func statusOf(err error) int {
	if errors.Is(err, ErrTooMany) {
		return http.StatusTooManyRequests
	}
	return http.StatusUnauthorized
}

// roleOf returns the role of a token. Too many wrong tokens get [ErrTooMany].
func (a *Auth) roleOf(token string) (Role, error) {
	hashed := sha256.Sum256([]byte(token))
	role := RoleNone
	if a.opts.Read != (Token{}) && subtle.ConstantTimeCompare(hashed[:], a.opts.Read[:]) == 1 {
		role = RoleRead
	}
	if a.opts.Change != (Token{}) && subtle.ConstantTimeCompare(hashed[:], a.opts.Change[:]) == 1 {
		role = RoleChange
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
	return name != "" && len(name) <= maxActorBytes && !strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r == 0x7f })
}

// session is the caller's session, nil if there is none.
func (a *Auth) session(r *http.Request) *session {
	cookie, err := r.Cookie(a.CookieName(r, sessionCookie))
	if err != nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	key := sha256.Sum256([]byte(cookie.Value))
	s := a.sessions[key]
	if s != nil && !time.Now().Before(s.until) {
		delete(a.sessions, key)
		return nil
	}
	return s
}

// SignIn opens a session in the name of actor, or returns an HTTP status and why not. The request must have passed
// [Auth.SameOrigin].
func (a *Auth) SignIn(w http.ResponseWriter, r *http.Request, token, actor string) (status int, err error) {
	actor = strings.TrimSpace(actor)
	if !validActor(actor) {
		return http.StatusBadRequest, ErrNoActor
	}
	role, err := a.roleOf(strings.TrimSpace(token))
	if err != nil {
		return statusOf(err), err
	}
	value := rand.Text()
	a.keep(sha256.Sum256([]byte(value)), &session{Caller{role, actor, rand.Text()}, time.Now().Add(a.opts.SessionTime)})
	a.SetCookie(w, r, sessionCookie, value, a.opts.SessionTime)
	return 0, nil
}

// keep adds a session, and drops the oldest if there are too many.
func (a *Auth) keep(key [sha256.Size]byte, s *session) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for len(a.sessions) >= maxSessions {
		var oldest [sha256.Size]byte
		var until time.Time
		for k, other := range a.sessions {
			if until.IsZero() || other.until.Before(until) {
				oldest, until = k, other.until
			}
		}
		delete(a.sessions, oldest)
	}
	a.sessions[key] = s
}

// SignOut ends the caller's session.
func (a *Auth) SignOut(w http.ResponseWriter, r *http.Request) {
	if cookie, err := r.Cookie(a.CookieName(r, sessionCookie)); err == nil {
		a.mu.Lock()
		delete(a.sessions, sha256.Sum256([]byte(cookie.Value)))
		a.mu.Unlock()
	}
	a.SetCookie(w, r, sessionCookie, "", -time.Second)
}

// CookieName adds the port, because browsers send a host's cookies to all its ports and two tunnels may lead to two
// consoles. Over TLS, the prefix keeps other hosts of the domain from setting the cookie.
func (a *Auth) CookieName(r *http.Request, name string) string {
	if _, port, err := net.SplitHostPort(r.Host); err == nil {
		name += "_" + port
	}
	if a.opts.Secure {
		name = "__Host-" + name
	}
	return name
}

// SetCookie sets an HttpOnly cookie; a negative time removes it. SameSite=Lax lets a link in an alert open its page.
func (a *Auth) SetCookie(w http.ResponseWriter, r *http.Request, name, value string, keep time.Duration) {
	http.SetCookie(w, &http.Cookie{ //nolint:gosec // Secure where the server has TLS: without it, on a loopback address, no browser would keep the cookie
		Name: a.CookieName(r, name), Value: value, Path: "/", MaxAge: int(keep.Seconds()),
		HttpOnly: true, Secure: a.opts.Secure, SameSite: http.SameSiteLaxMode,
	})
}

// Open reports whether any token is configured. Without one nobody can sign in.
func (a *Auth) Open() bool {
	return a.opts.Read != (Token{}) || a.opts.Change != (Token{})
}
