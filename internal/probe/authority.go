package probe

// Authority is whether the PostgreSQL at hand can and may decide.
type Authority struct {
	// Err says why PostgreSQL could not be asked. Nothing else is known then.
	Err error

	ReadOnly   bool
	WALRefusal string // the server's answer to its WAL functions, if it refuses them
	Subscribed bool   // claims arrive by logical replication

	Objection, Remedy string // why Redis rules the server out, if it does
	Unfenced          bool   // released reservations have to be fenced again
	NotesErr          error
}
