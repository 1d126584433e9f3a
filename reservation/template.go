package reservation

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// The templates of the contract's own message, and the word for a body that cannot be rebuilt.
const (
	DefaultKey  = "${message_id}"
	DefaultBody = `{"schema_version":1,"message_id":"${message_id}","reservation_id":"${reservation_id}","request_id":"${request_id}",` +
		`"activity_id":"${activity_id}","sku_id":"${sku_id}","user_id":"${user_id}","activity_version":${activity_version},` +
		`"bucket_id":${bucket_id},"reserved_at_ms":${reserved_at_ms}}`
	NoBody = "none"
)

// Why the daemon cannot build a reservation's message. Both are causes of [TaskSendRefused].
const (
	CauseBodyNone      = "body_none"      // the body is [NoBody]
	CauseFieldUnusable = "field_unusable" // the hash lacks a field of a template, or its value does not fit its place
)

// maxTemplate bounds a template, in bytes.
const maxTemplate = 64 << 10

// Template is the body, the key or a user property of a shop's order message. In it, ${name} stands for that field of a reservation's hash.
type Template struct {
	parts []part
	tail  string // the text after the last placeholder
	none  bool
}

// part is a placeholder with the text before it.
type part struct {
	before string
	field  string
	place  place
}

// place is where a placeholder stands. It decides how the value is written.
type place int

const (
	inKey place = iota
	inString
	asValue // in JSON, outside a string
)

// UnbuildableError says why a template gives no text for a reservation. It never shows a value.
type UnbuildableError struct {
	Cause string // CauseBodyNone or CauseFieldUnusable
	Field string // the field that cannot be used
}

func (e *UnbuildableError) Error() string {
	if e.Field == "" {
		return e.Cause
	}
	return e.Cause + ": " + e.Field
}

var (
	placeholder = regexp.MustCompile(`^\$\{([A-Za-z0-9_.:-]{1,128})\}`)
	bareValue   = regexp.MustCompile(`^(-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?|true|false)$`)
)

// sharedFields are the same in many reservations, and changingFields do not stay as they were when the gateway sent.
var (
	sharedFields   = []string{"activity_id", "sku_id", "activity_version", "bucket_id", "schema_version"}
	changingFields = []string{
		"status", "updated_at_ms", "order_id", "error_code", "release_reason", "released_at_ms",
		"retry_count", "send_count", "resend_count", "last_sent_at_ms", "mq_position",
	}
)

func splitTemplate(text string) (*Template, error) {
	if len(text) > maxTemplate {
		return nil, fmt.Errorf("is longer than %d KiB", maxTemplate>>10)
	}
	t := &Template{}
	for at := strings.Index(text, "${"); at >= 0; at = strings.Index(text, "${") {
		found := placeholder.FindStringSubmatch(text[at:])
		if found == nil {
			return nil, fmt.Errorf("%.40q is no placeholder: write ${name}, with the name of a field of the reservation's hash", text[at:])
		}
		t.parts = append(t.parts, part{before: text[:at], field: found[1]})
		text = text[at+len(found[0]):]
	}
	t.tail = text
	return t, nil
}

// splitIdentifying also requires that the text differs between reservations.
func splitIdentifying(text string) (*Template, error) {
	t, err := splitTemplate(text)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(t.parts, func(p part) bool { return !slices.Contains(sharedFields, p.field) }) {
		return nil, errors.New("does not tell one reservation from another: use a placeholder such as ${reservation_id}; in a shell, put the text in 'single quotes'")
	}
	return t, nil
}

// ParseKey reads the template of a message's key.
func ParseKey(text string) (*Template, error) {
	t, err := splitIdentifying(text)
	if err != nil {
		return nil, err
	}
	if strings.ContainsFunc(text, func(c rune) bool { return unicode.IsSpace(c) || unicode.IsControl(c) }) {
		return nil, errors.New("has a space, which RocketMQ puts between two keys: name only the key that tells the reservation")
	}
	for _, p := range t.parts {
		if slices.Contains(changingFields, p.field) {
			return nil, fmt.Errorf("${%s} changes after the message was sent, so the message would not be found: use a field that stays", p.field)
		}
	}
	return t, nil
}

