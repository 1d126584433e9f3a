package gatewayreport

import "time"

// Database identifies a database of a running PostgreSQL server. Unlike the system identifier, the start time tells a
// clone or a promoted standby from its original.
type Database struct {
	OID         uint32    `json:"oid"`
	ServerStart time.Time `json:"server_start"`
}

// Known is false for an instance that has not reached its database, or whose release does not report it.
func (d Database) Known() bool { return d.OID != 0 }

// DiffersFrom reports whether an instance's database is certainly not the daemon's.
func (d Database) DiffersFrom(daemon Database, now time.Time) bool {
	if !d.Known() || !daemon.Known() {
		return false
	}

	mayPredateRestart := now.Sub(daemon.ServerStart) < silentAfter

	return d.OID != daemon.OID || (!d.ServerStart.Equal(daemon.ServerStart) && !mayPredateRestart)
}
