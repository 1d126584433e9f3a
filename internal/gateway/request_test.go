package gateway

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/reservation"
)

// plus adds fields to a JSON object.
func plus(object, fields string) string { return strings.TrimSuffix(object, "}") + "," + fields + "}" }

func withUser(value string) string { return strings.Replace(anyPurchase, `"alice"`, value, 1) }

var validBodies = map[string]client.Request{
	anyPurchase:                          {UserID: "alice"},
	"\ufeff \r\n" + anyPurchase + "\r\n": {UserID: "alice"},
	withUser(`9223372036854775807`):      {UserID: "9223372036854775807"},
	withUser(`18446744073709551617 `):    {UserID: "18446744073709551617"},
	withUser(`-5`):                       {UserID: "-5"},
	withUser(`"alice+1@shop.cn"`):        {UserID: "alice+1@shop.cn"},
	withUser(`"gid:\/\/shop\/7=="`):      {UserID: "gid://shop/7=="},
	withUser(`"007"`):                    {UserID: "007"},
	withUser(`"\u0061lice"`):             {UserID: "alice"},

	plus(anyPurchase, `"extra":[]`):                        {UserID: "alice"},
	plus(anyPurchase, `"extra":[ ]`):                       {UserID: "alice"},
	plus(anyPurchase, `"first_attempt":true`):              {UserID: "alice", FirstAttempt: true},
	plus(anyPurchase, `"first_attempt":false,"extra":{}`):  {UserID: "alice"},
	plus(anyPurchase, `"first_attempt":null,"extra":null`): {UserID: "alice"},
	plus(anyPurchase, `"extra":{"a":1234567890123456789,"b":1.50,"c":false,"d":"北\"门\n","e":null,"f":"","g":"\ud83d\u0041"}`): {
		UserID: "alice",
		Extra:  reservation.NewOwnFields(map[string]string{"a": "1234567890123456789", "b": "1.50", "c": "false", "d": "北\"门\n", "f": "", "g": "\ufffdA"}),
	},
}

var invalidBodies = map[string]string{
	"":                         "not one JSON object",
	"user_id=alice":            "not one JSON object",
	"[" + anyPurchase + "]":    "not one JSON object",
	anyPurchase + anyPurchase:  "not one JSON object",
	anyPurchase[:30]:           "not one JSON object",
	withUser(`007`):            "not one JSON object",
	withUser("\"alice\xff\""):  "not UTF-8",
	`{}`:                       "activity_id: is missing",
	withUser(`null`):           "user_id: is missing",
	withUser(`1.0`):            "user_id: want a string or an integer",
	withUser(`1e18`):           "user_id: want a string or an integer",
	withUser(`true`):           "user_id: want a string or an integer",
	withUser(`["alice"]`):      "user_id: want a string or an integer",
	withUser(`""`):             "user_id: user ids are",
	withUser(`"alice#shop"`):   "user_id: user ids are",
	withUser(`"alice\u0000x"`): "user_id: user ids are",

	withUser(strings.Repeat("9", 129)):              "user_id: user ids are",
	plus(anyPurchase, `"user_id":"bob"`):            "user_id: is given twice",
	plus(anyPurchase, `"user\u005fid":"bob"`):       "user_id: is given twice",
	plus(withUser(`null`), `"user_id":"bob"`):       "user_id: is given twice",
	plus(anyPurchase, `"USER_ID":"bob"`):            `"USER_ID" is not a field`,
	plus(anyPurchase, `"address_id":17`):            `"address_id" is not a field`,
	plus(anyPurchase, `"first_attempt":"false"`):    "first_attempt: want true or false",
	plus(anyPurchase, `"first_attempt":1`):          "first_attempt: want true or false",
	plus(anyPurchase, `"extra":[null]`):             "extra: want an object",
	strings.Replace(anyPurchase, "r1", "r.1", 1):    "request_id: identifiers are",
	plus(anyPurchase, `"extra":{"a":{"alice":1}}`):  `extra: "a": want a string`,
	plus(anyPurchase, `"extra":{"a":null,"a":"x"}`): `extra: "a" is given twice`,
}

func TestParseRequest(t *testing.T) {
	t.Parallel()
	for body, want := range validBodies {
		want.ActivityID, want.SKUID, want.RequestID = "1", "2", "r1"
		if got, err := parseRequest([]byte(body)); err != nil || got != want {
			t.Errorf("%s: %+v, %v; want %+v", body, got, err, want)
		}
	}
	for body, want := range invalidBodies {
		if _, err := parseRequest([]byte(body)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "alice") {
			t.Errorf("%s: %v; want %q, and no user id", body, err, want)
		}
	}
}

// The parser and encoding/json read the same from every accepted body, and the OpenAPI document allows its ids.
func FuzzParseRequest(f *testing.F) {
	for body := range validBodies {
		f.Add(body)
	}
	for body := range invalidBodies {
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		got, err := parseRequest([]byte(body))
		if err != nil {
			return
		}
		var want map[string]any
		decoder := json.NewDecoder(strings.NewReader(strings.TrimPrefix(body, "\ufeff")))
		decoder.UseNumber()
		must(t, decoder.Decode(&want))
		for name, id := range map[string]string{"activity_id": got.ActivityID, "sku_id": got.SKUID, "user_id": got.UserID, "request_id": got.RequestID} {
			schema := document().Get("components.schemas.Purchase.properties." + name).Map()["$ref"].Str
			if err := document().schemas[schema].Validate(id); err != nil || id != fmt.Sprint(want[name]) {
				t.Errorf("%s is %q, want %v: %v", name, id, want[name], err)
			}
		}
		if first, _ := want["first_attempt"].(bool); got.FirstAttempt != first {
			t.Errorf("FirstAttempt is %t, and first_attempt %v", got.FirstAttempt, want["first_attempt"])
		}
		given, _ := want["extra"].(map[string]any)
		extra := map[string]string{}
		for name, value := range given {
			if value != nil {
				extra[name] = fmt.Sprint(value)
			}
		}
		if !maps.Equal(maps.Collect(got.Extra.All()), extra) {
			t.Errorf("the extra fields are %s, want %q", got.Extra, extra)
		}
	})
}

func TestOnlyActivityAndSKUIDsHaveDots(t *testing.T) {
	t.Parallel()

	for value, valid := range map[string]bool{`"SW10002.1"`: true, `"10002.10"`: true, `".5"`: true, `10002.10`: false, `10002.0`: false, `".."`: false, `true`: false} {
		for _, ids := range []string{`"activity_id":1,"sku_id":` + value, `"sku_id":2,"activity_id":` + value} {
			body := []byte(`{` + ids + `,"user_id":"alice","request_id":"r1"}`)
			request, purchaseErr := parseRequest(body)
			_, lookupErr := parseQuery(body)

			kept := slices.Contains([]string{request.ActivityID, request.SKUID}, strings.Trim(value, `"`))
			if (purchaseErr == nil) != valid || (lookupErr == nil) != valid || kept != valid {
				t.Errorf("%s: %+v, %v, %v", body, request, purchaseErr, lookupErr)
			}
		}

		if _, err := parsePageQuery([]byte(`{"activity_id":` + value + `,"sku_ids":[` + value + `]}`)); (err == nil) != valid {
			t.Errorf("a product page of %s: %v", value, err)
		}
	}
}
