package contract

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/reservation"
)

var update = flag.Bool("update", false, "write vectors.json anew")

const (
	file     = "vectors.json"
	activity = "10001"
	sku      = "88001"
	secret   = "change me"
)

var longestID = strings.Repeat("x", 128)

type object = map[string]any

func TestVectorsAreWhatTheCodeDoes(t *testing.T) {
	made := render(t, []section{
		{"about", []any{
			"Known answers of docs/reference/contract.md, explained in docs/adopt/languages.md. Written by `make vectors`.",
			"Texts are UTF-8. Every number is below 2^53.",
			"A call is a plain Redis command, or a script with its reply. Its now_ms is fixed; a real caller passes 0.",
		}},
		{"identifiers", identifiers()},
		{"user_ids", userIDs()},
		{"sale_ids", saleIDs()},
		{"reservations", reservations()},
		{"secrets", secrets()},
		{"shards", shards()},
		{"buckets", buckets()},
		{"scopes", scopes()},
		{"request_results", requestResults()},
		{"messages", messages(t)},
		{"refused_messages", refusedMessages(t)},
		{"scripts", scripts},
		{"calls", recordSale(t)},
	})
	if *update {
		if err := os.WriteFile(file, []byte(made), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff(read(t, file), made); diff != "" {
		t.Errorf("other programs rely on these answers; if you only added some, run `make vectors` (-file +code):\n%s", diff)
	}
}

type section struct {
	name string
	rows []any
}

// render writes one row a line, so that a changed answer is one changed line.
func render(t *testing.T, sections []section) string {
	t.Helper()
	var parts []string
	for _, s := range sections {
		var lines bytes.Buffer
		encoder := json.NewEncoder(&lines)
		encoder.SetEscapeHTML(false)
		for _, row := range s.rows {
			if err := encoder.Encode(row); err != nil {
				t.Fatal(err)
			}
		}
		rows := strings.ReplaceAll(strings.TrimSpace(lines.String()), "\n", ",\n    ")
		parts = append(parts, fmt.Sprintf("  %q: [\n    %s\n  ]", s.name, rows))
	}
	return "{\n" + strings.Join(parts, ",\n") + "\n}\n"
}

func identifiers() (rows []any) {
	for _, id := range []string{
		"a", "007", "Az09_-", "3f2b8c1e-7d4a-4e0b-9c55-0a1b2c3d4e5f", longestID, longestID + "x",
		"", "a b", "alice\n", "a\x00b", "a|b", "{a}", "a:b", "a.b", "a@b",
		"müller", "\u5f20\u4e09", "１２３", "٤٢", "\u212a", "🛒", // letters and digits outside ASCII; U+212A folds to k
	} {
		rows = append(rows, object{"id": id, "valid": reservation.ValidateID(id) == nil})
	}
	return rows
}

// userIDs have a rule of their own. A valid one comes with the values that are derived from it, unchanged.
func userIDs() (rows []any) {
	for _, id := range []string{
		"a", "007", "Az09_-", "Ann.Lee+sale@example.com", "+8613800000000", "gid://shop/Customer/7", "wx:oAbC.1", "YW5u+/8=", "=1+1", "..",
		longestID, longestID + "@", "", "a b", "ann@example.com\n", "a\x00b", "a|b", "{a}",
		"a,b", "a;b", "a<b", "a>b", "a?b", "a*b", "a%40b", `a\b`, `a"b`, "a'b", "müller@example.com", "a＠b",
	} {
		row := object{"id": id, "valid": false}
		if reservation.ValidateUserID(id) == nil {
			row = object{
				"id": id, "valid": true, "secret": secret, "activity_id": activity, "sku_id": sku, "request_id": "q-1",
				"reservation_id": idOf(id, "q-1"), "buckets": 1000, "bucket_id": reservation.BucketOf(activity, sku, id, 1000),
			}
		}

		rows = append(rows, row)
	}

	return rows
}

// saleIDs are those of activities and SKUs. A valid one comes with the values that are derived from it as both.
func saleIDs() (rows []any) {
	for _, id := range []string{
		"a", "007", "Az09_-", "SW10002.1", "10002.1", "10002.10", "10002-1", "11.11", ".5", "a.", "a..b", longestID[1:] + ".",
		longestID + ".", "", ".", "..", "a b", "a.b\n", "a\x00b", "a|b", "{a}", "a:b", "a@b", "a/b", "a。b",
	} {
		row := object{"id": id, "valid": false}
		if reservation.ValidateSaleID(id) == nil {
			row = object{
				"id": id, "valid": true, "secret": secret, "activity_id": id, "sku_id": id, "user_id": "alice", "request_id": "q-1",
				"reservation_id": reservation.NewID([]byte(secret), id, id, "alice", "q-1"),
				"buckets":        1000, "bucket_id": reservation.BucketOf(id, id, "alice", 1000),
			}
		}

		rows = append(rows, row)
	}

	return rows
}

func reservations() (rows []any) {
	for _, c := range []struct{ secret, user, request string }{
		{secret, "alice", "q-1"},
		{secret, "alice", "q-2"},
		{secret, "Alice", "q-1"},
		{secret, "aliceq", "-1"}, // differs from the first only by the separator
		{secret, longestID, longestID},
		{"Schlüssel 🔑", "alice", "q-1"},
		{longestID, "alice", "q-1"}, // longer than a block of SHA-256
	} {
		id := reservation.NewID([]byte(c.secret), activity, sku, c.user, c.request)
		rows = append(rows, object{
			"secret": c.secret, "activity_id": activity, "sku_id": sku, "user_id": c.user, "request_id": c.request,
			"reservation_id": id, "message_id": reservation.MessageID(id),
		})
	}
	return rows
}

// secrets are derived from a shop's key. Each of new_keys replaces the key from its version on.
func secrets() (rows []any) {
	changed := map[int64]string{8: "after a leak", 10: "after another"}
	for _, c := range []struct {
		key, activity string
		version       int64
		newKeys       map[int64]string
	}{
		{secret, activity, 1, nil},
		{secret, activity, 7, nil},
		{secret, "1000", 17, nil}, // differs from the previous one only by the separator
		{secret, "winter_26", reservation.MaxNumber - 1, nil},
		{"Schlüssel 🔑", activity, 1, nil},
		{longestID, activity, 1, nil},
		{secret, activity, 7, changed},
		{secret, activity, 8, changed},
		{secret, activity, 9, changed},
		{secret, activity, 11, changed},
	} {
		a := client.Activity{ID: c.activity, Key: []byte(c.key), NewKeys: map[int64][]byte{}}
		row := object{"key": c.key, "activity_id": c.activity, "activity_version": c.version}
		for from, key := range c.newKeys {
			a.NewKeys[from] = []byte(key)
			row["new_keys"] = c.newKeys
		}
		derived := a.Secret(c.version)
		row["secret_hex"] = hex.EncodeToString(derived)
		rows = append(rows, row)
	}
	return rows
}

func shards() (rows []any) {
	for _, id := range []string{"a", "foobar", "q-1", "q-2", "q-10", "q-200", "Q-1", "0", "1796112000000", "order_77", "zzz", longestID} {
		rows = append(rows, object{"request_id": id, "shard": reservation.RequestShard(id)})
	}
	return rows
}

// buckets includes counts that are not powers of two. Only those expose a floored signed remainder.
func buckets() (rows []any) {
	for _, user := range []string{"alice", "bob", "carol", "dave", "42", "9007199254740993"} {
		for _, n := range []int64{1, 3, 16, 1000} {
			rows = append(rows, object{
				"activity_id": activity, "sku_id": sku, "user_id": user, "buckets": n, "bucket_id": reservation.BucketOf(activity, sku, user, n),
			})
		}
	}
	return rows
}

var sampleScopes = []reservation.Scope{
	{ActivityID: activity, SKUID: sku, Version: 7},
	{ActivityID: "winter_26", SKUID: "A-100", Version: reservation.MaxNumber - 1, Bucket: 31},
}

func scopes() (rows []any) {
	for _, s := range sampleScopes {
		const user, request = "alice", "a" // its shard needs a leading zero
		id := reservation.NewID([]byte(secret), s.ActivityID, s.SKUID, user, request)
		rows = append(rows, object{
			"activity_id": s.ActivityID, "sku_id": s.SKUID, "activity_version": s.Version, "bucket_id": s.Bucket,
			"user_id": user, "request_id": request, "reservation_id": id, "tag": s.Tag(),
			"keys": object{
				"meta": reservation.DefaultKeyspace.Meta(s), "stock": reservation.DefaultKeyspace.Stock(s), "req": reservation.DefaultKeyspace.Request(s, request), "user": reservation.DefaultKeyspace.User(s, user), "resv": reservation.DefaultKeyspace.Reservation(s, id),
				"send_pending": reservation.DefaultKeyspace.Index(s, reservation.SendPending), "reservation_expiry": reservation.DefaultKeyspace.Index(s, reservation.ReservationExpiry),
				"soldout": reservation.DefaultKeyspace.SoldOut(s), "events": reservation.DefaultKeyspace.Events(s),
			},
		})
	}
	return rows
}

func requestResults() (rows []any) {
	for _, packed := range []string{
		"0|ID|99|QUEUED|alice", "0|ID|-1|ENQUEUED|alice", "10|ID|99|USER_ALREADY_RESERVED|alice", "10|ID|-1|ORDER_CANCELLED|alice",
		"11||100|ACTIVITY_NOT_STARTED|alice", "15||0|SOLD_OUT|alice", "0|ID|99|QUEUED|ann+1@example.com", "15||0|SOLD_OUT|a:b/c=",
		"0|ID|99|QUEUED", "0|ID|99|QUEUED|alice|", "0||99|QUEUED|alice", "15|ID|0|SOLD_OUT|alice", "0|ID|-2|QUEUED|alice", "17||-1|CONFIG_MISSING|alice",
	} {
		packed = strings.Replace(packed, "ID", idOf("alice", "q-1"), 1)
		r, err := reservation.ParseRequestResult(packed)
		if err != nil {
			rows = append(rows, object{"packed": packed, "valid": false})
			continue
		}
		rows = append(rows, object{
			"packed": packed, "valid": true,
			"code": r.Code, "reservation_id": r.ReservationID, "remaining": r.Remaining, "status": r.Status, "user_id": r.UserID,
		})
	}
	return rows
}

func messages(t *testing.T) (rows []any) {
	t.Helper()
	for _, s := range sampleScopes {
		m, body := messageIn(t, s)
		rows = append(rows, object{"fields": m, "key": m.MessageID, "body": body})
	}
	return rows
}

func refusedMessages(t *testing.T) (rows []any) {
	t.Helper()
	m, good := messageIn(t, sampleScopes[0])
	for _, c := range []struct{ why, body string }{
		{"empty", ""},
		{"no object", "null"},
		{"cut off", good[:40]},
		{"text after the object", good + "{}"},
		{"a newer schema", strings.Replace(good, `"schema_version":1`, `"schema_version":2`, 1)},
		{"an invalid reservation_id", strings.ReplaceAll(good, m.ReservationID, "a|b")},
		{"another reservation's message_id", strings.Replace(good, m.ReservationID, "other", 1)},
	} {
		if _, err := reservation.ParseOrderMessage([]byte(c.body)); err == nil {
			t.Errorf("%s: the body is accepted", c.why)
		}
		rows = append(rows, object{"why": c.why, "body": c.body})
	}
	return rows
}

func messageIn(t *testing.T, s reservation.Scope) (reservation.OrderMessage, string) {
	t.Helper()
	const user, request = "42", "q-1"
	id := reservation.NewID([]byte(secret), s.ActivityID, s.SKUID, user, request)
	m := reservation.NewOrderMessage(reservation.Reservation{
		ID: id, MessageID: reservation.MessageID(id), RequestID: request, UserID: user,
		ActivityID: s.ActivityID, SKUID: s.SKUID, Version: s.Version, Bucket: s.Bucket, ReservedAtMS: during,
	})
	body, err := m.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	return m, string(body)
}

func idOf(user, request string) string {
	return reservation.NewID([]byte(secret), activity, sku, user, request)
}
