package gateway

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/reservation"
)

// requestFields are the names in a request. The first four are required.
var requestFields = [...]string{"activity_id", "sku_id", "user_id", "request_id", "first_attempt", "extra"}

// queryFields are the names in a lookup, which takes the body of a purchase too. The first three are required.
var queryFields = slices.Concat(requestFields[:], []string{"reservation_id"})

const exampleBody = `{"activity_id":10001,"sku_id":88001,"user_id":"u1","request_id":"r1"}`

// parseRequest reads the body of a purchase. Its errors show no value.
func parseRequest(body []byte) (client.Request, error) {
	var values [len(requestFields)]gjson.Result
	err := parseFields(body, exampleBody, requestFields[:], values[:])
	if err != nil {
		return client.Request{}, err
	}

	return requestOf(values[:], 4)
}

// parseQuery reads the body of a lookup. Its errors show no value.
func parseQuery(body []byte) (client.Query, error) {
	var values [len(requestFields) + 1]gjson.Result
	err := parseFields(body, exampleBody, queryFields, values[:])
	if err != nil {
		return client.Query{}, err
	}

	r, err := requestOf(values[:], 3)
	if err != nil {
		return client.Query{}, err
	}

	query := client.Query{ActivityID: r.ActivityID, SKUID: r.SKUID, UserID: r.UserID, RequestID: r.RequestID}
	reservationID := values[len(requestFields)]

	switch {
	case reservationID.Type == gjson.Null:
		return query, nil
	case query.RequestID != "":
		return client.Query{}, errors.New("give request_id or reservation_id, not both")
	}

	query.ReservationID, err = parseID("reservation_id", reservationID)
	if err != nil {
		return client.Query{}, fmt.Errorf("reservation_id: %w", err)
	}

	return query, nil
}

// requestOf takes values in the order of [requestFields]. So many of the ids are required.
func requestOf(values []gjson.Result, required int) (_ client.Request, err error) {
	var ids [4]string
	for i := range ids {
		if i >= required && values[i].Type == gjson.Null {
			continue
		}

		if ids[i], err = parseID(requestFields[i], values[i]); err != nil {
			return client.Request{}, fmt.Errorf("%s: %w", requestFields[i], err)
		}
	}
	first, extra := values[4], values[5]
	if first.Type != gjson.True && first.Type != gjson.False && first.Type != gjson.Null {
		return client.Request{}, errors.New("first_attempt: want true or false")
	}
	request := client.Request{ActivityID: ids[0], SKUID: ids[1], UserID: ids[2], RequestID: ids[3], FirstAttempt: first.Type == gjson.True}
	if extra.Type != gjson.Null {
		request.Extra, err = parseExtra(extra)
	}
	return request, err
}

// parseFields fills values in the order of names. A missing one stays null.
//
// It is stricter than encoding/json, which ignores case and lets the last of two equal names win. A backend that builds
// JSON from strings could otherwise be made to buy as another user.
func parseFields(body []byte, example string, names []string, values []gjson.Result) (err error) {
	body = bytes.TrimPrefix(body, []byte("\ufeff"))
	if !utf8.Valid(body) {
		return errors.New("the body is not UTF-8")
	}

	object := gjson.Parse(string(body))
	if !object.IsObject() || !json.Valid(body) {
		return errors.New("the body is not one JSON object, such as " + example)
	}

	object.ForEach(func(name, value gjson.Result) bool {
		switch i := slices.Index(names, name.Str); {
		case i < 0:
			err = fmt.Errorf("%.64q is not a field: want %s", name.Str, strings.Join(names, ", "))
		case values[i].Exists():
			err = fmt.Errorf("%s: is given twice", name.Str)
		default:
			values[i] = value
		}
		return err == nil
	})

	return err
}

// parseID takes an integer's digits as they are written, since a float64 holds only 15 of them.
func parseID(field string, value gjson.Result) (string, error) {
	id := value.Str
	switch {
	case value.Type == gjson.Null:
		return "", errors.New("is missing")
	case value.Type == gjson.Number && !strings.ContainsAny(value.Raw, ".eE"):
		id = value.Raw
	case value.Type != gjson.String:
		return "", errors.New("want a string or an integer")
	}

	switch field {
	case "user_id":
		return id, reservation.ValidateUserID(id)
	case "activity_id", "sku_id":
		return id, errors.Unwrap(reservation.ValidateSaleID(id)) // the rule, without the id
	default:
		return id, errors.Unwrap(reservation.ValidateID(id))
	}
}

// parseExtra leaves the names and sizes to package client, which first looks up a retry that breaks those rules.
func parseExtra(object gjson.Result) (_ reservation.OwnFields, err error) {
	if object.IsArray() && !object.Get("0").Exists() { // PHP writes an empty map so
		return "", nil
	}
	if !object.IsObject() {
		return "", errors.New(`extra: want an object, such as {"address_id":17}`)
	}
	fields, seen := map[string]string{}, map[string]bool{}
	object.ForEach(func(key, value gjson.Result) bool {
		name := textOf(key)
		switch {
		case seen[name]:
			err = fmt.Errorf("extra: %.64q is given twice", name)
		case value.Type == gjson.JSON:
			err = fmt.Errorf("extra: %.64q: want a string, a number, true or false", name)
		case value.Type != gjson.Null:
			fields[name] = textOf(value)
		}
		seen[name] = true
		return err == nil
	})
	return reservation.NewOwnFields(fields), err
}

// textOf returns a string's content, and any other value as it is written.
func textOf(value gjson.Result) string {
	var text string
	// Unlike encoding/json, gjson loses the character after half a surrogate pair.
	if value.Type != gjson.String || json.Unmarshal([]byte(value.Raw), &text) != nil {
		return value.Raw
	}
	return text
}
