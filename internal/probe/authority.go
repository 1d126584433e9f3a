package probe

// Authority reports whether this PostgreSQL is writable and is the one that decides.
type Authority struct {
	// Err says why PostgreSQL could not be asked. Nothing else is known then.
	Err error

	ReadOnly   bool
	WALRefusal string // the server's answer to its WAL functions, if it refuses them

	Objection, Remedy string // why the server may not decide, if so
	Unfenced          bool   // released reservations have to be fenced again
	NotesErr          error
}
