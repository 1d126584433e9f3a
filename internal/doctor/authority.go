package doctor

import "github.com/seckill/reconciler/internal/probe"

// Authority judges whether this PostgreSQL is writable and is the one that decides.
func Authority(a probe.Authority) []Row {
	const decides = "decides"
	r := &rows{area: AreaPostgres}
	if a.Err != nil {
		r.unread(decides, a.Err, "see the other rows, and that the login has seckill_daemon or seckill_operator")
		return r.list
	}
	r.judge("writable", !a.ReadOnly, "it takes writes", Broken,
		"it is the primary, but read-only: nothing can be fenced, so no unit is released",
		"free disk space if it is full; reset default_transaction_read_only for the server, the database and the login")
	r.judge("wal-functions", a.WALRefusal == "", "timeline and WAL position can be read", Warning,
		"the server refuses them ("+a.WALRefusal+"): a counter shows restores instead, but a clone looks like its original",
		"run `reconciler postgres designate` after every move to a clone or a restored snapshot")
	switch {
	case a.Objection != "":
		r.add(decides, Broken, a.Objection+": orders may be missing here, so nothing is released or compared", a.Remedy)
	case a.NotesErr != nil:
		r.unread(decides, a.NotesErr, "see the rows of Redis")
	case a.Unfenced:
		r.add(decides, Warning, "claims of released reservations may be missing: a late message could still become an order, and releases wait",
			"let the daemon fence them again in mode act, or run `reconciler run --once`")
	default:
		r.ok(decides, "Redis names no other server for any live scope")
	}
	return r.list
}
