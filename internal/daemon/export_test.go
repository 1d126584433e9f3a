package daemon

import "time"

// Rests is how long each job that can rest would do so now.
func (d *Daemon) Rests() map[string]time.Duration {
	rests := map[string]time.Duration{}
	for _, job := range d.jobs() {
		if job.Rest != nil {
			rests[job.Name] = job.Rest()
		}
	}
	return rests
}