// ParseProperty reads the template of a user property's value, which may be a constant.
func ParseProperty(text string) (*Template, error) {
	if strings.TrimSpace(text) == "" {
		return nil, errors.New("is empty: give a value or remove the property; in a shell, put ${name} in 'single quotes'")
	}
	if strings.ContainsFunc(text, unicode.IsControl) {
		return nil, errors.New("has a control character, such as a line break: remove it")
	}
	return splitTemplate(text)
}

// ParseBody reads the template of a message's body: a JSON object or array, or [NoBody]. A placeholder stands within
// a string, or in place of a number, true or false.
func ParseBody(text string) (*Template, error) {
	if strings.TrimSpace(text) == NoBody {
		return &Template{none: true}, nil
	}
	if start := strings.TrimSpace(text); !strings.HasPrefix(start, "{") && !strings.HasPrefix(start, "[") {
		return nil, errors.New("is neither a JSON object or array nor the word none")
	}
	t, err := splitIdentifying(text)
	if err != nil {
		return nil, err
	}
	// The stand-ins are chosen so that the text is valid only if every value would be: "x" completes no escape
	// sequence, and "null" joins no neighbour.
	var sample strings.Builder
	var cursor jsonCursor
	for i := range t.parts {
		p := &t.parts[i]
		cursor.pass(p.before)
		sample.WriteString(p.before)
		p.place = asValue
		if cursor.inString {
			p.place, cursor.filled = inString, true
		}
		sample.WriteString(map[place]string{inString: "x", asValue: "null"}[p.place])
	}
	cursor.pass(t.tail)
	if err := json.Unmarshal([]byte(sample.String()+t.tail), new(json.RawMessage)); err != nil {
		return nil, fmt.Errorf("is no JSON once its placeholders are filled in: %w", err)
	}
	if cursor.filledName {
		return nil, errors.New("has a placeholder in the name of a field: use them in values only")
	}
	return t, t.checkQuotes()
}

// checkQuotes refuses a placeholder without quotes whose value is never a number.
func (t *Template) checkQuotes() error {
	for _, p := range t.parts {
		if p.place == asValue && slices.Contains([]string{"message_id", "status", "mq_position"}, p.field) {
			return fmt.Errorf(`${%s} is no number: write "${%[1]s}", with the quotes`, p.field)
		}
	}
	return nil
}

// jsonCursor follows JSON text far enough to know whether it is within a string.
type jsonCursor struct {
	inString, escaped bool
	filled            bool // the last string has a placeholder
	filledName        bool // some such string was a name
}

func (c *jsonCursor) pass(text string) {
	for _, b := range []byte(text) {
		switch {
		case c.escaped:
			c.escaped = false
		case c.inString:
			c.escaped, c.inString = b == '\\', b != '"'
		case b == '"':
			c.inString, c.filled = true, false
		case b == ':' && c.filled:
			c.filledName = true
		}
	}
}

// OwnFields lists the placeholders that are not fields of the contract.
func (t *Template) OwnFields() []string {
	var names []string
	for _, p := range t.parts {
		if contractFields[p.field] == nil {
			names = append(names, p.field)
		}
	}
	return names
}

// Render fills in the reservation's fields. Its error is an [*UnbuildableError].
func (t *Template) Render(r Reservation) (string, error) {
	if t.none {
		return "", &UnbuildableError{Cause: CauseBodyNone}
	}
	var text strings.Builder
	for _, p := range t.parts {
		value, usable := r.Field(p.field)
		if usable {
			value, usable = p.place.write(value)
		}
		if !usable {
			return "", &UnbuildableError{CauseFieldUnusable, p.field}
		}
		text.WriteString(p.before)
		text.WriteString(value)
	}
	text.WriteString(t.tail)
	return text.String(), nil
}

// write returns a value as it is written in this place, and false if it could leave the place.
func (p place) write(value string) (string, bool) {
	switch p {
	case inString:
		quoted, err := json.Marshal(value)
		if err != nil {
			return "", false
		}
		return string(quoted[1 : len(quoted)-1]), true
	case asValue:
		return value, bareValue.MatchString(value)
	default: // control characters separate a message's properties
		return value, strings.TrimSpace(value) != "" && !strings.ContainsFunc(value, unicode.IsControl)
	}
}
