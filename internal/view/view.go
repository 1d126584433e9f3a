// Package view defines the JSON that the commands print and the API returns.
package view

import (
	"time"
)

// NonNil makes JSON say [] rather than null.
func NonNil[T any](s []T) []T {
	if s == nil {
		return []T{}
	}
	return s
}

// OrNull makes JSON say null for the zero time.
func OrNull(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}
