package gateway

import (
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/seckill/reconciler/internal/admin"
)

// tokens are the hashes of the bearer tokens that open the API. They may be replaced while it serves.
type tokens struct {
	hashes atomic.Pointer[[]admin.Token]
}

func (t *tokens) set(texts []string) (err error) {
	hashes := make([]admin.Token, len(texts))
	for i, text := range texts {
		if hashes[i], err = admin.ParseToken(text); err != nil {
			return fmt.Errorf("gateway.token_sha256: %w", err)
		}
	}
	t.hashes.Store(&hashes)
	return nil
}

// admit reports whether the value of an Authorization header has one of the tokens.
func (t *tokens) admit(authorization string) bool {
	scheme, token, _ := strings.Cut(authorization, " ")
	token = strings.TrimSpace(token)
	if token == "" || !strings.EqualFold(scheme, "Bearer") {
		return false
	}
	given, matches := sha256.Sum256([]byte(token)), 0
	for _, hash := range *t.hashes.Load() {
		matches += subtle.ConstantTimeCompare(given[:], hash[:])
	}
	return matches > 0
}
