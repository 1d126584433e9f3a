package pgstore

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

const (
	// IncidentRefresh is how often the daemon records an incident that continues.
	IncidentRefresh = 30 * time.Second
	// IncidentLasts is how long such a record counts. A new leader that finds the problem within it continues the incident.
	IncidentLasts = 3 * time.Minute

	maxDailyIncidents = 12 // of one problem
	maxIncidents      = 10_000
)

// WaitingBuyers is the prefix of [Incident].Problem if buyers wait for their orders. The cause follows it.
const WaitingBuyers = "buyers_"

// ConsumerAbsent is the [Incident].Problem of a consumer group without members. Its activities share its start.
const ConsumerAbsent = WaitingBuyers + "no_consumer"

// Incident is a problem that had no task, and that notified operators or kept buyers waiting.
// Its times are those of the daemon's clock, because PostgreSQL may have been down.
type Incident struct {
	Problem      string
	ActivityID   string // empty if it concerns all
	Title        texts.Text
	StartedAt    time.Time
	SeenAt       time.Time // its end, if it has ended
	Ended        bool
	Intermittent bool // it came and went in between

	// These two are only written.
	Extent        int64     // what Title counts. A title with a smaller extent does not replace the stored one
	RecordedStart time.Time // the StartedAt of its last record, which this one corrects
}

// RecordIncident stores an incident, or extends the one that it continues. So does every incident of a problem that
// has had its [maxDailyIncidents]. Repeating a call changes nothing.
func (s *Store) RecordIncident(ctx context.Context, i Incident) error {
	return s.write(ctx, "record an incident", func(tx pgx.Tx) error {
		values := pgx.NamedArgs{
			"problem": storable(i.Problem), "activity": i.ActivityID, "en": storable(i.Title.EN), "zh": storable(i.Title.ZH),
			"started": i.StartedAt, "seen": i.SeenAt, "ended": i.Ended, "intermittent": i.Intermittent,
			"extent": i.Extent, "recorded": i.RecordedStart, "lasts": IncidentLasts, "daily": maxDailyIncidents, "kept": maxIncidents,
		}

		extended, err := tx.Exec(ctx, `
			WITH earlier AS (SELECT started_at FROM seckill.incident WHERE problem = @problem AND activity_id = @activity AND started_at <= @seen)
			UPDATE seckill.incident SET
				started_at = CASE WHEN started_at = @recorded THEN @started ELSE started_at END,
				title_en = CASE WHEN extent > @extent THEN title_en ELSE @en END,
				title_zh = CASE WHEN extent > @extent THEN title_zh ELSE @zh END,
				extent = greatest(extent, @extent),
				seen_at = greatest(seen_at, @seen),
				ended = CASE WHEN seen_at > @seen THEN ended ELSE @ended END,
				intermittent = intermittent OR @intermittent OR (ended AND seen_at < @started::timestamptz)
			WHERE problem = @problem AND activity_id = @activity AND started_at = (SELECT max(started_at) FROM earlier)
			  AND (seen_at >= @started::timestamptz
			       OR (NOT ended AND seen_at + @lasts::interval >= @started::timestamptz)
			       OR (SELECT count(*) FROM earlier WHERE started_at + interval '24 hours' > @started::timestamptz) >= @daily)`, values)
		if err != nil || extended.RowsAffected() > 0 {
			return err
		}

		_, err = tx.Exec(ctx, `
			WITH oldest AS (DELETE FROM seckill.incident WHERE ctid IN (SELECT ctid FROM seckill.incident ORDER BY seen_at DESC OFFSET @kept::int - 1))
			INSERT INTO seckill.incident (problem, activity_id, started_at, seen_at, ended, intermittent, title_en, title_zh, extent)
			VALUES (@problem, @activity, @started, @seen, @ended, @intermittent, @en, @zh, @extent) ON CONFLICT DO NOTHING`, values)

		return err
	})
}

func (r *ActivityRecords) readIncidents(ctx context.Context, tx pgx.Tx, span activitySpan) (err error) {
	r.Incidents, err = query(ctx, tx, scanIncident, `SELECT `+incidentColumns+` FROM seckill.incident
		WHERE activity_id IN ('', $1) AND seen_at >= $2 AND started_at < $3 ORDER BY problem, activity_id, started_at`,
		span.activityID, span.since, span.until)

	return err
}

// IncidentsSince returns the incidents of all activities that were seen since a time, the newest first.
func (s *Store) IncidentsSince(ctx context.Context, since time.Time) ([]Incident, error) {
	incidents, err := query(ctx, s.pool, scanIncident, `SELECT `+incidentColumns+` FROM seckill.incident
		WHERE seen_at >= $1 ORDER BY started_at DESC, problem, activity_id`, since)

	return incidents, failed("read the recent incidents", err)
}

const incidentColumns = `problem, activity_id, title_en, title_zh, started_at, seen_at, ended, intermittent`

func scanIncident(row pgx.CollectableRow) (i Incident, _ error) {
	err := row.Scan(&i.Problem, &i.ActivityID, &i.Title.EN, &i.Title.ZH, &i.StartedAt, &i.SeenAt, &i.Ended, &i.Intermittent)

	return i, err
}

// Answered is a reservation with an order or a refusal, and the time of its claim.
type Answered struct {
	reservation.Ref

	At time.Time
}

// AnsweredSince lists the first limit ORDER and REJECTED claims since a time. One that names no version or bucket is
// listed for each live bucket that it may be of.
func (s *Store) AnsweredSince(ctx context.Context, since time.Time, limit int) ([]Answered, error) {
	claims := forBothAnswers(func(outcome string) string {
		return `SELECT reservation_id, activity_id, sku_id, activity_version, bucket_id, claimed_at FROM seckill.reservation_claim
			WHERE outcome = ` + outcome + ` AND claimed_at >= $1 ORDER BY claimed_at LIMIT $2`
	})

	return collect(ctx, s, "list the answers since an incident began", func(row pgx.CollectableRow) (a Answered, _ error) {
		err := row.Scan(&a.Scope.ActivityID, &a.Scope.SKUID, &a.Scope.Version, &a.Scope.Bucket, &a.ID, &a.At)

		return a, err
	}, `SELECT s.activity_id, s.sku_id, s.activity_version, s.bucket_id, c.reservation_id, c.claimed_at
		FROM (`+claims+`) AS c JOIN seckill.scope AS s USING (activity_id, sku_id)
		WHERE s.retention_until > now() AND s.activity_version = coalesce(c.activity_version, s.activity_version)
		  AND s.bucket_id = coalesce(c.bucket_id, s.bucket_id)
		ORDER BY c.claimed_at LIMIT $2`, since, limit)
}
