package main

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/devstack"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/internal/doctor"
)

// Managed services remove administrative commands, or forbid them to every login.
func TestRedisWithoutAdministrativeCommands(t *testing.T) {
	t.Parallel()
	var removed []string
	forbidden := []string{"--user", "default", "on", "nopass", "~*", "&*", "+@all"}
	for _, command := range []string{"acl", "config", "slowlog", "latency", "memory", "role", "client"} {
		removed = append(removed, "--rename-command", command, "")
		forbidden = append(forbidden, "-"+command)
	}
	for name, tt := range map[string]struct{ args, notes []string }{
		"removed":   {removed, []string{"acl-user", "config", "slow-log", "latency", "memory"}},
		"forbidden": {forbidden, []string{"memory"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			stack := stacktest.PartlyOwn(t, devstack.Options{Redis: true, RedisArgs: tt.args})
			r := newReconciled(t, stack)
			topic, group := stacktest.Topic(t, stack, 1)
			r.env = append(r.env, "RECONCILER_ROCKETMQ_NAME_SERVERS="+stack.NameServer().Addr(),
				"RECONCILER_ROCKETMQ_TOPIC="+topic, "RECONCILER_ROCKETMQ_CONSUMER_GROUP="+group)

			status, stdout, stderr := r.program("doctor", "--limit", "5m", "--output", "json")
			var report doctor.Report
			wantJSON(t, stdout, &report)
			var notes []string
			for _, row := range report.Rows {
				ofRedis := row.Area == doctor.AreaRedis || row.Area == doctor.AreaKeys
				if ofRedis && row.Note {
					notes = append(notes, row.Check)
				}
				if row.Unread || ofRedis && row.State == doctor.Broken {
					t.Errorf("%+v", row)
				}
			}
			if status == exitIncomplete || !slices.Equal(notes, tt.notes) {
				t.Errorf("status %d with notes %v, want notes %v\n%s", status, notes, tt.notes, stderr)
			}
			if _, table, _ := r.program("doctor", "--limit", "5m"); !strings.Contains(table, "does not offer MEMORY USAGE") {
				t.Errorf("the table shows no note:\n%s", table)
			}
			if status, stdout, stderr := r.exec("--deep"); status != exitDone || strings.Contains(stdout, "could not be read") {
				t.Errorf("reconcile --deep: status %d\n%s%s", status, stdout, stderr)
			}

			// A replica is still recognised. The server replicates itself, so that it keeps its data.
			if err := r.redis.Do(t.Context(), "replicaof", "127.0.0.1", strconv.Itoa(stack.Redis().Port())).Err(); err != nil {
				t.Fatal(err)
			}
			if status, stdout, stderr := r.exec(); status != exitIncomplete || !strings.Contains(stdout, "is a replica") {
				t.Errorf("reconcile on a replica: status %d\n%s%s", status, stdout, stderr)
			}
		})
	}
}
