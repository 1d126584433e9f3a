package console

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/seckill/reconciler/internal/admin"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/sales/skulist"
	"github.com/seckill/reconciler/reservation"
)

// skuArrayKey holds the []skulist.Item of a request whose field "sku" is an array.
type skuArrayKey struct{}

// withJSON turns a JSON object into the request's form, so that pages and API share their handlers.
func withJSON(rt route) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		fields, err := decodeObject(r)
		if err != nil {
			return err
		}

		r.PostForm = url.Values{}
		for _, name := range slices.Sorted(maps.Keys(fields)) {
			var items []skulist.Item
			if array, is := fields[name].([]any); is && name == "sku" {
				items, err = itemsOf(array)
				r = r.WithContext(context.WithValue(r.Context(), skuArrayKey{}, items))
			} else {
				var text string
				text, err = rt.textOfField(name, fields[name])
				r.PostForm.Set(name, text)
			}
			if err != nil {
				return failedWith(http.StatusBadRequest, "%.60s: %w; nothing was changed", name, err)
			}

			for _, item := range items {
				r.PostForm.Add(name, item.SKU)
			}
		}

		return rt.checked(w, r)
	}
}

func decodeObject(r *http.Request) (fields map[string]any, _ error) {
	if kind, _, err := mime.ParseMediaType(r.Header.Get("Content-Type")); err != nil || kind != "application/json" {
		return nil, failedWith(http.StatusUnsupportedMediaType, "send a JSON object, with Content-Type: application/json")
	}

	d := json.NewDecoder(r.Body)
	d.UseNumber() // a float64 would round a large id
	if err := d.Decode(&fields); err != nil {
		if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
			return nil, admin.ErrTooLarge
		}
		return nil, failedWith(http.StatusBadRequest, "the body must be a JSON object: %w", err)
	}

	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, failedWith(http.StatusBadRequest, "the body is more than one JSON object")
	}

	return fields, nil
}

// textOfField takes a boolean only for a field that is true or false. Any other would read it as the id or text "true".
func (rt route) textOfField(name string, value any) (string, error) {
	isText := func(f field) bool { return f.name == name && !slices.Contains(f.oneOf, "true") }
	if _, isBool := value.(bool); isBool && slices.ContainsFunc(rt.body, isText) {
		return "", errors.New("want a string or a number")
	}

	return textOfValue(name, value)
}

// numericFields hold numbers. Any other field holds text, such as an id.
var numericFields = []string{"bucket", "buckets", "total", "units", "version"}

var (
	integer = regexp.MustCompile(`^-?\d+$`)
	// computedInteger matches 100.0, as some languages write a computed number. Beyond 15 digits, that may have been rounded.
	computedInteger = regexp.MustCompile(`^(-?\d{1,15})\.0+$`)
)

// textOfValue returns a field's value as a form would have it. Its errors do not quote the value, which may be a user id.
func textOfValue(name string, value any) (string, error) {
	switch value := value.(type) {
	case nil:
		return "", nil
	case string:
		return value, nil
	case bool:
		return strconv.FormatBool(value), nil
	case json.Number:
		return textOfNumber(name, value.String())
	default:
		return "", errors.New("want a string, a number or a boolean")
	}
}

// textOfNumber refuses a number with a dot as text, like the gateway service. A JSON encoder may write 10002.0 for
// the SKU "10002", "10002.0" or "10002.00".
func textOfNumber(name, number string) (string, error) {
	if integer.MatchString(number) {
		return number, nil
	}
	if !slices.Contains(numericFields, name) {
		return "", errors.New("want a whole number in plain digits, or a string: put an id that has a dot in quotes")
	}
	if parts := computedInteger.FindStringSubmatch(number); parts != nil {
		return parts[1], nil
	}

	return "", errors.New("want a whole number in plain digits, or a string")
}

