package gatewayreport

import (
	"cmp"
	"encoding/json"
	"errors"
	"regexp"
	"strings"
	"time"
	"unicode"
)

// Interval is the time between two reports of an instance.
const Interval = 5 * time.Second

// What one report may hold.
const (
	maxBytes      = 16 << 10
	maxNameLength = 100
	maxErrorRunes = 300
)

// Report is what an instance says about itself. Other releases read it, so fields may only be added.
type Report struct {
	Name      string    `json:"name"`
	Version   string    `json:"version"`
	StartedAt time.Time `json:"started_at"`
	Stopped   bool      `json:"stopped,omitempty"` // it has shut down in order

	DottedIDs bool `json:"dotted_ids,omitempty"` // it accepts dots in activity and SKU ids, as releases before 0.13.0 do not

	Keys     Keys     `json:"keys"`
	Messages Messages `json:"messages"`

	Redis             Store     `json:"redis"` // it may store reports and yet refuse purchases
	Postgres          Store     `json:"postgres"`
	Database          Database  `json:"database,omitzero"`
	Broker            Store     `json:"broker"`
	CertificateExpiry time.Time `json:"certificate_expiry,omitzero"`

	Latest  Counts   `json:"latest"`  // of the last [latestPeriod]
	Minutes []Counts `json:"minutes"` // of each minute of the [Window], the newest first

	// These are by the instance's clock, like StartedAt.
	SentAt   time.Time `json:"sent_at,omitzero"`
	ServedAt time.Time `json:"served_at,omitzero"` // the first report after it last served a buyer
}

// Store says whether a store works for an instance.
type Store struct {
	State string `json:"state"`
	Error string `json:"error,omitempty"`
}

// The states of a [Store].
const (
	StoreUnused    = "unused"
	StoreUnchecked = "unchecked"
	StoreWorks     = "works"
	StoreFails     = "fails"
)

// Encode leaves out the key changes if there are too many to fit.
func (r Report) Encode() ([]byte, error) {
	r = r.sanitized()

	encoded, err := json.Marshal(r)
	if err != nil || len(encoded) <= maxBytes {
		return encoded, err
	}

	r.Keys.Changes = nil

	return json.Marshal(r)
}

// Decode reads an untrusted report. Its texts come out short and printable, and its counts are safe to add up.
func Decode(encoded string) (Report, error) {
	if len(encoded) > maxBytes {
		return Report{}, errors.New("the report is too large")
	}

	var r Report
	if err := json.Unmarshal([]byte(encoded), &r); err != nil {
		return Report{}, err
	}

	if r.Name == "" {
		return Report{}, errors.New("the report has no name")
	}

	return r.sanitized(), nil
}

func (r Report) sanitized() Report {
	r.Name = identifier(r.Name)
	r.Version = identifier(r.Version)
	r.Keys.Base = identifier(r.Keys.Base)
	r.StartedAt = encodable(r.StartedAt)
	r.SentAt = encodable(r.SentAt)
	r.ServedAt = encodable(r.ServedAt)
	r.CertificateExpiry = encodable(r.CertificateExpiry)
	r.Redis = r.Redis.sanitized()
	r.Postgres = r.Postgres.sanitized()
	r.Database.ServerStart = encodable(r.Database.ServerStart)
	r.Broker = r.Broker.sanitized()
	r.Latest = r.Latest.sanitized()

	minutes := make([]Counts, min(len(r.Minutes), windowMinutes))
	for i := range minutes {
		minutes[i] = r.Minutes[i].sanitized()
	}
	r.Minutes = minutes

	return r
}

func (s Store) sanitized() Store {
	switch s.State {
	case StoreUnused, StoreWorks:
		return Store{State: s.State}
	case StoreFails:
		return Store{State: s.State, Error: cmp.Or(plainText(s.Error), "?")}
	default:
		return Store{State: StoreUnchecked}
	}
}

var notInIdentifier = regexp.MustCompile(`[^A-Za-z0-9._:+-]`)

func identifier(text string) string {
	return notInIdentifier.ReplaceAllString(text[:min(len(text), maxNameLength)], "?")
}

// plainText returns one short line. To package texts, a backtick starts a command, and a semicolon another diagnosis.
func plainText(text string) string {
	runes := []rune(strings.Join(strings.Fields(text), " "))
	runes = runes[:min(len(runes), maxErrorRunes)]

	for i, r := range runes {
		switch {
		case r == '`':
			runes[i] = '\''
		case r == ';':
			runes[i] = ','
		case !unicode.IsGraphic(r):
			runes[i] = '?'
		}
	}

	return string(runes)
}

// encodable drops a time that JSON can read but not write in UTC.
func encodable(t time.Time) time.Time {
	if _, err := t.UTC().MarshalJSON(); err != nil {
		return time.Time{}
	}

	return t.UTC()
}
