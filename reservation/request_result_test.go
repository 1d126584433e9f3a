package reservation_test

import (
	"strings"
	"testing"

	"github.com/seckill/reconciler/reservation"
)

func TestParseRequestResult(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]reservation.RequestResult{
		"0|abc|9|QUEUED|alice":     {Code: 0, ReservationID: "abc", Remaining: 9, Status: "QUEUED", UserID: "alice"},
		"0|abc|0|QUEUED|alice":     {Code: 0, ReservationID: "abc", Remaining: 0, Status: "QUEUED", UserID: "alice"},
		"0|abc|-1|ENQUEUED|alice":  {Code: 0, ReservationID: "abc", Remaining: -1, Status: "ENQUEUED", UserID: "alice"},
		"00|abc|09|QUEUED|alice":   {Code: 0, ReservationID: "abc", Remaining: 9, Status: "QUEUED", UserID: "alice"},
		"15||0|SOLD_OUT|bob":       {Code: 15, Remaining: 0, Status: "SOLD_OUT", UserID: "bob"},
		"11||-1|ACTIVITY_X|bob":    {Code: 11, Remaining: -1, Status: "ACTIVITY_X", UserID: "bob"},
		"10|r|3|USER_ALREADY_R|bo": {Code: 10, ReservationID: "r", Remaining: 3, Status: "USER_ALREADY_R", UserID: "bo"},
		"0|a|9007199254740991|X|u": {Code: 0, ReservationID: "a", Remaining: 1<<53 - 1, Status: "X", UserID: "u"},
	} {
		got, err := reservation.ParseRequestResult(value)
		if err != nil || got != want {
			t.Errorf("%s: %+v, %v", value, got, err)
		}
		if got.Accepted() != (want.Code == 0) || got.Accepts(want.ReservationID) != (want.Code == 0) || got.Accepts("other") || got.Accepts("") {
			t.Errorf("%s: accepted %t", value, got.Accepted())
		}
	}
}

// A malformed result is always an error.
// The fields that restore.lua and adopt_orphan.lua still read are returned anyway, and no others.
func TestParseMalformedRequestResult(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 129)
	for value, accepts := range map[string]string{ // the reservation that is accepted nevertheless
		"": "", "|": "", "0": "", "||||": "", "0|a|1|QUEUED": "", "0|a|1|QUEUED|u|v": "",
		"x|a|1|QUEUED|u": "", "|a|1|QUEUED|u": "", "-0|a|1|QUEUED|u": "", "+0|a|1|QUEUED|u": "", " 0|a|1|QUEUED|u": "", "0.0|a|1|QUEUED|u": "",
		"9007199254740992|a|1|QUEUED|u": "",

		"0||1|QUEUED|u": "", "0|a b|1|QUEUED|u": "", "0|{a|1|QUEUED|u": "", "0|" + long + "|1|QUEUED|u": "",
		"10||1|USER_ALREADY_RESERVED|u": "", "15|a|0|SOLD_OUT|u": "", "11|a|1|X|u": "",
		"1|a|1|X|u": "", "9||1|X|u": "", "16||1|REQUEST_ID_CONFLICT|u": "", "17||1|X|u": "", "16|a|1|X|u": "",

		"0|a||QUEUED|u": "a", "0|a|x|QUEUED|u": "a", "0|a|-2|QUEUED|u": "a", "0|a|--1|QUEUED|u": "a", "0|a|+1|QUEUED|u": "a", "0|a|1.5|QUEUED|u": "a",
		"0|a|9007199254740992|QUEUED|u": "a", "15||x|SOLD_OUT|u": "",
		"0|a|1||u": "a", "0|a|1|queued|u": "a", "0|a|1|QUEUED 1|u": "a", "0|a|1|QUEU-ED|u": "a",
		"0|a|1|QUEUED|": "a", "0|a|1|QUEUED|a{b": "a", "0|a|1|QUEUED|" + long: "a",
	} {
		got, err := reservation.ParseRequestResult(value)
		if err == nil {
			t.Errorf("%q was accepted: %+v", value, got)
		}
		if got.Accepted() != (accepts != "") || accepts != "" && (!got.Accepts(accepts) || got.UserID != value[strings.LastIndex(value, "|")+1:]) {
			t.Errorf("%q: %+v, want %q to be accepted", value, got, accepts)
		}
		if got.Status != "" {
			t.Errorf("%q has status %s", value, got.Status)
		}
	}
}

func TestRequestResultShowsNoUser(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]string{
		"0|a|x|QUEUED|alice":     "0|a|x|QUEUED|…",
		"0|a|1|QUEUED|alice|bob": "0|a|1|QUEUED|…",
		"0|a|1|QUEUED|alice{b":   "0|a|1|QUEUED|…",
		"0|a|1":                  "0|a|1",
		"":                       "",
	} {
		if got := reservation.RequestResultWithoutUser(value); got != want {
			t.Errorf("%q is shown as %q", value, got)
		}
		if _, err := reservation.ParseRequestResult(value); err == nil || strings.Contains(err.Error(), "alice") || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", value, err)
		}
	}
}
