package admin

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/gorilla/securecookie"
)

// SessionStore is what the instances share about sessions. It may be away at any time.
type SessionStore interface {
	// SessionSecret returns the same secret to every instance.
	SessionSecret(ctx context.Context) (string, error)
	// EndSession notes a sign-out. The note is needless after until.
	EndSession(ctx context.Context, id string, until time.Time) error
	// SessionEnded reports whether there is such a note.
	SessionEnded(ctx context.Context, id string) (bool, error)
}

const (
	sessionCookie = "reconciler_session"
	// storeRest is how long a store that has failed is left alone, so that not every page waits for it.
	storeRest = 10 * time.Second
	// maxEnded bounds the sign-outs in memory. The store has all of them.
	maxEnded = 4096
)

// session is the content of the signed cookie. Its role is that of the key that has signed it.
type session struct {
	ID    string    `json:"id"` // also the token of its forms
	Actor string    `json:"actor"`
	Until time.Time `json:"until"`
}

// sessions remembers what the store has said, so that sessions work while it is down.
type sessions struct {
	store    SessionStore
	patience time.Duration

	mu     sync.Mutex
	secret string // until the store gives its own, one that only this process knows
	shared bool   // the secret is the store's
	failed time.Time
	ended  map[string]time.Time // until when each would have been valid
}

func newSessions(store SessionStore, patience time.Duration) *sessions {
	return &sessions{store: store, patience: patience, secret: rand.Text(), ended: map[string]time.Time{}}
}

// ask calls the store, unless it has failed a moment ago.
func (s *sessions) ask(ctx context.Context, call func(context.Context) error) {
	s.mu.Lock()
	resting := time.Since(s.failed) < storeRest
	s.mu.Unlock()
	if resting {
		return
	}
	// A caller who hangs up must not make the store look as if it were down.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.patience)
	defer cancel()
	if call(ctx) == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failed = time.Now()
}

func (s *sessions) knownSecret() (secret string, shared bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.secret, s.shared
}

// currentSecret fetches the store's secret once.
func (s *sessions) currentSecret(ctx context.Context) (secret string, shared bool) {
	if secret, shared = s.knownSecret(); shared {
		return secret, true
	}
	s.ask(ctx, func(ctx context.Context) error {
		stored, err := s.store.SessionSecret(ctx)
		if err == nil {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.secret, s.shared = stored, true
		}
		return err
	})
	return s.knownSecret()
}

// derive makes a key from the secret and from something that the settings or the proxy give.
func (s *sessions) derive(ctx context.Context, purpose, from string) []byte {
	secret, _ := s.currentSecret(ctx)
	mac := hmac.New(sha256.New, []byte("reconciler "+purpose+" "+secret))
	_, _ = mac.Write([]byte(from)) // hash.Hash never returns an error
	return mac.Sum(nil)
}

// codec signs the sessions of one token. The secret is in the database and the token's hash in the settings, so
// neither alone can forge a session, and a new token ends the sessions of the old one.
func (s *sessions) codec(ctx context.Context, token Token) *securecookie.SecureCookie {
	// The session has its own end.
	return securecookie.New(s.derive(ctx, "session", token.String()), nil).MaxAge(0).SetSerializer(securecookie.JSONEncoder{})
}

// formToken is for an operator who has no session, because the proxy names them.
func (s *sessions) formToken(ctx context.Context, actor string) string {
	return base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(s.derive(ctx, "form", actor))
}

func (s *sessions) hasEnded(ctx context.Context, of session) bool {
	s.mu.Lock()
	_, ended := s.ended[of.ID]
	s.mu.Unlock()
	if ended || !time.Now().Before(of.Until) {
		return true
	}
	s.ask(ctx, func(ctx context.Context) (err error) {
		ended, err = s.store.SessionEnded(ctx, of.ID)
		return err
	})
	if ended {
		s.remember(of)
	}
	return ended
}

func (s *sessions) end(ctx context.Context, of session) error {
	s.remember(of)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.patience)
	defer cancel()
	return s.store.EndSession(ctx, of.ID, of.Until)
}

func (s *sessions) remember(ended session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.ended, func(_ string, until time.Time) bool { return time.Now().After(until) })
	if len(s.ended) < maxEnded {
		s.ended[ended.ID] = ended.Until
	}
}

// ErrSecretUnknown means that sessions hold only in this process for now.
var ErrSecretUnknown = errors.New("the secret of sessions could not be read from PostgreSQL or written to it")

// Prepare fetches the secret of sessions, so that they work if the store goes down before the first request. After
// [ErrSecretUnknown], later requests try again.
func (a *Auth) Prepare(ctx context.Context) error {
	if !a.Open() {
		return nil
	}
	if _, shared := a.sessions.currentSecret(ctx); !shared {
		return ErrSecretUnknown
	}
	return nil
}

// session returns the request's session and its role; [RoleNone] if it has none.
func (a *Auth) session(r *http.Request) (session, Role) {
	// A console at a shorter path of the same host has a cookie of the same name.
	for _, cookie := range r.CookiesNamed(a.CookieName(r, sessionCookie)) {
		for role, token := range a.tokens {
			var s session
			if a.sessions.codec(r.Context(), token).Decode(sessionCookie, cookie.Value, &s) == nil && !a.sessions.hasEnded(r.Context(), s) {
				return s, role
			}
		}
	}
	return session{}, RoleNone
}

// SignIn opens a session in the name of actor, or returns an HTTP status and why not. The request must have passed
// [Auth.SameOrigin].
func (a *Auth) SignIn(w http.ResponseWriter, r *http.Request, token, actor string) (status int, err error) {
	actor = strings.TrimSpace(actor)
	switch {
	case a.opts.Proxy.bypassed(r):
		return http.StatusForbidden, ErrBypassed
	case !validActor(actor):
		return http.StatusBadRequest, ErrNoActor
	}
	role, err := a.roleOf(strings.TrimSpace(token))
	if err != nil {
		return statusOf(err), err
	}
	value, err := a.sessions.codec(r.Context(), a.tokens[role]).Encode(sessionCookie, session{rand.Text(), actor, time.Now().Add(a.opts.SessionTime)})
	if err != nil {
		return http.StatusInternalServerError, fmt.Errorf("sign the session: %w", err)
	}
	a.SetCookie(w, r, sessionCookie, value, a.opts.SessionTime)
	return 0, nil
}

// SignOut ends the caller's session. After an error the browser is signed out, but other instances would still take
// a copy of its cookie.
func (a *Auth) SignOut(w http.ResponseWriter, r *http.Request) error {
	a.SetCookie(w, r, sessionCookie, "", -time.Second)
	if s, role := a.session(r); role != RoleNone {
		return a.sessions.end(r.Context(), s)
	}
	return nil
}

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
