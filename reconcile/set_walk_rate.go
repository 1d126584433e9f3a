package reconcile

import "context"

// throttle waits until the rate allows n more members. The next read notices if ctx has ended.
func (p *setPass) throttle(ctx context.Context, n int) {
	_ = p.limiter.WaitN(ctx, min(n, p.limiter.Burst()))
}
