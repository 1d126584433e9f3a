package rocketmq

import (
	"context"
	"fmt"
	"regexp"
	"slices"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/stores/rocketmq/remoting"
)

// The topics and groups that RocketMQ keeps for itself. Some of those topics hold copies of a shop's messages.
var (
	systemTopic = regexp.MustCompile(`^(%RETRY%|%DLQ%|%LMQ%|rmq_sys_|RMQ_SYS_)|^(SCHEDULE_TOPIC_XXXX|TBW102|BenchmarkTest|SELF_TEST_TOPIC|OFFSET_MOVED_EVENT|TRANS_CHECK_MAX_TIME_TOPIC)$|_REPLY_TOPIC$`)
	systemGroup = regexp.MustCompile(`^(CID_RMQ_SYS_|CID_ONS)|^(TOOLS_CONSUMER|FILTERSRV_CONSUMER|SELF_TEST_C_GROUP)$`)
)

// Topics lists those that a gateway might send to, as the first name server that answers knows them.
func Topics(ctx context.Context, c config.RocketMQ) (topics []string, err error) {
	cfg, err := newSetup(c)
	if err != nil {
		return nil, err
	}
	servers := newNameServers(cfg)
	defer servers.Close()
	for _, peer := range servers.peers {
		if topics, err = peer.Topics(ctx); err == nil {
			return slices.DeleteFunc(topics, systemTopic.MatchString), nil
		}
	}
	return nil, fmt.Errorf("list the topics: %w", err)
}

// GroupsOf lists the shop's groups that consume a topic, or have done so.
func GroupsOf(ctx context.Context, c config.RocketMQ, topic string) (all []string, _ error) {
	cfg, err := newSetup(c)
	if err != nil {
		return nil, err
	}
	servers := newNameServers(cfg)
	defer servers.Close()
	route, err := servers.route(ctx, topic)
	if err != nil {
		return nil, err
	}
	for name, addr := range route.masters {
		peer := remoting.NewPeer(addr, cfg.peerOptions())
		groups, err := peer.GroupsOf(ctx, topic)
		peer.Close()
		if err != nil {
			return nil, fmt.Errorf("ask broker %s who consumes topic %s: %w", name, topic, err)
		}
		all = append(all, slices.DeleteFunc(groups, systemGroup.MatchString)...)
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}
