package reservation_test

import (
	"encoding/json"
	"errors"
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/seckill/reconciler/reservation"
)

// withFields is a well-formed reservation whose hash has these fields too.
func withFields(fields map[string]string) reservation.Reservation {
	hash := wellFormed()
	maps.Copy(hash, fields)
	return reservation.NewMember(testScope, "r1", hash).InScope()
}

func mustBody(t *testing.T, text string) *reservation.Template {
	t.Helper()
	body, err := reservation.ParseBody(text)
	if err != nil {
		t.Fatal(err)
	}
	return body
}

func TestEveryFieldOfTheHashCanBeUsed(t *testing.T) {
	own := map[string]string{"address_id": "17", "note": "", `odd"name`: "a\x00\xff\"b"}
	r := withFields(own)
	hash := wellFormed()
	maps.Copy(hash, own)
	for name, want := range hash {
		if got, there := r.Field(name); got != want || !there {
			t.Errorf("%s is %q (%t), want %q", name, got, there, want)
		}
	}
	if _, there := r.Field("coupon"); there {
		t.Error("a field that the hash lacks is there")
	}
}

func TestTheDefaultBodyIsTheContractsByteForByte(t *testing.T) {
	for _, user := range []string{"u1", "ann@example.com", `<a & "b">\`, "李\u2028\n", "\xff"} {
		r := withFields(map[string]string{"user_id": user})
		want, _ := reservation.NewOrderMessage(r).Marshal()
		if got, err := mustBody(t, reservation.DefaultBody).Render(r); got != string(want) || err != nil {
			t.Errorf("%s, %v; want %s", got, err, want)
		}
	}
}

func TestWrongTemplatesAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		`None`:                            "neither a JSON object",
		`${reservation_id}`:               "neither a JSON object",
		`{"id":""}`:                       "single quotes",
		`{"sku":${sku_id}}`:               "one reservation from another",
		`{"id":"${reservation_id"}`:       "is no placeholder",
		`{"id":"${}"}`:                    "is no placeholder",
		`{"id":"${reservation_id}",}`:     "is no JSON",
		`{"id":"\${reservation_id}"}`:     "is no JSON",
		`{"id":"\u004${reservation_id}"}`: "is no JSON",
		`{"id":1${user_id}}`:              "is no JSON",
		`{"id":${user_id}${sku_id}}`:      "is no JSON",
		`{${user_id}:1}`:                  "is no JSON",
		`{"a${user_id}b" :1}`:             "name of a field",
		`{"id":${message_id}}`:            "with the quotes",
		"[" + strings.Repeat(" ", 65<<10): "longer than 64 KiB",
	} {
		if _, err := reservation.ParseBody(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("body %.50s: %v, want %q", text, err, want)
		}
	}
	for text, want := range map[string]string{
		"order":                       "one reservation from another",
		"${message_id} ${user_id}":    "has a space",
		"${reservation_id}-${status}": "changes after",
	} {
		if _, err := reservation.ParseKey(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("key %s: %v, want %q", text, err, want)
		}
	}
}

func TestAValueThatDoesNotFitItsPlaceIsRefused(t *testing.T) {
	body := mustBody(t, `{"n":${n}}`)
	for value, fits := range map[string]bool{
		"0": true, "-1.5e3": true, "9223372036854775807": true, "true": true,
		"": false, "007": false, "1\n": false, `1,"admin":true`: false, `"x"`: false, "null": false, "{}": false,
	} {
		got, err := body.Render(withFields(map[string]string{"n": value}))
		if fits && got != `{"n":`+value+`}` || !fits && (err == nil || err.Error() != "field_unusable: n") {
			t.Errorf("%q gives %q, %v", value, got, err)
		}
	}
	key, _ := reservation.ParseKey("k-${n}")
	if got, err := key.Render(withFields(map[string]string{"n": "a\x02TAGS\x01b"})); err == nil {
		t.Errorf("the key is %q", got)
	}
}

// Whatever the template and the value: the text is JSON of the same shape as for a harmless value.
func FuzzBody(f *testing.F) {
	for _, text := range []string{reservation.DefaultBody, `{"a":["x${v}y",${v}],"b":{"c":"\\${v}\""}}`, `{"\u00${v}":1}`, `[-${v}]`, "none", "${"} {
		for _, value := range []string{"1", `","admin":"yes`, `\`, "1]", "${v}", "\xff"} {
			f.Add(text, value)
		}
	}
	f.Fuzz(func(t *testing.T, text, value string) {
		_, _ = reservation.ParseKey(text)
		body, err := reservation.ParseBody(text)
		if err != nil {
			return
		}
		got, err := body.Render(withFields(map[string]string{"v": value, "user_id": value}))
		if err != nil {
			if _, ok := errors.AsType[*reservation.UnbuildableError](err); !ok {
				t.Fatal(err)
			}
			return
		}
		harmless, err := body.Render(withFields(map[string]string{"v": "1", "user_id": "1"}))
		if err != nil || !json.Valid([]byte(got)) {
			t.Fatalf("%q gives %q, and for a harmless value %v", text, got, err)
		}
		if diff := cmp.Diff(shape(harmless), shape(got)); diff != "" {
			t.Errorf("%q has left its place in %q:\n%s", value, text, diff)
		}
	})
}

// shape lists the brackets of a JSON text, and a 0 for everything else.
func shape(text string) (tokens []json.Delim) {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	for token, err := decoder.Token(); err == nil; token, err = decoder.Token() {
		bracket, _ := token.(json.Delim)
		tokens = append(tokens, bracket)
	}
	return tokens
}

func TestWhatCannotBeBuiltWaitsAndWhatIsOutdatedIsSentAgain(t *testing.T) {
	const (
		late  = expiresAtMS + 60_000
		early = reservedAtMS + 5000
		other = reservation.SentInOtherForm
	)
	none, needy := mustBody(t, "none"), mustBody(t, `{"a":"${address_id}"}`)
	for _, c := range []struct {
		status      reservation.Status
		message     reservation.MessageState
		senders     reservation.Senders
		body        *reservation.Template
		nowMS       int64
		verb, cause string
		task        string
	}{
		{"RESERVED", "", 0, none, early, "wait", "body_none", ""},
		{"RESERVED", "", 0, none, early + 10_000, "wait", "body_none", "body_none"},
		{"SEND_UNKNOWN", "", 0, needy, late, "wait", "field_unusable", "field_unusable: address_id"},
		{"ENQUEUED", "ABSENT", 0, none, late, "wait", "body_none", "body_none"},
		{"ENQUEUED", "CONSUMED", reservation.SentByGateway, none, late, "release", "consumed_without_claim", ""},
		{"ENQUEUED", "CONSUMED", other, nil, late, "resend", "message_outdated", ""},
		{"ENQUEUED", "DEAD", other, nil, late, "resend", "message_outdated", ""},
		{"ENQUEUED", "PENDING", other, nil, late, "wait", "message_pending", ""},
		{"ENQUEUED", "CONSUMED", other, none, late, "wait", "body_none", "body_none"},
		{"ENQUEUED", "CONSUMED", other | reservation.SentByDaemon, nil, late, "release", "consumed_without_claim", ""},
		{"ENQUEUED", "CONSUMED", other | reservation.SentByGateway, nil, late, "release", "consumed_without_claim", ""},
	} {
		in := input(c.status, "NONE", c.message, c.nowMS)
		in.Messages.Senders, in.Policy.Body = c.senders, c.body
		a, task := reservation.Decide(in), ""
		if a.Task != nil {
			task = a.Task.Cause
		}
		if string(a.Verb) != c.verb || a.Cause != c.cause || task != c.task {
			t.Errorf("%+v: %+v, task %q", c, a, task)
		}
	}
}
