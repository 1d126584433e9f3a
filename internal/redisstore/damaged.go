package redisstore

import (
	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/lua"
)

// Damaged says whether Redis answered, and a key holds something else than the
// contract puts there.
func Damaged(err error) bool {
	return lua.Classify(err) == lua.ClassData || redis.HasErrorPrefix(err, "WRONGTYPE")
}
