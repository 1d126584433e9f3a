package redisstore

import (
	"errors"
	"regexp"

	"github.com/redis/go-redis/v9"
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
