package reservation

import (
	"fmt"
	"regexp"
	"strconv"
)

// MaxNumber is the exclusive limit of every number in Redis: Lua's doubles are exact below 2^53.
const MaxNumber = int64(1) << 53

// Scope is one stock bucket. It has its own stock counter and hash tag, and so lives in one Redis
// slot.
type Scope struct {
	ActivityID string
	SKUID      string
	Version    int64
	Bucket     int64
}

// Validate reports the first part of the scope that the contract refuses.
func (s Scope) Validate() error {
	if err := ValidateSaleID(s.ActivityID); err != nil {
		return fmt.Errorf("activity_id: %w", err)
	}
	if err := ValidateSaleID(s.SKUID); err != nil {
		return fmt.Errorf("sku_id: %w", err)
	}
	if s.Version < 0 || s.Version >= MaxNumber {
		return fmt.Errorf("activity_version: %d is not in [0, 2^53)", s.Version)
	}
	if s.Bucket < 0 || s.Bucket >= MaxNumber {
		return fmt.Errorf("bucket_id: %d is not in [0, 2^53)", s.Bucket)
	}
	return nil
}

// Tag is the scope's hash tag without braces: a:…:s:…:v:…:b:….
func (s Scope) Tag() string {
	return "a:" + s.ActivityID + ":s:" + s.SKUID +
		":v:" + strconv.FormatInt(s.Version, 10) + ":b:" + strconv.FormatInt(s.Bucket, 10)
}

// String is the tag: scopes are named in logs, tasks and tables by it.
func (s Scope) String() string { return s.Tag() }

var tagPattern = regexp.MustCompile(`^a:([A-Za-z0-9_.-]{1,128}):s:([A-Za-z0-9_.-]{1,128}):v:(0|[1-9][0-9]{0,15}):b:(0|[1-9][0-9]{0,15})$`)

// ParseTag is the inverse of [Scope.Tag].
func ParseTag(tag string) (Scope, error) {
	m := tagPattern.FindStringSubmatch(tag)
	if m == nil {
		return Scope{}, fmt.Errorf("%q is not a scope: want a:<activity>:s:<sku>:v:<version>:b:<bucket>", tag)
	}
	s := Scope{ActivityID: m[1], SKUID: m[2]}
	// The pattern admits at most 16 digits, which always fit an int64.
	s.Version, _ = strconv.ParseInt(m[3], 10, 64)
	s.Bucket, _ = strconv.ParseInt(m[4], 10, 64)
	if err := s.Validate(); err != nil {
		return Scope{}, fmt.Errorf("scope %q: %w", tag, err)
	}
	return s, nil
}
