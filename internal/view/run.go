package view

import (
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reconcile"
)

// Run is a stored run in JSON. Numbers and verdict are null until it has
// finished.
type Run struct {
	RunID      string               `json:"run_id"`
	Mode       string               `json:"mode"`
	Selection  pgstore.RunSelection `json:"selection"`
	State      pgstore.RunState     `json:"state"`
	Verdict    *reconcile.Verdict   `json:"verdict"`
	StartedBy  string               `json:"started_by"`
	StartedAt  time.Time            `json:"started_at"`
	SeenAt     time.Time            `json:"seen_at"`
	FinishedAt *time.Time           `json:"finished_at"`
	Failure    string               `json:"failure"`
	Scopes     *int                 `json:"scopes"`
	Findings   *int                 `json:"findings"`
	Incomplete *int                 `json:"incomplete"`
}

// OfRun is a stored run.
func OfRun(r pgstore.StoredRun) Run {
	v := Run{
		RunID: r.ID, Mode: r.Mode, Selection: r.Selection, State: r.State, StartedBy: r.StartedBy,
		StartedAt: r.StartedAt, SeenAt: r.SeenAt, FinishedAt: OrNull(r.FinishedAt), Failure: r.Failure,
	}
	if r.State == pgstore.RunFinished {
		v.Verdict, v.Scopes, v.Findings, v.Incomplete = &r.Verdict, &r.Scopes, &r.Findings, &r.Incomplete
	}
	return v
}
