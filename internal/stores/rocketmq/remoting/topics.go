package remoting

import "context"

// Topics asks a name server for all that it has a route of.
func (p *Peer) Topics(ctx context.Context) ([]string, error) {
	var body struct {
		Topics []string `json:"topicList"`
	}
	err := p.query(ctx, RequestAllTopics, nil, &body)
	return body.Topics, err
}

// GroupsOf asks a broker for the groups that are online on a topic, or have an offset there.
func (p *Peer) GroupsOf(ctx context.Context, topic string) ([]string, error) {
	var body struct {
		Groups []string `json:"groupList"`
	}
	err := p.query(ctx, RequestGroupsOfTopic, map[string]string{"topic": topic}, &body)
	return body.Groups, err
}
