package redisstore

import "time"

// OldestWait returns how long the oldest member of either index has been due, or 0.
func (s Snapshot) OldestWait() time.Duration {
	oldest := s.TimeMS
	if s.Pending > 0 {
		oldest = min(oldest, s.PendingOldestMS)
	}
	if s.Expiry > 0 {
		oldest = min(oldest, s.ExpiryOldestMS)
	}
	return time.Duration(s.TimeMS-oldest) * time.Millisecond
}
