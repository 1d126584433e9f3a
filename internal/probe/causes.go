package probe

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"
)

// Why a service fails. Each has an entry in causes.yaml, with the one remedy that the log, the headline and doctor give.
const (
	CauseUnreachable    = "unreachable"
	CauseSlow           = "slow"
	CauseStarting       = "starting"
	CauseCertificate    = "certificate"
	CauseLoginRefused   = "login_refused"
	CauseNoConnection   = "connections_full"
	CauseMemoryFull     = "memory_full"
	CauseDiskFull       = "disk_full"
	CauseReplica        = "replica"
	CauseReadOnly       = "read_only"
	CauseTooFewReplicas = "too_few_replicas"
	CauseRefused        = "refused" // it answers, with an error that none of the others fits
)

// CauseOnTheWire classifies an error that is no answer of the service.
func CauseOnTheWire(err error) string {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	op, network := errors.AsType[*net.OpError](err)
	timeout, _ := errors.AsType[net.Error](err)
	switch {
	case untrusted, network && op.Op == "remote error" && strings.Contains(op.Err.Error(), "certificate"): // theirs, or ours
		return CauseCertificate
	case network && op.Op == "dial":
		return CauseUnreachable
	case errors.Is(err, context.DeadlineExceeded), timeout != nil && timeout.Timeout():
		return CauseSlow
	default:
		return CauseUnreachable
	}
}

// The shares of its disk at which a broker acts. They are RocketMQ's defaults, and also the highest that it accepts.
const (
	DiskFilling  = 0.80 // ours, to warn in time
	DiskDeleting = 0.85 // it deletes its oldest messages, read or not
	DiskRefusing = 0.90 // it takes no more messages
)
