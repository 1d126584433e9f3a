package rocketmq

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/stores/rocketmq/remoting"
	"github.com/seckill/reconciler/reservation"
)

// FormProperty is the user property that marks a message as the daemon's. Its value changes with the tag and the
// templates, so it also tells which messages were sent before those were put right.
const FormProperty = "seckill_form"

func formOf(c config.RocketMQ) string {
	sum := sha256.Sum256([]byte(c.Tag + "\x00" + cmp.Or(c.Key, reservation.DefaultKey) + "\x00" + cmp.Or(c.Body, reservation.DefaultBody)))
	return hex.EncodeToString(sum[:8])
}

// senderOf tells who sent one copy of the query's message.
func senderOf(r remoting.Record, q Query) reservation.Senders {
	form := r.Properties[FormProperty]
	// Releases up to 0.2.0 set no mark, and always sent the contract's message.
	if form == "" && q.Sends > 1 {
		if body, err := reservation.NewOrderMessage(q.Of).Marshal(); err == nil && bytes.Equal(body, r.Body) {
			form = formOf(config.RocketMQ{Tag: r.Properties[remoting.PropertyTags]})
		}
	}
	switch form {
	case "":
		return reservation.SentByGateway
	case q.Form:
		return reservation.SentByDaemon
	default:
		return reservation.SentInOtherForm
	}
}

func keyOf(q Query) string { return cmp.Or(q.Key, q.MessageID) }

// carries reports whether the record has the key. RocketMQ splits a key at its spaces, which a user's id may have.
func carries(r remoting.Record, key string) bool {
	for word := range strings.FieldsSeq(key) {
		if !r.HasKey(word) {
			return false
		}
	}
	return true
}

// telling returns the word of a key by which the sweep looks for it: the longest, since that is the least likely to
// be in other keys too.
func telling(key string) string {
	return slices.MaxFunc(append(strings.Fields(key), ""), func(a, b string) int { return cmp.Compare(len(a), len(b)) })
}
