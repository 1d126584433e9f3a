package sales

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// Spec describes an activity version of one SKU.
type Spec struct {
	ActivityID string
	SKUID      string
	Version    int64
	Total      int64
	Buckets    int64
	StartsAt   time.Time
	EndsAt     time.Time
	Retention  time.Duration // after EndsAt
	AllowSmall bool          // permit fewer than MinPerBucket units in a bucket

	// VersionOmitted means that Version is only the default, which is refused once the activity has another.
	VersionOmitted bool

	// StartsIn and EndsIn are set for a time that was typed relative to now.
	StartsIn, EndsIn *time.Duration
}

// WithTimes returns the description with the times as they were typed.
func (s Spec) WithTimes(starts, ends Instant) Spec {
	s.StartsAt = starts.At
	s.StartsIn = starts.fromNow()
	s.EndsAt = ends.At
	s.EndsIn = ends.fromNow()

	return s
}

// typedTimes is the same whenever the same times are typed. It is stored, so its wording must stay.
func (s Spec) typedTimes() string {
	return fmt.Sprintf("starts %s, ends %s, retention %s", typedTime(s.StartsAt, s.StartsIn), typedTime(s.EndsAt, s.EndsIn), s.Retention)
}

func typedTime(at time.Time, fromNow *time.Duration) string {
	if fromNow != nil {
		return "+" + fromNow.String()
	}

	return at.UTC().Truncate(time.Millisecond).Format(time.RFC3339Nano)
}

// hasTimesOf reports whether the description names the times that a version has now.
func (s Spec) hasTimesOf(r pgstore.RegisteredScope) bool {
	v, _ := s.registration()

	return v.StartsAt.Equal(r.StartsAt) && v.EndsAt.Equal(r.EndsAt) && (r.Rescheduled || s.hasRetentionOf(r))
}

// hasRetentionOf reports whether the keys would expire when those of the version do.
func (s Spec) hasRetentionOf(r pgstore.RegisteredScope) bool {
	v, _ := s.registration()

	return v.RetentionUntil.Equal(r.RetentionUntil)
}

// ID names the version.
func (s Spec) ID() reservation.VersionID {
	return reservation.VersionID{ActivityID: s.ActivityID, SKUID: s.SKUID, Version: s.Version}
}

func (s Spec) String() string { return s.ID().String() }

// Scopes are the version's buckets.
func (s Spec) Scopes() []reservation.Scope {
	scopes := make([]reservation.Scope, s.Buckets)
	for i := range scopes {
		scopes[i] = s.ID().Scope(int64(i))
	}
	return scopes
}

// SpecError says which field of a [Spec] is wrong, by the name that flags, files and forms give it.
type SpecError struct {
	Field string
	Why   texts.Text
}

func (e *SpecError) Error() string { return e.Field + ": " + e.Why.EN }

// Explanation implements [texts.Explainer].
func (e *SpecError) Explanation() texts.Text { return e.Why }

// Validate reports everything that is wrong with the description.
func (s Spec) Validate() error {
	errs := []error{s.ID().Scope(0).Validate()}
	wrong := func(field string, why texts.Text) { errs = append(errs, &SpecError{field, why}) }

	if s.Total < 0 || s.Total >= reservation.MaxNumber {
		wrong("total", texts.Say("spec.total", "units", s.Total))
	}
	if s.Buckets < 1 || s.Buckets > redisstore.MaxBuckets {
		wrong("buckets", texts.Say("spec.buckets", "buckets", s.Buckets, "max", redisstore.MaxBuckets))
	} else if s.Buckets > 1 && s.Total/s.Buckets < MinPerBucket && !s.AllowSmall {
		wrong("buckets", texts.Say("spec.small_buckets", "units", s.Total, "buckets", s.Buckets, "min", MinPerBucket, "fitting", max(s.Total/MinPerBucket, 1)))
	}
	if !s.EndsAt.After(s.StartsAt) {
		wrong("ends", endNotAfterStart(s.StartsAt, s.EndsAt))
	}
	if s.Retention <= 0 {
		wrong("retention", texts.Say("spec.retention", "retention", s.Retention))
	}

	return errors.Join(errs...)
}

func endNotAfterStart(starts, ends time.Time) texts.Text {
	return texts.Say("spec.ends", "ends", ends.Format(time.RFC3339), "starts", starts.Format(time.RFC3339))
}

// Instant is a point in time as operators write it: RFC 3339, `now`, or `+10m`
// from now. It is a flag's value and a value of a file.
type Instant struct {
	At       time.Time
	Relative bool // to now
	in       time.Duration
	text     string
}

func (i *Instant) fromNow() *time.Duration {
	if !i.Relative {
		return nil
	}

	return new(i.in)
}

// CountFrom makes a time such as +10m count from its preview, so that the confirmation applies the time that was shown.
// The time "now" stays now: a sale cannot end before its last purchase.
func (i *Instant) CountFrom(preview time.Time) {
	if i.Relative && i.in != 0 {
		i.At = preview.Add(i.in)
	}
}

// String is what was written.
func (i *Instant) String() string { return i.text }

// Type names the value in help texts.
func (i *Instant) Type() string { return "time" }

// Set reads what was written.
func (i *Instant) Set(text string) error { return i.SetIn(text, nil) }

// SetIn is [Instant.Set], and reads a time without a zone in the given one, if that is not nil.
func (i *Instant) SetIn(text string, zone *time.Location) error {
	text = strings.TrimSpace(text)
	at, relative := time.Now(), true
	var d time.Duration
	var err error
	if after, ok := strings.CutPrefix(text, "+"); ok {
		d, err = config.Duration(after)
		at = at.Add(d)
	} else if !strings.EqualFold(text, "now") {
		at, err = config.TimeIn(text, zone)
		relative = false
	}
	if err != nil {
		return err
	}
	*i = Instant{At: at, Relative: relative, in: d, text: text}
	return nil
}
