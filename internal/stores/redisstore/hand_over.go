package redisstore

import (
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// handOver adds the call that free makes to the batch, joined with those of its takers. The function returned tells
// the result once the batch has run. The takers' orders need a time of creation.
func handOver(b *lua.Batch, scope reservation.Scope, takers *reservation.Takers, free func()) func() reservation.HandedOver {
	if takers == nil {
		free()
		return func() reservation.HandedOver { return reservation.HandedOver{} }
	}
	var restored []*lua.Result[lua.RestoreReply]
	freed := b.HandOver(func() {
		free()
		for _, r := range takers.Orders {
			restored = append(restored, b.Restore(scope, restoreArgs(r, r.Order.CreatedAt.UnixMilli(), lua.RestoreActive)))
		}
		for _, leg := range takers.Legs {
			b.TransferOut(scope, lua.TransferOutArgs{TransferID: leg.TransferID, Target: leg.Target, Mode: lua.OutPartial})
		}
	})
	return func() (handed reservation.HandedOver) {
		ran, err := freed.Get()
		handed.Needless = err == nil && !ran
		for _, result := range restored {
			if reply, err := result.Get(); err == nil && reply.Code == lua.RestoreWithUnit {
				handed.Orders++
			}
		}
		return handed
	}
}
