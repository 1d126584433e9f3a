package redisstore

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/reservation"
)

// start is the lowest score to read after a cursor. It includes the cursor's own score.
func start(c pass.Cursor) string {
	if !c.Started {
		return "-inf"
	}
	return strconv.FormatFloat(c.Score, 'g', -1, 64)
}

// passed reports whether the cursor is at or beyond z.
func passed(c pass.Cursor, z redis.Z, id string) bool {
	return c.Started && (z.Score < c.Score || (z.Score == c.Score && id <= c.Member))
}

// Pages reads one page for each request, all of them in a few round trips.
// Members come with their hashes and with their places in both indexes, all
// read after the page's NowMS.
func (s *Store) Pages(ctx context.Context, requests []pass.PageRequest) []pass.PageReply {
	replies := make([]pass.PageReply, len(requests))
	for i, r := range requests {
		replies[i].Page = reservation.Page{Scope: r.Scope, Index: r.Index}
		replies[i].Next = r.After
	}
	s.readTimes(ctx, replies)
	s.readIDs(ctx, requests, replies)
	var refs []Ref
	for _, reply := range replies {
		if reply.Err == nil {
			for _, m := range reply.Members {
				refs = append(refs, Ref{Scope: reply.Scope, ID: m.ID})
			}
		}
	}
	members := s.Members(ctx, refs)
	for i := range replies {
		if replies[i].Err != nil {
			continue
		}
		n := len(replies[i].Members)
		for j, m := range members[:n] {
			if m.Err != nil {
				replies[i].Err = m.Err
				break
			}
			replies[i].Members[j] = m.Member
		}
		members = members[n:]
		if replies[i].Err != nil {
			replies[i].Members = nil
			replies[i].Next = requests[i].After
		}
	}
	return replies
}

// readIDs fills in the members' ids, ordered by score and name. Redis cannot start a range at a name, so members
// that share the cursor's score are read again and dropped. If they fill a page, reading continues by offset.
func (s *Store) readIDs(ctx context.Context, requests []pass.PageRequest, replies []pass.PageReply) {
	offsets := make([]int64, len(requests))
	open := make([]int, 0, len(requests))
	for i := range requests {
		if replies[i].Err == nil {
			open = append(open, i)
		}
	}
	for len(open) > 0 {
		pipe := s.reading.Pipeline()
		cmds := make([]*redis.ZSliceCmd, len(open))
		for k, i := range open {
			upTo := strconv.FormatInt(cmp.Or(requests[i].UntilMS, replies[i].NowMS), 10)
			if requests[i].All {
				upTo = "+inf"
			}
			back := min(offsets[i], 1) // one member is read again, to see whether the index has shifted
			cmds[k] = pipe.ZRangeArgsWithScores(ctx, redis.ZRangeArgs{
				Key: requests[i].Scope.IndexKey(requests[i].Index), ByScore: true,
				Start: start(requests[i].After), Stop: upTo,
				Offset: offsets[i] - back, Count: int64(requests[i].Limit) + back,
			})
		}
		s.exec(ctx, pipe)
		var again []int
		for k, i := range open {
			read, err := cmds[k].Result()
			if err != nil {
				replies[i].Err = fmt.Errorf("read %s of %s: %w", requests[i].Index, requests[i].Scope, err)
				replies[i].Damaged = Damaged(err)
				continue
			}
			if !takeAt(&offsets[i], &replies[i], requests[i], read) {
				again = append(again, i)
			}
		}
		open = again
	}
}

// takeAt is take for a read at an offset, which it moves on. If members ahead of the offset were removed
// meanwhile, others have slipped past it, and reading starts over.
func takeAt(offset *int64, p *pass.PageReply, request pass.PageRequest, read []redis.Z) bool {
	if *offset > 0 {
		if len(read) == 0 || !passed(request.After, read[0], fmt.Sprint(read[0].Member)) {
			*offset = 0
			return false
		}
		read = read[1:]
	}
	*offset += int64(len(read))
	return take(p, request, read)
}

// take adds the members beyond the cursor to the reply. It returns false if there were none and more may follow.
func take(p *pass.PageReply, request pass.PageRequest, read []redis.Z) bool {
	for _, z := range read {
		id, _ := z.Member.(string)
		if passed(request.After, z, id) {
			continue
		}
		p.Members = append(p.Members, reservation.Member{Scope: request.Scope, ID: id})
		p.Next = pass.Cursor{Score: z.Score, Member: id, Started: true}
	}
	p.End = len(read) < request.Limit
	return len(p.Members) > 0 || p.End
}
