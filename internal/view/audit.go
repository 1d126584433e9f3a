package view

import (
	"encoding/json"
	"strconv"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
)

// Audit is an entry of the audit trail in JSON.
type Audit struct {
	ID            string          `json:"id"`
	At            time.Time       `json:"at"`
	Actor         string          `json:"actor"`
	ActorVerified bool            `json:"actor_verified"` // the trusted proxy gave the name
	Login         string          `json:"login"`          // the role in PostgreSQL
	Action        string          `json:"action"`
	Scope         string          `json:"scope"` // a tag, or empty
	Subject       string          `json:"subject"`
	Reason        string          `json:"reason"`
	Detail        json.RawMessage `json:"detail"`
}

// AuditList is a part of the audit trail in JSON.
type AuditList struct {
	Schema  int     `json:"schema"`
	Entries []Audit `json:"entries"`
}

// OfAudit is a part of the audit trail.
func OfAudit(entries []pgstore.AuditRecord) AuditList {
	views := make([]Audit, len(entries))
	for i, e := range entries {
		views[i] = Audit{
			ID: strconv.FormatInt(e.ID, 10), At: e.At, Actor: e.Actor, ActorVerified: e.Verified(), Login: e.Login, Action: e.Action,
			Scope: e.Scope, Subject: e.Subject, Reason: e.Reason, Detail: e.Detail,
		}
	}
	return AuditList{1, views}
}