func itemsOf(array []any) ([]skulist.Item, error) {
	if len(array) == 0 {
		return nil, errors.New("the array is empty: name at least one SKU")
	}

	items := make([]skulist.Item, len(array))
	seen := map[string]bool{}
	for i, element := range array {
		item, err := itemOf(element)
		if err == nil && seen[item.SKU] {
			err = fmt.Errorf("SKU %s is listed twice", item.SKU)
		}
		if err != nil {
			return nil, fmt.Errorf("element %d: %w", i+1, err)
		}

		items[i] = item
		seen[item.SKU] = true
	}

	return items, nil
}

// itemOf reads an id, or an object with the fields sku and total.
func itemOf(element any) (item skulist.Item, err error) {
	fields, isObject := element.(map[string]any)
	if !isObject {
		fields = map[string]any{"sku": element}
	}

	for name := range fields {
		if name != "sku" && name != "total" {
			return item, fmt.Errorf("it has no field %.60q: give sku and total", name)
		}
	}

	if item.SKU, err = textOfValue("sku", fields["sku"]); err != nil {
		return item, err
	}
	if _, isFlag := fields["sku"].(bool); isFlag {
		return item, errors.New("want a string or a number")
	}

	if total, given := fields["total"]; given {
		text, _ := textOfValue("total", total) // what is no number fails below
		item.HasUnits = true
		if item.Units, err = config.Int(text); err != nil {
			return item, fmt.Errorf("total: %w", err)
		}
	}

	return item, reservation.ValidateSaleID(item.SKU)
}

var (
	quotedCommand = regexp.MustCompile("`(?:reconciler )?((?:sale|task) [^`]+)`")
	quotedFlag    = regexp.MustCompile("`--[a-z-]+`")
)

// withRoutes rewrites advice for a program: commands become routes, and flags fields. A command without a route stays.
func withRoutes(text string) string {
	text = quotedFlag.ReplaceAllStringFunc(text, func(flag string) string { return "`" + fieldOfFlag(flag[len("`--"):]) })

	return quotedCommand.ReplaceAllStringFunc(text, func(quoted string) string {
		c, _ := parseCommand("reconciler " + quotedCommand.FindStringSubmatch(quoted)[1])
		path := c.route()
		if path == "" {
			return quoted
		}

		body := map[string]any{}
		for name := range c.flags {
			body[fieldOfFlag(name)] = c.flags.Get(name)
		}
		if c.flags.Has("sku") {
			body["sku"] = strings.Split(c.flags.Get("sku"), ",")
		}

		route := "`POST /api/v1" + path + "`"
		if encoded, err := json.Marshal(body); err == nil && len(body) > 0 {
			route += " with `" + string(encoded) + "`"
		}

		return route
	})
}

func allWithRoutes(texts []string) []string {
	for i, text := range texts {
		texts[i] = withRoutes(text)
	}

	return texts
}

func fieldOfFlag(name string) string { return strings.ReplaceAll(name, "-", "_") }

// route returns the path that does what the command does, or "". It leaves the flags that belong in the body.
func (c command) route() string {
	inPath := func(name string) string {
		defer c.flags.Del(name)
		return "/" + cmp.Or(c.flags.Get(name), "{"+name+"}")
	}
	c.flags.Del("yes")

	switch _, verb, _ := strings.Cut(c.name, " "); c.name {
	case "sale create":
		return "/scopes"
	case "sale supply":
		if c.flags.Has("follow") { // only the command can
			return ""
		}
		for _, action := range []string{"add", "withdraw"} {
			if c.flags.Has(action) {
				c.flags.Set("action", action)
				c.flags.Set("units", c.flags.Get(action))
				c.flags.Del(action)
			}
		}
		return "/scopes" + inPath("activity") + inPath("sku") + inPath("version") + "/supply"
	case "sale replace":
		c.flags.Del("file")
		c.flags.Set("sku", "SKU")
		return "/activities" + inPath("activity") + "/replace"
	case "sale pause", "sale resume", "sale close", "sale reschedule":
		if c.flags.Has("bucket") {
			c.flags.Set("action", verb)
			return "/scopes" + inPath("activity") + inPath("sku") + inPath("version")
		}
		return "/activities" + inPath("activity") + "/" + verb
	case "task approve":
		clear(c.flags)
		return "/tasks/" + cmp.Or(c.argument, "{id}")
	default:
		return ""
	}
}
