package redisstore

import (
	"errors"
	"regexp"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/lua"
)

// Redis calls a command that was removed unknown. Proxies have words of their own.
var lacksCommand = regexp.MustCompile(`(?i)^ERR .*(unknown (sub)?command|not (allowed|support|available)|unsupported|disabled)`)

// notOffered says whether the server has no such command, as is common with the
// administrative commands of a managed service.
func notOffered(err error) bool {
	reply, answered := errors.AsType[redis.Error](err)
	return answered && lacksCommand.MatchString(reply.Error())
}

// withheld says whether a command is not offered, or not to this user.
func withheld(err error) bool { return notOffered(err) || redis.HasErrorPrefix(err, "NOPERM") }

// Damaged says whether Redis answered, and a key holds something else than the
// contract puts there.
func Damaged(err error) bool {
	return lua.Classify(err) == lua.ClassData || redis.HasErrorPrefix(err, "WRONGTYPE")
}

func isWrongType(err error) bool {
	return err != nil && strings.HasPrefix(err.Error(), "WRONGTYPE")
}

// unanswered is the first error that says nothing about a key. That a key is
// missing, or of another type, is an answer.
func unanswered(commands ...redis.Cmder) error {
	for _, command := range commands {
		if err := command.Err(); err != nil && !errors.Is(err, redis.Nil) && !isWrongType(err) {
			return err
		}
	}
	return nil
}

// stringOf is a command's reply; "" where it was not asked for or has none. A
// key of another type names nothing either.
func stringOf(cmd *redis.StringCmd) (string, error) {
	if cmd == nil {
		return "", nil
	}
	value, err := cmd.Result()
	if errors.Is(err, redis.Nil) || isWrongType(err) {
		return "", nil
	}
	return value, err
}
