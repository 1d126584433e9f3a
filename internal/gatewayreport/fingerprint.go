package gatewayreport

import (
	"cmp"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/reservation"
)

// Releases compare their fingerprints with each other, so these values and the hashed texts must not change.
const (
	fingerprintBytes = 4
	keySalt          = "seckill gateway key fingerprint"
	keyIterations    = 20_000 // slows down the guessing of a weak key
)

// Keys holds the fingerprints of an instance's keys.
type Keys struct {
	Base    string                      `json:"base"`    // of gateway.key
	Changes map[string]map[int64]string `json:"changes"` // of gateway.new_keys, by activity and first version; nil if unknown
}

// KeysOf takes a few milliseconds for each key.
func KeysOf(c config.Gateway) (Keys, error) {
	changes, err := c.KeyChanges()
	if err != nil {
		return Keys{}, err
	}

	base, err := keyFingerprint(c.Key)
	if err != nil {
		return Keys{}, err
	}

	keys := Keys{Base: base, Changes: map[string]map[int64]string{}}
	for activity, byVersion := range changes {
		keys.Changes[activity] = map[int64]string{}
		for version, key := range byVersion {
			keys.Changes[activity][version], err = keyFingerprint(string(key))
			if err != nil {
				return Keys{}, err
			}
		}
	}

	return keys, nil
}

func keyFingerprint(key string) (string, error) {
	derived, err := pbkdf2.Key(sha256.New, key, []byte(keySalt), keyIterations, sha256.Size)
	if err != nil {
		return "", fmt.Errorf("derive a key's fingerprint: %w", err)
	}

	return hex.EncodeToString(derived[:fingerprintBytes]), nil
}

// Fingerprint covers all the keys.
func (k Keys) Fingerprint() string {
	if len(k.Changes) == 0 {
		return k.Base
	}

	return fingerprint(k)
}

// inUse returns the fingerprint of the key from which a version's reservation ids are derived, or "" if it is unknown.
func (k Keys) inUse(id reservation.VersionID) string {
	if k.Changes == nil {
		return ""
	}

	key := k.Base
	changes := k.Changes[id.ActivityID]
	for _, from := range slices.Sorted(maps.Keys(changes)) {
		if from <= id.Version {
			key = changes[from]
		}
	}

	return key
}

// Messages holds a fingerprint for each setting that shapes the order messages, by the setting's name.
type Messages map[string]string

// MessagesOf ignores what no consumer notices: the layout of the body's JSON, the grouping of routes, and consumer groups.
func MessagesOf(c config.RocketMQ) Messages {
	routed := c.Routed()
	routes := map[string]string{}
	for i, route := range c.Routes {
		own := destination(routed[i+1])
		if own == destination(c) {
			continue
		}

		for _, activity := range route.Activities {
			routes[activity] = own
		}
	}

	m := Messages{
		"rocketmq.topic":      fingerprint(c.Topic),
		"rocketmq.tag":        fingerprint(c.Tag),
		"rocketmq.routes":     fingerprint(routes),
		"rocketmq.key":        fingerprint(cmp.Or(c.Key, reservation.DefaultKey)),
		"rocketmq.properties": propertiesFingerprint(c.Properties),
	}
	if strings.TrimSpace(c.Body) != reservation.NoBody { // a daemon that never sends has no body to compare
		m["rocketmq.body"] = fingerprint(parseBody(cmp.Or(c.Body, reservation.DefaultBody)))
	}

	return m
}

// Fingerprint covers all the settings.
func (m Messages) Fingerprint() string { return fingerprint(m) }

// differences lists the settings that both sides have, with different values.
func (m Messages) differences(other Messages) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m)), func(setting string) bool {
		return other[setting] == "" || other[setting] == m[setting]
	})
}

func destination(c config.RocketMQ) string {
	return fingerprint([]string{c.Topic, c.Tag, propertiesFingerprint(c.Properties)})
}

func propertiesFingerprint(p config.Properties) string {
	if len(p) == 0 {
		return fingerprint(nil)
	}

	return fingerprint(p)
}

var stringOrPlaceholder = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\$\{[^}]*\}`)

// parseBody returns a body template as a JSON value, in which an object stands for each unquoted placeholder.
func parseBody(template string) any {
	text := stringOrPlaceholder.ReplaceAllStringFunc(template, func(match string) string {
		if match[0] == '"' {
			return match
		}

		return `{"` + match + `":null}`
	})

	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()

	var value any
	if decoder.Decode(&value) != nil {
		return template
	}

	return value
}

// fingerprint hashes a value that is no secret. JSON sorts the keys of maps.
func fingerprint(value any) string {
	text, _ := json.Marshal(value) //nolint:errchkjson // only strings, numbers and their collections are passed
	sum := sha256.Sum256(text)

	return hex.EncodeToString(sum[:fingerprintBytes])
}
