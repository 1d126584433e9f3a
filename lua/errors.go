package lua

import (
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/reservation"
)

// Class is what a failure means for the caller.
type Class int

// The classes of failures.
const (
	// ClassNone: there is no error.
	ClassNone Class = iota
	// ClassUnknown: the script may have been executed, or may yet be. Ask again
	// with the same ids; never read it as "not done".
	ClassUnknown
	// ClassNotExecuted: the script certainly did not run. Retry a few times with the same ids, then alert.
	ClassNotExecuted
	// ClassConfiguration: the script did not run, and will not until permissions, memory or slots are corrected.
	ClassConfiguration
	// ClassData: the script refused a key's content or an argument, and wrote nothing. A retry does not help.
	ClassData
)

func (c Class) String() string {
	switch c {
	case ClassNone:
		return "none"
	case ClassNotExecuted:
		return "not_executed"
	case ClassConfiguration:
		return "configuration"
	case ClassData:
		return "data"
	default:
		return "outcome_unknown"
	}
}

// Kinds of failures, for errors.Is. Each belongs to one class.
var (
	ErrOutcomeUnknown = kind{"outcome_unknown", ClassUnknown, "outcome unknown: ask again with the same ids"}
	ErrScriptFailed   = kind{"script_failed", ClassUnknown, "the script failed midway: check the Redis user's permissions"}
	ErrBadReply       = kind{"bad_reply", ClassUnknown, "unexpected reply: another script under this name?"}
	// ErrUnknownReply is an error reply to a script that writes, in words that Redis does not use for a refusal. A
	// proxy reports its own timeout so. It is an [ErrOutcomeUnknown] too.
	ErrUnknownReply = kind{"unknown_reply", ClassUnknown, "outcome unknown after an error reply, perhaps a proxy's: ask again with the same ids"}

	ErrUnreachable       = kind{"unreachable", ClassNotExecuted, "not sent: no connection to the node"}
	ErrNotAllowed        = kind{"not_allowed", ClassNotExecuted, "not sent: nothing may be changed now"}
	ErrNotEnoughReplicas = kind{"not_enough_replicas", ClassNotExecuted, "not executed: too few replicas in sync"}
	ErrPersistence       = kind{"persistence", ClassNotExecuted, "not executed: Redis cannot persist, see its log"}
	ErrLoading           = kind{"loading", ClassNotExecuted, "not executed: Redis is loading its data"}
	ErrBusy              = kind{"busy", ClassNotExecuted, "not executed: Redis is busy with another script"}
	ErrReadOnly          = kind{"read_only", ClassNotExecuted, "not executed: the node is a replica"}
	ErrMasterDown        = kind{"master_down", ClassNotExecuted, "not executed: the replica has lost its master"}
	ErrMaxClients        = kind{"max_clients", ClassNotExecuted, "not executed: Redis has no connection left"}
	ErrClusterDown       = kind{"cluster_down", ClassNotExecuted, "not executed: the slot is not served"}
	ErrTryAgain          = kind{"try_again", ClassNotExecuted, "not executed: the slot is being moved"}
	ErrRedirected        = kind{"redirected", ClassNotExecuted, "not executed: the slot's node could not be found"}
	ErrNoScript          = kind{"no_script", ClassNotExecuted, "not executed: the script does not stay loaded"}

	ErrCrossSlot    = kind{"cross_slot", ClassConfiguration, "not executed: keys of several slots, stop this SKU"}
	ErrOutOfMemory  = kind{"out_of_memory", ClassConfiguration, "not executed: Redis is out of memory"}
	ErrNoPermission = kind{"no_permission", ClassConfiguration, "not executed: the Redis user lacks the right or the password is wrong"}
	ErrRefused      = kind{"refused", ClassConfiguration, "refused by Redis"}
	// ErrStandaloneClient means that a client of a single server was redirected.
	ErrStandaloneClient = kind{
		"standalone_client", ClassConfiguration,
		"not executed: Redis is a cluster, and this client reaches only one node: connect with client.Connect, or set the reconciler's redis.mode to auto",
	}

	ErrWrongData       = kind{"wrong_data", ClassData, "refused before any write: wrong data"}
	ErrInvalidArgument = kind{"invalid_argument", ClassData, "not sent: invalid argument"}
)

// kind is a sentinel that carries its class and its name in metrics.
type kind struct {
	name    string
	class   Class
	meaning string
}

func (k kind) Error() string { return k.meaning }

// Is lets a caller that asks again after a lost reply do the same after an unknown one.
func (k kind) Is(target error) bool { return k == ErrUnknownReply && target == ErrOutcomeUnknown }

