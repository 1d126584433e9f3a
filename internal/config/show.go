package config

import (
	"fmt"
	"net/url"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Masked stands for a secret in a [Setting].
const Masked = "********"

// Setting is one setting as it is shown to people. It holds no secret.
type Setting struct {
	Key string `json:"key"`
	// Value is text as it would be written in the environment, masked where it
	// is or contains a secret.
	Value string `json:"value"`
	// Origin is the file, the environment variable or the flag that the value
	// comes from, "" for a default.
	Origin string `json:"origin,omitempty"`
}

// Settings lists every setting in the order of [Config], secrets masked. The sections of the gateway service and
// the consumer are listed only if one of their settings is given.
func (l Loaded) Settings() []Setting {
	v := reflect.ValueOf(l.Config)
	out := make([]Setting, 0, len(fields))
	isGiven := func(service string) bool {
		return slices.ContainsFunc(fields, func(f field) bool { return f.service() == service && l.origins[f.path] != "" })
	}

	for _, f := range fields {
		if f.service() != "" && !isGiven(f.service()) {
			continue
		}
		value := format(v.FieldByIndex(f.index).Interface())
		out = append(out, Setting{Key: f.path, Value: f.secret.mask(value), Origin: l.origins[f.path]})
	}
	return out
}

func format(value any) string {
	switch x := value.(type) {
	case time.Duration:
		return FormatDuration(x)
	case []string:
		return strings.Join(x, ",")
	case []Route:
		return formatRoutes(x)
	default:
		return fmt.Sprint(x)
	}
}

// passwordWord finds the passwords of a keyword=value connection string.
var passwordWord = regexp.MustCompile(`(?i)\b((?:ssl)?password\s*=\s*)('(?:[^'\\]|\\.)*'|(?:\\.|\S)+)`)

func (s secrecy) mask(value string) string {
	switch {
	case s == public || value == "":
		return value
	case s == secretText:
		return Masked
	case s == secretAddress:
		return maskAddress(value)
	default:
		return maskConnection(strings.TrimSpace(value))
	}
}

// maskConnection hides only the passwords, since the rest helps to find a mistake. A
// string that cannot be parsed is hidden whole.
func maskConnection(text string) string {
	if strings.Contains(text, "://") {
		return maskURL(text)
	}
	if !strings.Contains(text, "=") {
		return Masked
	}
	return passwordWord.ReplaceAllString(text, "${1}"+Masked)
}

// maskAddress hides the whole login and query, since a token may stand in the place of a user or under any name.
func maskAddress(text string) string {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.Fragment != "" || strings.Contains(u.Path+u.RawQuery, "@") {
		return Masked
	}
	shown := u.Host + u.EscapedPath()
	if u.User != nil {
		shown = Masked + "@" + shown
	}
	if u.RawQuery != "" {
		shown += "?" + Masked
	}
	return u.Scheme + "://" + shown
}

func maskURL(text string) string {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" {
		return Masked
	}
	if u.Fragment != "" || strings.Contains(u.Path+u.RawQuery, "@") {
		return Masked // an unescaped /, ? or # in the password makes its rest look like another part
	}
	query := u.Query()
	for name := range query {
		if strings.Contains(strings.ToLower(name), "password") {
			query.Set(name, Masked)
		}
	}
	if _, given := u.User.Password(); given {
		u.User = url.UserPassword(u.User.Username(), Masked)
	}
	u.RawQuery = query.Encode()
	return u.String()
}
