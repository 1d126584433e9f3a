package redisstore

import (
	"context"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/stores/pipeline"
	"github.com/seckill/reconciler/reservation"
)

// An index appears only by a write. So the replies of a large poll stand until its node reports one.
const (
	largePoll    = 64               // keys; fewer cost less than asking for the writes
	repliesStand = 10 * time.Second // at most, in case a proxy answers INFO in the node's place
)

// A poll is an EXISTS for each group of scopes on one node. Its commands keep their last replies.
type poll struct {
	groups [][]reservation.Scope
	cmds   []redis.Cmder
	keys   int
	stale  bool // the scopes may no longer share a node

	answered time.Time // when all commands last got a reply; zero if one did not
	writes   string    // what [poll.readWrites] said just before
}

// run brings the replies up to date.
func (p *poll) run(ctx context.Context, s *Store) {
	var writes string
	if p.keys > largePoll && !p.answered.IsZero() { // a node that hangs is not waited for twice in every pass
		writes = p.readWrites(ctx, s)
	}
	if writes != "" && writes == p.writes && time.Since(p.answered) < repliesStand {
		return
	}
	p.writes, p.answered = writes, time.Time{}
	if p.ask(ctx, s) {
		p.answered = time.Now()
	}
}

// readWrites returns a text that changes with every write to the node, or "" if the node does not tell.
// The count of writes starts again with each save, so the text is the whole section, which also counts the saves.
func (p *poll) readWrites(ctx context.Context, s *Store) string {
	node, err := s.node(ctx, p.groups[0][0])
	if err != nil {
		return ""
	}
	section, err := node.Info(ctx, "persistence").Result()
	if err != nil || !strings.Contains(section, "rdb_changes_since_last_save:") {
		return ""
	}
	return section
}

// ask goes to a cluster's node directly. If anything fails, it asks again through the client that follows redirections.
func (p *poll) ask(ctx context.Context, s *Store) (ok bool) {
	if s.clustered() && !p.stale {
		if node, err := s.node(ctx, p.groups[0][0]); err == nil && p.send(ctx, node.Pipeline()) {
			return true
		}
		p.stale = true
	}
	return p.send(ctx, s.reading.Pipeline())
}

func (p *poll) send(ctx context.Context, pipe redis.Pipeliner) (ok bool) {
	for _, cmd := range p.cmds {
		cmd.SetErr(nil)
	}
	_ = pipe.BatchProcess(ctx, p.cmds...) // it only queues
	return pipeline.Run(ctx, pipe)
}
