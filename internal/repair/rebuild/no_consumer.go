package rebuild

import (
	"context"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/worker"
)

// previewConsumer notes a consumer group without members, and says whether the rebuild can run without any.
func (b *Rebuilder) previewConsumer(ctx context.Context, p *Plan) error {
	if !p.Approvable() {
		return nil
	}

	g := b.consumers.Backlog(ctx, p.ActivityID)
	if !g.Empty() {
		return nil
	}

	lostBy, err := (&wait{Rebuilder: b, plan: p}).lossTime(ctx)

	p.NoConsumer = noConsumerText(g)
	if len(p.lost()) > 0 && !hasPassed(g, lostBy) && !b.IgnoreBacklog {
		p.NoConsumer = texts.Say("rebuild.needs_consumer", "group", g.Name, "n", g.Lag)
	}

	return err
}

// noConsumerText is zero unless the group is known to have no member.
func noConsumerText(g worker.Group) texts.Text {
	if !g.Empty() {
		return texts.Text{}
	}

	return texts.Say("rebuild.no_consumer", "group", g.Name)
}
