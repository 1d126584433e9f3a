package config

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/seckill/reconciler/reservation"
)

// Route is where the order messages of some activities go.
type Route struct {
	Activities    []string   `json:"activities"`
	Topic         string     `json:"topic,omitempty"`          // "": rocketmq.topic
	ConsumerGroup string     `json:"consumer_group,omitempty"` // "": rocketmq.consumer_group
	Tag           *string    `json:"tag,omitempty"`            // nil: rocketmq.tag
	Properties    Properties `json:"properties,omitzero"`      // replaces rocketmq.properties, unless it is nil
}

// String returns JSON, which rocketmq.routes accepts as an item.
func (r Route) String() string {
	text, _ := json.Marshal(r) //nolint:errchkjson // strings always can be
	return string(text)
}

// Routed returns the settings once for each route, with its topic, group, tag and properties. The first are those of the
// activities that no route names.
func (r RocketMQ) Routed() []RocketMQ {
	routes := r.Routes
	r.Routes = nil
	all := []RocketMQ{r}
	for _, route := range routes {
		one := r
		one.Topic, one.ConsumerGroup = cmp.Or(route.Topic, r.Topic), cmp.Or(route.ConsumerGroup, r.ConsumerGroup)
		one.Tag = *cmp.Or(route.Tag, &r.Tag)
		if route.Properties != nil {
			one.Properties = route.Properties
		}
		all = append(all, one)
	}
	return all
}

// RouteOf returns the place of an activity's settings in [RocketMQ.Routed].
func (r RocketMQ) RouteOf(activityID string) int {
	return 1 + slices.IndexFunc(r.Routes, func(route Route) bool { return slices.Contains(route.Activities, activityID) })
}

// Topics lists the order topics of all routes, each once.
func (r RocketMQ) Topics() []string {
	var topics []string
	for _, one := range r.Routed() {
		if !slices.Contains(topics, one.Topic) {
			topics = append(topics, one.Topic)
		}
	}
	return topics
}

// Templates parses rocketmq.key and rocketmq.body. An empty one is the contract's.
func (r RocketMQ) Templates() (key, body *reservation.Template, err error) {
	key, keyErr := reservation.ParseKey(cmp.Or(r.Key, reservation.DefaultKey))
	if keyErr != nil {
		keyErr = fmt.Errorf("rocketmq.key: %w", keyErr)
	}
	body, bodyErr := reservation.ParseBody(cmp.Or(r.Body, reservation.DefaultBody))
	if bodyErr != nil {
		bodyErr = fmt.Errorf("rocketmq.body: %w", bodyErr)
	}
	return key, body, errors.Join(keyErr, bodyErr)
}

// OwnMessage reports whether the key or the body differs from the contract's.
func (r RocketMQ) OwnMessage() bool {
	return r.Key != "" && r.Key != reservation.DefaultKey || r.Body != "" && r.Body != reservation.DefaultBody
}

// ownTemplates returns the templates of a shop's own message, and nil for the contract's.
func (r RocketMQ) ownTemplates() (key, body *reservation.Template) {
	if r.OwnMessage() {
		key, body, _ = r.Templates() // Validate has reported any error
	}
	return key, body
}

// rocketmqName is what the brokers accept as a topic or group name.
var rocketmqName = regexp.MustCompile(`^[%|a-zA-Z0-9_-]{1,127}$`)

// message checks the templates and the routes.
func (k *checker) message(r RocketMQ) {
	if _, _, err := r.Templates(); err != nil {
		k.errs = append(k.errs, err)
	}
	k.destination("rocketmq.", r.Topic, r.ConsumerGroup, r.Tag)
	k.properties("rocketmq.properties", r.Properties)
	k.ownNames(r)
	named := map[string]bool{}
	for i, route := range r.Routes {
		path := fmt.Sprintf("rocketmq.routes: route %d", i+1)
		// What a route leaves out was checked above.
		k.destination(path+": ", cmp.Or(route.Topic, "-"), cmp.Or(route.ConsumerGroup, "-"), *cmp.Or(route.Tag, new(string)))
		k.properties(path+": properties", route.Properties)
		if len(route.Activities) == 0 {
			k.failf(path, "names no activities")
		}
		for _, id := range route.Activities {
			if err := reservation.ValidateSaleID(id); err != nil {
				k.failf(path, "%.140q is not the id of an activity", id)
			} else if named[id] {
				k.failf(path, "activity %s is named twice: keep it in one route", id)
			}
			named[id] = true
		}
	}
}

