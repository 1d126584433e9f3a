package authority

// Causes of a task postgres_changed that follow from notes.
const (
	CauseOtherServer = "other_server"     // only a person ends it
	CauseDesignated  = "designated"       // a person has named this server
	CauseTimeline    = "timeline_changed" // a failover, or a restore to a point in time
	CauseNotNoted    = "not_noted"        // units were released, and nobody knows by whose claims
	CauseClaimsLost  = "claims_lost"      // a claim is gone, or their table was written anew
)

// Doubt returns why the scope must be fenced again before its note is replaced by now, or
// "" if there is no need. fenceKept tells whether the noted last fence still exists.
func (r Reading) Doubt(now Note, fenceKept bool) string {
	note, noted := r.Note()
	switch {
	case !noted && r.Released:
		return CauseNotNoted
	case !noted:
		return ""
	case note.Server.Timeline != now.Server.Timeline:
		return CauseTimeline
	case note.LastFence != "" && !fenceKept, note.ClaimsFile != now.ClaimsFile && r.Released:
		return CauseClaimsLost
	}
	return ""
}
