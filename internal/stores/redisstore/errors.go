package redisstore

import (
	"errors"
	"regexp"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/lua"
)

// Redis says "unknown command" for a removed command. Proxies word it differently.
var lacksCommand = regexp.MustCompile(`(?i)^ERR .*(unknown (sub)?command|not (allowed|support|available)|unsupported|disabled)`)

// notOffered reports whether the server lacks the command. Managed services often remove administrative ones.
func notOffered(err error) bool {
	reply, answered := errors.AsType[redis.Error](err)
	return answered && lacksCommand.MatchString(reply.Error())
}

// withheld reports whether the server lacks the command or forbids it to this user.
func withheld(err error) bool { return notOffered(err) || redis.HasErrorPrefix(err, "NOPERM") }

// Damaged reports whether err means that a key's content breaks the contract.
func Damaged(err error) bool {
	return lua.Classify(err) == lua.ClassData || redis.HasErrorPrefix(err, "WRONGTYPE")
}

func isWrongType(err error) bool {
	return err != nil && strings.HasPrefix(err.Error(), "WRONGTYPE")
}

// unanswered returns the first real failure. A missing key or a wrong type is an answer, not a failure.
func unanswered(commands ...redis.Cmder) error {
	for _, command := range commands {
		if err := command.Err(); err != nil && !errors.Is(err, redis.Nil) && !isWrongType(err) {
			return err
		}
	}
	return nil
}

// stringOf returns a command's reply. It is "" for a nil command, a missing key and a key of another type.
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
