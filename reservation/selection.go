package reservation

// Selection chooses scopes. A field that is not set matches every scope.
type Selection struct {
	ActivityID string
	SKUID      string
	Version    *int64
	Bucket     *int64
}

// Selection chooses this scope alone.
func (s Scope) Selection() Selection { return Selection{s.ActivityID, s.SKUID, &s.Version, &s.Bucket} }

// Selection chooses all buckets of the version.
func (v VersionID) Selection() Selection { return Selection{v.ActivityID, v.SKUID, &v.Version, nil} }

// All reports whether no field is set.
func (f Selection) All() bool { return f == Selection{} }

// Matches reports whether the scope is chosen.
func (f Selection) Matches(s Scope) bool {
	return (f.ActivityID == "" || f.ActivityID == s.ActivityID) &&
		(f.SKUID == "" || f.SKUID == s.SKUID) &&
		(f.Version == nil || *f.Version == s.Version) &&
		(f.Bucket == nil || *f.Bucket == s.Bucket)
}
