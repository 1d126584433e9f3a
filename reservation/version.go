package reservation

import (
	"strconv"
	"time"
)

// VersionID names one activity version of one SKU. Its buckets are the scopes.
type VersionID struct {
	ActivityID string
	SKUID      string
	Version    int64
}

// VersionID returns the version that the scope is a bucket of.
func (s Scope) VersionID() VersionID { return VersionID{s.ActivityID, s.SKUID, s.Version} }

// Scope returns one bucket of the version.
func (v VersionID) Scope(bucket int64) Scope { return Scope{v.ActivityID, v.SKUID, v.Version, bucket} }

// String returns the part that the tags of the version's scopes share: a:…:s:…:v:….
func (v VersionID) String() string {
	return "a:" + v.ActivityID + ":s:" + v.SKUID + ":v:" + strconv.FormatInt(v.Version, 10)
}

// Version is a version as it was registered. None of its values ever changes.
type Version struct {
	VersionID
	Total          int64 // units over all buckets
	Buckets        int64
	StartsAt       time.Time
	EndsAt         time.Time
	RetentionUntil time.Time // when its keys expire, by the clocks of their Redis nodes
}
