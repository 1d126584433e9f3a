package admin

import (
	"context"
	"crypto/sha256"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

// store stands for PostgreSQL. The tests of the console use the real one.
type store struct {
	secret string
	ended  map[string]bool
	err    error
	asked  int
}

func newStore(secret string) *store { return &store{secret: secret, ended: map[string]bool{}} }

func (s *store) SessionSecret(context.Context) (string, error) {
	s.asked++
	return s.secret, s.err
}

func (s *store) EndSession(_ context.Context, id string, _ time.Time) error {
	s.ended[id] = s.err == nil
	return s.err
}

func (s *store) SessionEnded(_ context.Context, id string) (bool, error) {
	s.asked++
	return s.err == nil && s.ended[id], s.err
}

func on(s *store) func(*AuthOptions) { return func(o *AuthOptions) { o.Store = s } }

func roleAt(a *Auth, c *http.Cookie) Role {
	_, caller := request(a, RoleRead, func(r *http.Request) { r.AddCookie(c) }, nil)
	return caller.Role
}

func signOut(a *Auth, c *http.Cookie) error {
	r := httptest.NewRequest(http.MethodPost, "http://localhost:8642/logout", nil)
	r.AddCookie(c)
	return a.SignOut(httptest.NewRecorder(), r)
}

func TestSessionsAreShared(t *testing.T) {
	first := testAuth()
	reading, _ := signIn(t, first, readToken, "bob")
	changing, _ := signIn(t, first, changeToken, "alice")
	for name, c := range map[string]struct {
		other            *Auth
		reader, operator Role
	}{
		"the same settings and database": {testAuth(), RoleRead, RoleChange},
		"another database":               {testAuth(on(newStore("another"))), RoleNone, RoleNone},
		"a new change token":             {testAuth(func(o *AuthOptions) { o.Change = sha256.Sum256([]byte("new")) }), RoleRead, RoleNone},
		"no read token any more":         {testAuth(func(o *AuthOptions) { o.Read = Token{} }), RoleNone, RoleChange},
	} {
		if reader, operator := roleAt(c.other, reading), roleAt(c.other, changing); reader != c.reader || operator != c.operator {
			t.Errorf("%s: roles %d and %d, want %d and %d", name, reader, operator, c.reader, c.operator)
		}
	}
}

func TestSessionsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shared := newStore("drawn once")
		first, second := testAuth(on(shared)), testAuth(on(shared))
		stays, _ := signIn(t, first, readToken, "bob")
		leaves, _ := signIn(t, first, readToken, "eve")
		if err := signOut(first, leaves); err != nil || roleAt(first, leaves) != RoleNone || roleAt(second, leaves) != RoleNone {
			t.Errorf("the cookie counts after the sign-out: %v", err)
		}
		time.Sleep(59 * time.Minute)
		if roleAt(second, stays) != RoleRead {
			t.Error("the session ended early")
		}
		time.Sleep(2 * time.Minute)
		if roleAt(second, stays) != RoleNone {
			t.Error("the session outlasts its time")
		}
		later, _ := signIn(t, first, readToken, "eve")
		if err := signOut(first, later); err != nil || len(first.sessions.ended) != 1 {
			t.Errorf("%d sign-outs are remembered, want only the one that has not run out: %v", len(first.sessions.ended), err)
		}
	})
}

func TestSessionsWhileTheStoreIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shared := newStore("drawn once")
		first, second, late := testAuth(on(shared)), testAuth(on(shared)), testAuth(on(shared))
		if err := errors.Join(first.Prepare(t.Context()), second.Prepare(t.Context())); err != nil {
			t.Fatal(err)
		}
		shared.err, shared.asked = errors.New("away"), 0
		cookie, _ := signIn(t, first, changeToken, "alice")
		for range 10 {
			if roleAt(second, cookie) != RoleChange {
				t.Fatal("the session does not hold on the other instance")
			}
		}
		if shared.asked != 2 {
			t.Errorf("the store was asked %d times, want once by each instance", shared.asked)
		}
		if err := signOut(first, cookie); err == nil || roleAt(first, cookie) != RoleNone {
			t.Errorf("a sign-out must hold here, and say that it holds nowhere else: %v", err)
		}

		if err := late.Prepare(t.Context()); !errors.Is(err, ErrSecretUnknown) {
			t.Errorf("without the secret: %v", err)
		}
		own, _ := signIn(t, late, readToken, "bob")
		other, _ := signIn(t, first, readToken, "bob")
		if roleAt(late, own) != RoleRead || roleAt(late, other) != RoleNone {
			t.Error("an instance without the secret must take its own sessions, and only those")
		}
		shared.err = nil
		time.Sleep(storeRest)
		if roleAt(late, other) != RoleRead {
			t.Error("the secret is not fetched once the store is back")
		}
	})
}
