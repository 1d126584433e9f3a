package reconcile

import (
	"fmt"
	"slices"
)

// statesAhead maps a registered state to the earlier states that a Redis failover can bring back.
var statesAhead = map[string][]string{
	"ACTIVE": {"PREPARED"},
	"PAUSED": {"PREPARED", "ACTIVE"},
	"CLOSED": {"PREPARED", "ACTIVE", "PAUSED"},
}

// regressedStates finds scopes whose state differs between Redis and the registry. A failover or a restore has
// undone a change.
func regressedStates(k *skuReading) []contradiction {
	var out []contradiction
	for _, s := range k.Scopes {
		if !s.Full || s.State == "" || s.State == s.Bucket.State || setByOwner(s) {
			continue
		}
		c := contradiction{
			check: CheckStateRegressed, scope: s.Scope, cause: s.Bucket.State + ">" + s.State,
			message: fmt.Sprintf("the scope is %s in the registry and %s in Redis", s.Bucket.State, s.State),
			redis:   map[string]any{"state": s.State}, pg: map[string]any{"state": s.Bucket.State},
		}
		if !slices.Contains(statesAhead[s.Bucket.State], s.State) {
			c.cause = s.Bucket.State + "<" + s.State
			c.message += ": Redis is ahead, and the registry has lost the change or never noted it"
		}
		out = append(out, c)
	}
	return out
}
