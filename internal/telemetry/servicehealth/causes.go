package servicehealth

import (
	"context"
	"errors"
	"io"
	"net"
	"regexp"
	"syscall"
)

// Why a service fails. Each has an entry in causes.yaml, with the one remedy that the log, the status summary and doctor give.
const (
	CauseUnreachable    = "unreachable"
	CauseSlow           = "slow"
	CausePoolerCutOff   = "pooler_cut_off"
	CauseStarting       = "starting"
	CauseCertificate    = "certificate"
	CauseDropped        = "connection_dropped"
	CauseLoginRefused   = "login_refused"
	CauseNoConnection   = "connections_full"
	CauseMemoryFull     = "memory_full"
	CauseDiskFull       = "disk_full"
	CauseReplica        = "replica"
	CauseReadOnly       = "read_only"
	CauseTooFewReplicas = "too_few_replicas"
	CauseClusterDown    = "cluster_down"
	CauseRefused        = "refused" // it answers, with an error that none of the others fits
)

// CauseOnTheWire classifies an error that is no reply of the service. A server counts as unreachable, and so as one to
// start, only if no connection to it could be made.
func CauseOnTheWire(err error) string {
	op, network := errors.AsType[*net.OpError](err)
	_, unresolved := errors.AsType[*net.DNSError](err)
	timeout, _ := errors.AsType[net.Error](err)
	switch {
	case err == nil:
		return CauseUnreachable
	case certificateError.MatchString(err.Error()):
		return CauseCertificate
	case tlsError.MatchString(err.Error()), closedByPeer(err):
		return CauseDropped
	case network && op.Op == "dial", unresolved, errors.Is(err, syscall.EHOSTUNREACH):
		return CauseUnreachable
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled), timeout != nil && timeout.Timeout():
		return CauseSlow
	default:
		return CauseRefused
	}
}

// Most errors of crypto/tls have no exported type.
var (
	certificateError = regexp.MustCompile(`(^|\s)(x509: |tls: .*certificate)`)
	tlsError         = regexp.MustCompile(`(^|\s)tls: |server refused TLS`)
)

func closedByPeer(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// The shares of its disk at which a broker acts. They are RocketMQ's defaults, and also the highest that it accepts.
const (
	DiskFilling  = 0.80 // ours, to warn in time
	DiskDeleting = 0.85 // it deletes its oldest messages, read or not
	DiskRefusing = 0.90 // it takes no more messages
)