// CallError is the failure of one call.
type CallError struct {
	Script string
	Scope  reservation.Scope
	Key    string // the key that is to blame, else the first key of the call
	Kind   error  // one of the Err… kinds
	Cause  error  // what Redis, the network or the context said; may be nil
}

func (e *CallError) Error() string {
	text := fmt.Sprintf("%s of %s: %v", e.Script, e.Scope, e.Kind)
	if e.Cause != nil {
		text += ": " + e.Cause.Error()
	}
	return text
}

// Unwrap makes the kind and the cause visible to errors.Is and errors.As.
func (e *CallError) Unwrap() []error {
	if e.Cause == nil {
		return []error{e.Kind}
	}
	return []error{e.Kind, e.Cause}
}

// Classify returns the class of a [Result]'s error. Any other error is [ClassUnknown].
func Classify(err error) Class {
	if err == nil {
		return ClassNone
	}
	if k, ok := errors.AsType[kind](err); ok {
		return k.class
	}
	return ClassUnknown
}

// KindName is the stable name of an error's kind, for metrics and tasks.
func KindName(err error) string {
	if k, ok := errors.AsType[kind](err); ok {
		return k.name
	}
	return ErrOutcomeUnknown.name
}

// redisKinds are the replies by which Redis refuses to run a script at all.
var redisKinds = []struct {
	prefix string
	kind   kind
}{
	{"NOSCRIPT", ErrNoScript},
	{"WRONGDATA", ErrWrongData},
	{"OOM", ErrOutOfMemory},
	{"CROSSSLOT", ErrCrossSlot},
	{"MOVED", ErrRedirected},
	{"ASK", ErrRedirected},
	{"TRYAGAIN", ErrTryAgain},
	{"CLUSTERDOWN", ErrClusterDown},
	{"MASTERDOWN", ErrMasterDown},
	{"READONLY", ErrReadOnly},
	{"NOREPLICAS", ErrNotEnoughReplicas},
	{"MISCONF", ErrPersistence},
	{"LOADING", ErrLoading},
	{"BUSY", ErrBusy},
	{"NOPERM", ErrNoPermission},
	{"NOAUTH", ErrNoPermission},
	{"WRONGPASS", ErrNoPermission},
	{"ERR max number of clients reached", ErrMaxClients},
	{"DENIED", ErrRefused},
	{"ERR unknown command", ErrRefused},
	{"ERR unknown subcommand", ErrRefused},
	// Alibaba Cloud's proxy checks a script before it passes it on.
	{"ERR bad lua script for redis cluster,", ErrRefused},
	{"ERR eval/evalsha command keys must", ErrCrossSlot},
}

// kindOf classifies a call's error. A command that was never written to a connection certainly did not run.
func kindOf(err error, written bool) kind {
	if fromRedis, ok := errors.AsType[redis.Error](err); ok {
		k := kindOfReply(fromRedis.Error())
		if k == ErrUnknownReply && !written { // the reply was to the login
			return ErrRefused
		}
		return k
	}
	op, network := errors.AsType[*net.OpError](err)
	switch {
	case !written && errors.Is(err, ErrNotAllowed): // A hook of the client has refused it.
		return ErrNotAllowed
	case !written,
		network && op.Op == "dial",
		errors.Is(err, redis.ErrPoolTimeout), errors.Is(err, redis.ErrPoolExhausted):
		return ErrUnreachable
	default:
		return ErrOutcomeUnknown
	}
}

func kindOfReply(text string) kind {
	// An error raised inside a script names its line. The script may have written before it.
	if strings.Contains(text, "@user_script") {
		return ErrScriptFailed
	}
	for _, r := range redisKinds {
		if text == r.prefix || strings.HasPrefix(text, r.prefix+" ") {
			return r.kind
		}
	}
	return ErrUnknownReply
}

// kindOfRefusedLoad classifies a call that was answered NOSCRIPT by the reply to SCRIPT LOAD. Whatever that says, the
// call did not run.
func kindOfRefusedLoad(reply redis.Error) kind {
	if k := kindOfReply(reply.Error()); k.class != ClassUnknown {
		return k
	}
	return ErrNoScript
}

// wrongKey reads the key that a script refused from `WRONGDATA <key>`.
func wrongKey(err error, fallback string) string {
	if fromRedis, ok := errors.AsType[redis.Error](err); ok {
		if _, key, ok := strings.Cut(fromRedis.Error(), "WRONGDATA "); ok {
			return key
		}
	}
	return fallback
}
