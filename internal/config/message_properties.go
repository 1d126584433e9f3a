package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"

	"github.com/seckill/reconciler/reservation"
)

// Properties holds the template of each user property of an order message, by name.
type Properties map[string]string

// FormProperty is the user property that marks a message as the daemon's.
const FormProperty = "seckill_form"

// maxProperties bounds the names and templates, in bytes. A broker accepts 32 KiB, its own properties included.
const maxProperties = 16 << 10

// systemProperties are those of RocketMQ 5.5's MessageConst and of the Go client that systemPrefixes do not cover.
var (
	systemProperties = strings.Fields(`1ST_POP_TIME ARRIVE_TIME BORN_TIMESTAMP BUYER_ID CHECK_IMMUNITY_TIME_IN_SECONDS CLUSTER
		CONSUME_START_TIME CORRECTION_FLAG CORRELATION_ID DELAY DUP_INFO EXTEND_UNIQ_INFO E_T INNER_BASE INNER_NUM INSTANCE_ID KEYS
		MAX_OFFSET MAX_RECONSUME_TIMES MIN_OFFSET MQ2_FLAG MSG_REGION MSG_TYPE ORIGIN_GROUP ORIGIN_MESSAGE_ID PGROUP
		PROPERTY_FORWARD_QUEUE_ID PUSH_REPLY_TIME REAL_QID REAL_TOPIC RECONSUME_TIME REDIRECT REPLY_TO_CLIENT RETRY_TOPIC SHARDING_KEY
		TAGS TRACE_CONTEXT TRACE_ON TRANSACTION_CHECK_TIMES TRANSFER_FLAG TRANS_OFFSET TRAN_MSG TRAN_PREPARED_QUEUE_OFFSET TTL UNIQ_KEY
		WAIT __BORNHOST __CRC32# __LITE_TOPIC __SHARDINGKEY __STARTDELIVERTIME __transactionId__`)
	systemPrefixes = []string{"DLQ_ORIGIN_", "INNER_MULTI_", "POP_CK", "TIMER_", "_SYS_", "__RMQ."}
)

// ReservedProperty reports whether RocketMQ or the daemon sets the property itself.
func ReservedProperty(name string) bool {
	return name == FormProperty || slices.Contains(systemProperties, name) ||
		slices.ContainsFunc(systemPrefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// Templates parses the properties.
func (p Properties) Templates() (map[string]*reservation.Template, error) {
	templates := make(map[string]*reservation.Template, len(p))
	size := 0
	for _, name := range slices.Sorted(maps.Keys(p)) {
		size += len(name) + len(p[name])
		switch {
		case size > maxProperties:
			return nil, fmt.Errorf("names and values are longer than %d KiB together", maxProperties>>10)
		case strings.TrimSpace(name) == "" || strings.ContainsFunc(name, unicode.IsControl):
			return nil, fmt.Errorf("%.80q is not a property name", name)
		case ReservedProperty(name):
			return nil, fmt.Errorf("%.80s is reserved, and not a user property: remove it", name)
		}
		template, err := reservation.ParseProperty(p[name])
		if err != nil {
			return nil, fmt.Errorf("%.80s: %w", name, err)
		}
		templates[name] = template
	}
	return templates, nil
}

// String returns JSON with sorted names, which the setting accepts as YAML.
func (p Properties) String() string {
	if len(p) == 0 {
		return "{}"
	}
	text, _ := json.Marshal(map[string]string(p)) //nolint:errchkjson // strings always can be
	return string(text)
}

var errNoProperties = errors.New("want names and values such as {tenant-id: '${tenant_id}'}")

// parseProperties never returns a nil map, so that a route can ask for no properties.
func parseProperties(node *yaml.Node) (Properties, error) {
	node = inlineYAML(node)
	if node.Kind != yaml.MappingNode {
		return nil, errNoProperties
	}
	values, err := Mapping(node)
	if err != nil {
		return nil, err
	}
	properties := Properties{}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if IsEmpty(values[name]) {
			return nil, fmt.Errorf("%.80q has no value: %w", name, errNoProperties)
		}
		if properties[name], err = Scalar(values[name]); err != nil {
			return nil, fmt.Errorf("%.80q: %w", name, err)
		}
	}
	return properties, nil
}

func (k *checker) properties(path string, p Properties) {
	if _, err := p.Templates(); err != nil {
		k.failf(path, "%v", err)
	}
}
