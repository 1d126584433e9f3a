package telemetry

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"log/slog"
	"sync/atomic"
)

// UserHasher makes the hash that stands for a user in the log, the commands and the
// console. Without the key nobody can find the user, not even by trying all ids.
// Copies share their key.
type UserHasher struct{ key *atomic.Pointer[string] }

// NewUserHasher hashes under key. With an empty one it makes no hashes until [UserHasher.SetKey].
func NewUserHasher(key string) UserHasher {
	h := UserHasher{new(atomic.Pointer[string])}
	h.SetKey(key)
	return h
}

// SetKey sets the key. It is safe while others hash.
func (h UserHasher) SetKey(key string) { h.key.Store(&key) }

// Hash returns the first 128 bits of HMAC-SHA256(key, userID) in hex, or "" without a key.
func (h UserHasher) Hash(userID string) string {
	if h.key == nil || *h.key.Load() == "" {
		return ""
	}
	mac := hmac.New(sha256.New, []byte(*h.key.Load()))
	_, _ = mac.Write([]byte(userID)) // hash.Hash never returns an error
	return hex.EncodeToString(mac.Sum(nil)[:16])
}

// User returns the log field of a user. Without a key it is empty, and the log leaves it out.
func (h UserHasher) User(userID string) slog.Attr {
	if hash := h.Hash(userID); hash != "" {
		return slog.String(FieldUserIDHash, hash)
	}
	return slog.Attr{}
}