// ownNames checks the groups that the daemon acts as, and the shop's dead-letter topic.
func (k *checker) ownNames(r RocketMQ) {
	k.brokerName("rocketmq.producer_group", r.ProducerGroup)
	k.brokerName("rocketmq.reader_group", r.ReaderGroup)
	if r.DeadLetterTopic != "" {
		k.brokerName("rocketmq.dead_letter_topic", r.DeadLetterTopic)
	}
	if slices.Contains(r.Topics(), r.DeadLetterTopic) && r.DeadLetterTopic != "" {
		k.failf("rocketmq.dead_letter_topic", "%q is an order topic: every order message would count as a dead letter", r.DeadLetterTopic)
	}
	// A released configuration may name the default reader group as its consumer group, and must still load.
	if r.ReaderGroup != Default().RocketMQ.ReaderGroup && slices.ContainsFunc(r.Routed(), func(one RocketMQ) bool { return one.ConsumerGroup == r.ReaderGroup }) {
		k.failf("rocketmq.reader_group", "%q is the order consumer's group, whose offsets a read could move: name another", r.ReaderGroup)
	}
}

func (k *checker) brokerName(path, name string) {
	if !rocketmqName.MatchString(name) {
		k.failf(path, "%q is not a name: 1 to 127 of letters, digits, _, -, %% and |", name)
	}
}

func (k *checker) destination(prefix, topic, group, tag string) {
	k.brokerName(prefix+"topic", topic)
	k.brokerName(prefix+"consumer_group", group)
	if strings.Contains(tag, "|") || strings.TrimSpace(tag) != tag {
		k.failf(prefix+"tag", "%q is not one tag", tag)
	}
}

var errNoRoutes = errors.New("want a list such as [{activities: [10001], topic: spring, consumer_group: spring-orders}]")

// inlineYAML parses the text of an environment variable, which has a list or a mapping as the file would. It returns
// any other node unchanged.
func inlineYAML(node *yaml.Node) *yaml.Node {
	var document yaml.Node
	if node.Kind != yaml.ScalarNode || yaml.Unmarshal([]byte(node.Value), &document) != nil || len(document.Content) == 0 {
		return node
	}
	return document.Content[0]
}

func parseRoutes(node *yaml.Node) ([]Route, error) {
	node = inlineYAML(node)
	if node.Kind != yaml.SequenceNode {
		return nil, errNoRoutes
	}
	var routes []Route
	for i, item := range node.Content {
		route, err := parseRoute(item)
		if err != nil {
			return nil, fmt.Errorf("route %d: %w", i+1, err)
		}
		routes = append(routes, route)
	}
	return routes, nil
}

func parseRoute(node *yaml.Node) (Route, error) {
	var route Route
	values, err := Mapping(node)
	if err != nil {
		return route, err
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		value := values[name]
		if IsEmpty(value) { // as everywhere, a key without a value leaves the default
			value = &yaml.Node{Kind: yaml.ScalarNode}
		}
		switch name {
		case "activities":
			if route.Activities, err = parseList(value); err != nil {
				err = errors.New("want a list such as [10001, 10002]")
			}
		case "topic":
			route.Topic, err = Scalar(value)
		case "consumer_group":
			route.ConsumerGroup, err = Scalar(value)
		case "tag":
			if !IsEmpty(values[name]) {
				route.Tag = new(string)
				*route.Tag, err = Scalar(value)
			}
		case "properties":
			if !IsEmpty(values[name]) {
				route.Properties, err = parseProperties(value)
			}
		default:
			err = errors.New("unknown setting; " + Suggest(name, []string{"activities", "topic", "consumer_group", "tag", "properties"}))
		}
		if err != nil {
			return route, fmt.Errorf("%s: %w", name, err)
		}
	}
	return route, nil
}

// formatRoutes writes routes as JSON, which parseRoutes reads as YAML.
func formatRoutes(routes []Route) string {
	text, err := json.Marshal(routes)
	if err != nil || len(routes) == 0 {
		return "[]"
	}
	return string(text)
}
