package pgstore

import (
	"bytes"
	"encoding/json"
	"strings"
	"time"
)

// text reads a nullable column, with an empty string for NULL.
func text(p *string) string {
	if p == nil {
		return ""
	}
	return *p
}

// number reads a column that may be NULL; −1 stands for NULL.
func number(p *int64) int64 {
	if p == nil {
		return -1
	}
	return *p
}

// moment reads a time that may be NULL; the zero time stands for NULL.
func moment(p *time.Time) time.Time {
	if p == nil {
		return time.Time{}
	}
	return p.UTC()
}

// storable replaces what PostgreSQL cannot store: NUL and invalid UTF-8. Text from Redis may hold
// both.
func storable(text string) string {
	return strings.ReplaceAll(strings.ToValidUTF8(text, "\uFFFD"), "\x00", "\uFFFD")
}

// encodeJSON is JSON that PostgreSQL can store; see storable. json.Marshal
// itself replaces invalid UTF-8 and writes NUL as an escape.
func encodeJSON(value any) ([]byte, error) {
	encoded, err := json.Marshal(value)
	if err != nil || !bytes.Contains(encoded, []byte(`\u0000`)) {
		return encoded, err
	}
	clean := make([]byte, 0, len(encoded))
	for i := 0; i < len(encoded); i++ {
		if encoded[i] != '\\' {
			clean = append(clean, encoded[i])
			continue
		}
		// An escape is two bytes or, for \u, six: of `\\u0000` the first two
		// are one backslash.
		if bytes.HasPrefix(encoded[i:], []byte(`\u0000`)) {
			clean = append(clean, `\ufffd`...)
			i += len(`\u0000`) - 1
			continue
		}
		clean = append(clean, encoded[i], encoded[i+1])
		i++
	}
	return clean, nil
}

// decodeJSON keeps numbers as they were written, because a float64 would lose digits of a large one.
// NULL leaves into unchanged.
func decodeJSON(encoded []byte, into any) error {
	if encoded == nil {
		return nil
	}
	dec := json.NewDecoder(bytes.NewReader(encoded))
	dec.UseNumber()
	return dec.Decode(into)
}
