package gateway

import (
	"strings"
	"testing"

	"github.com/seckill/reconciler/client"
)

func TestParseQuery(t *testing.T) {
	t.Parallel()

	const byUser = `{"activity_id":1,"sku_id":2,"user_id":"alice"}`

	for body, want := range map[string]client.Query{
		byUser: {},
		plus(byUser, `"request_id":null,"reservation_id":null`):   {},
		plus(byUser, `"request_id":null,"reservation_id":"k5xw"`): {ReservationID: "k5xw"},
		plus(anyPurchase, `"first_attempt":true,"extra":{"a":1}`): {RequestID: "r1"},
	} {
		want.ActivityID = "1"
		want.SKUID = "2"
		want.UserID = "alice"

		if got, err := parseQuery([]byte(body)); err != nil || got != want {
			t.Errorf("%s: %+v, %v; want %+v", body, got, err, want)
		}
	}

	for body, want := range map[string]string{
		`{"activity_id":1,"sku_id":2,"reservation_id":"k5xw"}`:    "user_id: is missing",
		plus(anyPurchase, `"reservation_id":"k5xw"`):              "not both",
		plus(byUser, `"request_id":""`):                           "request_id: identifiers are",
		plus(byUser, `"reservation_id":""`):                       "reservation_id: identifiers are",
		plus(byUser, `"reservation_id":["k5xw"]`):                 "reservation_id: want a string",
		plus(byUser, `"reservation_id":"a","reservation_id":"b"`): "reservation_id: is given twice",
	} {
		if _, err := parseQuery([]byte(body)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %q", body, err, want)
		}
	}

	for body, want := range map[string]string{byUser: "request_id: is missing", plus(anyPurchase, `"reservation_id":"k5xw"`): "is not a field"} {
		if _, err := parseRequest([]byte(body)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the purchase %s: %v; want %q", body, err, want)
		}
	}
}
