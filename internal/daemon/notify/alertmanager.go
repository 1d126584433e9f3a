package notify

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/inspect"
	"github.com/seckill/reconciler/internal/texts"
)

const (
	// Alertmanager keeps alerts in memory only, and ends those that are not sent again.
	alertRefresh  = 30 * time.Second
	alertLifetime = 10 * time.Minute // it outlasts a restart of the daemon
	endsRepeated  = 5 * time.Minute
	// testLifetime outlasts the usual group_wait, before which an alert that has ended is dropped.
	testLifetime = 2 * time.Minute

	alertsPath = "/api/v2/alerts"
)

type alert struct {
	Labels       map[string]string `json:"labels"`
	Annotations  map[string]string `json:"annotations"`
	StartsAt     time.Time         `json:"startsAt"`
	EndsAt       time.Time         `json:"endsAt"`
	GeneratorURL string            `json:"generatorURL,omitempty"`
}

// https://prometheus.io/docs/alerting/latest/alerts_api
func alertmanager(to config.Alertmanager, member int) channel {
	return channel{
		name: "alertmanager", client: newClient(notificationTimeout, nil), refresh: alertRefresh,
		write: func(c notification) request {
			members := to.Members()
			address := members[member%len(members)] // the file may have fewer by now
			if u, err := url.Parse(address); err == nil && !strings.HasSuffix(u.Path, alertsPath) {
				address = u.JoinPath(alertsPath).String()
			}
			return request{url: address, body: encode(c.alerts(time.Now()))}
		},
		refuses: func(_ notification, answer codes) bool { return answer.ofChatService() },
	}
}

// alerts are the troubles that last, and those that have lately ended.
func (c notification) alerts(now time.Time) []alert {
	if c.test {
		return []alert{c.alert(map[string]string{"alertname": "SeckillTest", "severity": "warning"}, c.lines()[0], nil, now, now.Add(testLifetime))}
	}
	return slices.AppendSeq(slices.AppendSeq([]alert{}, maps.Values(c.over)), maps.Values(c.alertsOf(c.situation, now.Add(alertLifetime))))
}

// overLately returns the ended alerts that are still to be repeated. Alertmanager keeps the later of two ends unless
// the new one has passed by its own clock, so it asks its clients to repeat them.
func (c notification) overLately(now time.Time) map[string]alert {
	over, firing := c.alertsOf(c.before, now), c.alertsOf(c.situation, now)
	maps.Copy(over, c.over)
	maps.DeleteFunc(over, func(labels string, a alert) bool {
		_, again := firing[labels]
		return again || now.Sub(a.EndsAt) > endsRepeated
	})
	return over
}

// alertsOf has one alert for each trouble, by its labels. No label names the instance, so two that call make one alert.
func (s sender) alertsOf(in situation, end time.Time) map[string]alert {
	all := map[string]alert{}
	var lines []string
	for _, line := range in.summary.Lines() {
		lines = append(lines, plain(texts.Sentences(line.Short, line.Detail).In(s.language)))
	}
	for _, r := range in.troubles {
		labels := map[string]string{"alertname": "SeckillNeedsYou", "severity": "warning", "trouble": plain(r.Key)}
		if r.Halt != 0 {
			labels["alertname"] = "SeckillHalt"
		}
		if r.Halt != 0 || in.level == inspect.Bad && !r.Reminder {
			labels["severity"] = "critical"
		}
		if r.Key != badKey {
			all[fmt.Sprint(labels)] = s.alert(labels, r.Title.In(s.language), lines, r.since, end)
		}
		for earlier := range r.escalation { // Alertmanager notifies again only for new labels, and none may resolve early
			labels = maps.Clone(labels)
			labels["escalation"] = strconv.Itoa(earlier + 1)
			all[fmt.Sprint(labels)] = s.alert(labels, r.spreadText().In(s.language), lines, r.since, end)
		}
	}
	return all
}

func (s sender) alert(labels map[string]string, summary string, lines []string, start, end time.Time) alert {
	if s.console != "" {
		labels["console"] = s.console
	}
	if s.installation != "" {
		labels["installation"] = s.installation
	}
	annotations := map[string]string{"summary": cut(plain(summary), chatLength), "description": cut(strings.Join(lines, "\n"), chatLength)}
	return alert{Labels: labels, Annotations: annotations, StartsAt: start, EndsAt: end, GeneratorURL: s.link()}
}
