package console

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/admin"
	"github.com/seckill/reconciler/internal/config"
)

// NewAuth builds the access rules from the settings. store lets all instances take the same sessions.
func NewAuth(c config.Admin, store admin.SessionStore) (*admin.Auth, error) {
	read, errRead := parseToken("admin.read_token_sha256", c.ReadTokenSHA256)
	change, errChange := parseToken("admin.change_token_sha256", c.ChangeTokenSHA256)
	public, errPublic := c.Public()
	p := c.TrustedProxy
	networks, errProxy := p.Networks()
	if err := errors.Join(errRead, errChange, errPublic, errProxy); err != nil {
		return nil, err
	}
	return admin.NewAuth(admin.AuthOptions{
		Read: read, Change: change, SessionTime: c.SessionTime, Secure: c.TLSCertFile != "", Public: admin.PublicAt(public),
		Proxy: admin.Proxy{Addresses: networks, UserHeader: p.UserHeader, RoleHeader: p.RoleHeader, ReadRoles: p.ReadRoles, ChangeRoles: p.ChangeRoles},
		Store: store, Patience: c.CheckTimeout,
	}), nil
}

func parseToken(path, text string) (admin.Token, error) {
	if text == "" {
		return admin.Token{}, nil
	}
	token, err := admin.ParseToken(text)
	if err != nil {
		return token, fmt.Errorf("%s: %w", path, err)
	}
	return token, nil
}

func (c *Console) loginPage(w http.ResponseWriter, r *http.Request) {
	next := localPath(r.URL.Query().Get("next"))
	if c.Auth.Named(r) {
		http.Redirect(w, r, next, http.StatusSeeOther) //nolint:gosec,nolintlint // localPath leads nowhere else
		return
	}
	c.render(w, r, http.StatusOK, "login", map[string]any{"Next": next, "Auth": c.Auth})
}

func (c *Console) login(w http.ResponseWriter, r *http.Request) {
	next := localPath(r.PostFormValue("next"))
	status, err := c.Auth.SignIn(w, r, r.PostFormValue("token"), r.PostFormValue("actor"))
	if err != nil {
		c.noteWrongToken(r, err)
		c.render(w, r, status, "login", map[string]any{"Next": next, "Auth": c.Auth, "Error": describeError(err), "Actor": r.PostFormValue("actor")})
		return
	}
	c.Log.Info("somebody signed in to the console", "actor", strings.TrimSpace(r.PostFormValue("actor")), "from", r.RemoteAddr)
	http.Redirect(w, r, next, http.StatusSeeOther) //nolint:gosec,nolintlint // localPath leads nowhere else
}

// noteWrongToken logs the attempt without the token. Rate-limited attempts would flood the log and are left out.
func (c *Console) noteWrongToken(r *http.Request, err error) {
	if errors.Is(err, admin.ErrWrongToken) {
		c.Log.Warn("a wrong token was refused", "path", r.URL.Path, "from", r.RemoteAddr)
	}
}

func (c *Console) logout(w http.ResponseWriter, r *http.Request) {
	if err := c.Auth.SignOut(w, r); err != nil {
		c.Log.Warn("a browser has signed out, but the other instances were not told: they take a copy of its cookie until admin.session_time has passed or the token is replaced", "error", err)
	}
	http.Redirect(w, r, "/login", http.StatusSeeOther)
}

// language remembers the language that an operator chose.
func (c *Console) language(w http.ResponseWriter, r *http.Request) {
	http.SetCookie(w, &http.Cookie{ //nolint:gosec // a preference; there may be no TLS
		Name: languageCookie, Value: r.PostFormValue("language"), Path: c.Auth.CookiePath(), MaxAge: int((365 * 24 * time.Hour).Seconds()),
		HttpOnly: true, SameSite: http.SameSiteLaxMode,
	})

	status := http.StatusSeeOther
	if r.PostFormValue("dry_run") == "true" { // the form has the fields of a preview, and is posted on to its page
		status = http.StatusTemporaryRedirect
	}
	http.Redirect(w, r, localPath(r.PostFormValue("next")), status) //nolint:gosec,nolintlint // localPath leads nowhere else
}

// localPath replaces a link to another site by "/".
func localPath(next string) string {
	if !strings.HasPrefix(next, "/") || strings.HasPrefix(next, "//") || strings.ContainsAny(next, "\\\r\n\t") {
		return "/"
	}
	return next
}
