package counting

import "fmt"

// Cursor is a position in the scan of one key. The zero value is the start.
//
// A Redis cursor is valid only in the process that made it. After a failover, restart or slot move it silently
// skips members. So a Cursor also names that process.
type Cursor struct {
	Server   string // the process that gave it, by its run_id
	Position uint64 // what that process calls its cursor
	Anew     int    // how often the walk had to begin again
	End      bool   // there is no further page
}

// maxAnew bounds how often one walk begins again.
const maxAnew = 5

// ServersChangeError means that a key changed servers too often to be scanned completely.
type ServersChangeError struct{ Last, Now string }

func (e *ServersChangeError) Error() string {
	return fmt.Sprintf("the server changed %d times while it was read, last from process %s to %s: it was not read as a whole", maxAnew+1, e.Last, e.Now)
}

// Next returns the cursor after a page from server. If the server has changed, the page is not usable and the
// scan starts again, so members may repeat. Too many restarts give a *[ServersChangeError].
func (c Cursor) Next(server string, position uint64) (next Cursor, usable bool, err error) {
	if c.Position != 0 && c.Server != server {
		if c.Anew == maxAnew {
			return c, false, &ServersChangeError{Last: c.Server, Now: server}
		}
		return Cursor{Anew: c.Anew + 1}, false, nil
	}
	return Cursor{Server: server, Position: position, Anew: c.Anew, End: position == 0}, true, nil
}
