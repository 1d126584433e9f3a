package gateway

import (
	"fmt"
	"strings"
	"sync"
)

// storeState says whether a store works for this instance.
type storeState string

const (
	storeUnchecked storeState = "unchecked"
	storeWorks     storeState = "works"
	storeFails     storeState = "fails"
)

// storeHealth is the result of a store's latest check.
type storeHealth struct {
	state storeState
	cause string // with storeFails
}

// storeStatus keeps a store's health, and tells the log and the metrics when it changes.
type storeStatus struct {
	label        string
	works, fails string // the log's messages
	metrics      *metrics
	log          *throttledLog

	mu          sync.Mutex
	health      storeHealth
	loggedCause string
}

// newStoreStatus takes the store's label in the metrics, its name, and what its failure means and calls for.
func (b *backend) newStoreStatus(label, name, consequence string) *storeStatus {
	return &storeStatus{
		label: label, works: name + " works", fails: name + " does not work for this gateway, so " + consequence,
		metrics: b.metrics, log: b.log, health: storeHealth{state: storeUnchecked},
	}
}

func (s *storeStatus) current() storeHealth {
	s.mu.Lock()
	defer s.mu.Unlock()

	return s.health
}

// record takes the result of a check.
func (s *storeStatus) record(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if err == nil {
		s.recordSuccess()
	} else {
		s.recordFailure(causeOf(err))
	}
}

func (s *storeStatus) recordSuccess() {
	if s.health.state == storeWorks {
		return
	}

	s.health = storeHealth{state: storeWorks}
	s.metrics.storeUp.WithLabelValues(s.label).Set(1)
	s.log.Info(s.works)
}

func (s *storeStatus) recordFailure(cause string) {
	began := s.health.state != storeFails
	if began {
		s.health = storeHealth{state: storeFails}
		s.metrics.storeUp.WithLabelValues(s.label).Set(0)
	}

	s.health.cause = cause

	// A cause that names a local port differs at each check, so further causes are throttled.
	if began || (cause != s.loggedCause && s.log.due(s.label)) {
		s.loggedCause = cause
		s.log.Warn(s.fails, "error", cause)
	}
}

// causeOf makes one short line of an error. Redis echoes the arguments of a command that it does not know, and those
// of AUTH are secret.
func causeOf(err error) string {
	text, _, _ := strings.Cut(err.Error(), ", with args beginning with")

	return fmt.Sprintf("%.500s", strings.Join(strings.Fields(text), " "))
}
