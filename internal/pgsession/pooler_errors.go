package pgsession

import (
	"errors"
	"regexp"

	"github.com/jackc/pgx/v5/pgconn"
)

// PoolerFailure is an error that a pooler has made itself, so it says nothing about a running server.
type PoolerFailure int

// The failures of a pooler.
const (
	NoPoolerFailure PoolerFailure = iota
	PoolerRefusesLogin
	PoolerIsFull
	PoolerLacksServer
)

// PgBouncer has this one SQLSTATE for all its errors, so only the text tells them apart.
const statePooler = "08P01"

var poolerMessages = map[PoolerFailure]*regexp.Regexp{
	PoolerRefusesLogin: regexp.MustCompile(`authentication failed|not permitted to log in|no such (user|database)`),
	PoolerIsFull:       regexp.MustCompile(`no more connections allowed`),
	PoolerLacksServer:  regexp.MustCompile(`server login|server conn crashed|server down|cannot connect|query_wait_timeout|is disabled`),
}

// PoolerFailureOf classifies an error of PgBouncer. Any other is [NoPoolerFailure].
func PoolerFailureOf(err error) PoolerFailure {
	reply, ok := errors.AsType[*pgconn.PgError](err)
	if !ok || reply.Code != statePooler {
		return NoPoolerFailure
	}

	// A missing server comes first, because its message can quote why the server refused the pooler.
	for _, failure := range []PoolerFailure{PoolerLacksServer, PoolerIsFull, PoolerRefusesLogin} {
		if poolerMessages[failure].MatchString(reply.Message) {
			return failure
		}
	}

	return NoPoolerFailure
}
