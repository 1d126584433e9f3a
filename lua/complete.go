package lua

import "github.com/seckill/reconciler/reservation"

var complete = load("complete")

// Complete lets a scope that was created with [ProvisionArgs].Incomplete answer buyers. The reply is false for any other.
func (b *Batch) Complete(scope reservation.Scope) *Result[bool] {
	return enqueue(b, complete, scope, []string{b.keys.Meta(scope)}, nil, 1, func(v *values) bool { return v.integer(0) == 1 })
}
