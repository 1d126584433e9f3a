package redisstore

import (
	"context"
	"maps"

	"github.com/redis/go-redis/v9"
)

// newInfoCmd prepares INFO or CLUSTER INFO. The latter has no headings, and go-redis panics on a field
// above the first heading unless the nameless section exists.
func newInfoCmd(ctx context.Context, args ...any) *redis.InfoCmd {
	cmd := redis.NewInfoCmd(ctx, args...)
	cmd.SetVal(map[string]map[string]string{"": {}})
	return cmd
}

// fieldsOf returns the fields of all sections.
func fieldsOf(info *redis.InfoCmd) map[string]string {
	fields := map[string]string{}
	for _, section := range info.Val() {
		maps.Copy(fields, section)
	}
	return fields
}
