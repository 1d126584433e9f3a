package earlyrecovery_test

import (
	"context"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

func (s *shop) CheckAuthority(ctx context.Context, scopes []reservation.Scope) (worker.Workable, error) {
	return s.Check(ctx, scopes)
}
