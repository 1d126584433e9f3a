package admin

import (
	"context"

	"github.com/gorilla/securecookie"
)

const (
	sealedName    = "sealed"
	sealedSeconds = 24 * 60 * 60
)

// Seal encrypts a value for a page's address, which browsers and proxies keep. Any instance can open it for a day.
func (a *Auth) Seal(ctx context.Context, value any) (string, error) {
	return a.sealer(ctx).Encode(sealedName, value)
}

// Unseal opens what [Auth.Seal] has made, and reports whether it could.
func (a *Auth) Unseal(ctx context.Context, sealed string, value any) bool {
	return a.sealer(ctx).Decode(sealedName, sealed, value) == nil
}

func (a *Auth) sealer(ctx context.Context) *securecookie.SecureCookie {
	signing := a.sessions.derive(ctx, "seal", "signing")
	encrypting := a.sessions.derive(ctx, "seal", "encrypting")

	return securecookie.New(signing, encrypting).MaxAge(sealedSeconds).SetSerializer(securecookie.JSONEncoder{})
}
