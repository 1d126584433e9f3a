package inspect

import (
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
)

const kindDaemonFails = "daemon_fails"

// workingJobs are the jobs that run every few seconds, and without which units or buyers stay stuck.
var workingJobs = []string{"refence", pass.JobScanner, pass.JobFencer, pass.JobCompensator, pass.JobFirstLook, "transfer", "returns"}

// helplessDaemon returns a problem if the holder of the lease does not get its work done, and nothing known explains that.
func (f *facts) helplessDaemon(known []Problem) []Problem {
	if !f.lease.Held || f.postgresAway || slices.ContainsFunc(known, func(p Problem) bool { return p.outage || p.halts() }) {
		return nil
	}
	failing, looks := f.failingJobs()
	p := Problem{Path: "/jobs", Command: "reconciler job list", kind: kindDaemonFails, risk: texts.BuyersWait}
	switch {
	case len(failing) > 0:
		p.Title, p.Step = texts.Say("problem.jobs_fail", "jobs", strings.Join(failing, ", ")), texts.Say("problem.jobs_fail_step")
	case looks && f.seen.Waits == nil && f.lease.HeartbeatAt.Sub(f.lease.AcquiredAt) > pgstore.ObservationLasts:
		p.Title, p.Step = texts.Say("problem.not_looking"), texts.Say("problem.not_looking_step")
	default:
		return nil
	}
	return []Problem{p}
}

// failingJobs returns the working jobs that have failed for long, and whether the first look is meant to run.
func (f *facts) failingJobs() (failing []string, looks bool) {
	looks = true
	for _, j := range f.jobs {
		looks = looks && (j.Name != pass.JobFirstLook || !j.Paused)
		if slices.Contains(workingJobs, j.Name) && !j.Paused && f.failsFor(j) >= pass.LongWait {
			failing = append(failing, j.Name)
		}
	}
	return failing, looks
}

// failsFor is for how long a job has only failed under this holder of the lease.
func (f *facts) failsFor(j pgstore.Job) time.Duration {
	if j.LastError == "" {
		return 0
	}
	return min(j.LastFinishedAt.Sub(j.LastSuccessAt), j.LastFinishedAt.Sub(f.lease.AcquiredAt))
}
