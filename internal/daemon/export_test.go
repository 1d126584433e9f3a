package daemon

import "time"

// SetHelplessLimit changes how long the instance keeps the lease while it cannot work.
func (d *Daemon) SetHelplessLimit(limit time.Duration) { d.helplessLimit = limit }
