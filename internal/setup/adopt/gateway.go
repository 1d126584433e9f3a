package adopt

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/pg/connstring"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// sharedSettings are copied from the daemon, besides the addresses and the message. A setting that is not listed stays
// out of gateway.yaml, so a new kind of credential cannot leak into it.
var sharedSettings = []string{
	"redis.mode", "redis.db", "redis.key_prefix", "redis.sentinel.master", "redis.tls.enabled", "redis.tls.ca_file", "redis.tls.server_name",
	"rocketmq.namespace", "rocketmq.producer_group", "rocketmq.send_timeout", "rocketmq.tls.enabled", "rocketmq.tls.ca_file", "rocketmq.tls.server_name",
}

// loginSettings identify the daemon. For each one that it uses, the gateway needs a value of its own.
var loginSettings = []string{
	"redis.username", "redis.password", "redis.sentinel.username", "redis.sentinel.password", "redis.tls.cert_file", "redis.tls.key_file",
	"rocketmq.access_key", "rocketmq.secret_key", "rocketmq.tls.cert_file", "rocketmq.tls.key_file",
}

func (p Plan) addGateway(d *draft, s *setup, dir string) (err error) {
	if !p.Gateway {
		return nil
	}

	earlier := readSecrets(dir, GatewayFile)
	password := passwordIn(earlier.Gateway.PostgresURL, gatewayLogin)

	s.Gateway = true
	if !s.DB.Gateway.Exists {
		password = cmp.Or(password, rand.Text())

		s.GatewayVerifier, err = scramVerifier(password)
		if err != nil {
			return err
		}
	}

	if s.DB.Gateway.Unfit {
		s.Marks += p.mark("--", texts.Say("adopt.mark_gateway_role"))
	}

	url, err := connstring.AsLogin(p.Settings.Config.Postgres.URL, gatewayLogin, password)
	if err != nil {
		return fmt.Errorf("postgres.url: %w", err)
	}

	key := cmp.Or(earlier.Gateway.Key, rand.Text()+rand.Text())
	d.content[GatewayFile] = p.gatewaySection(key, d.addToken(dir, TokenFile, earlier.gatewayTokenHash()), url) + p.gatewayStores()
	d.sameGatewayLogin = url == earlier.Gateway.PostgresURL
	s.Marks += p.earlierGatewayWarnings(dir)

	return nil
}

// earlierGatewayWarnings report a gateway.yaml that the new plan cannot update, because it was moved or edited.
func (p Plan) earlierGatewayWarnings(dir string) string {
	sums, _ := readChecksums(dir) // without them, no earlier plan is replaced
	sum, planned := sums.Files[GatewayFile]
	if planned && !hasFile(dir, GatewayFile) {
		return p.warning("--", texts.Say("adopt.gateway_moved"))
	}

	file := filepath.Join(dir, GatewayFile)
	if text, err := read(file); err != nil || checksum(text) == sum {
		return ""
	}

	differing, err := p.differencesFromPlan(file)
	if err != nil {
		return p.warning("--", texts.Say("adopt.gateway_kept_unchecked"))
	}

	stale := listAmong(differing, slices.Concat(identicalSettings, connectionSettings, sharedSettings))
	if stale == "" {
		return ""
	}

	return p.warning("--", texts.Say("adopt.gateway_kept", "settings", stale))
}

// differencesFromPlan loads the planned text too, because it has detected properties and routes that p.Settings lacks.
func (p Plan) differencesFromPlan(file string) ([]string, error) {
	dir, err := os.MkdirTemp("", "reconciler-adopt-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }() // it holds no secret

	plannedFile := filepath.Join(dir, GatewayFile)
	if err := writePrivate(plannedFile, []byte(p.gatewayStores())); err != nil {
		return nil, err
	}

	planned, err := loadFile(plannedFile)
	if err != nil {
		return nil, err
	}

	kept, err := loadFile(file)
	if err != nil {
		return nil, err
	}

	return differences(kept.Config, planned.Config), nil
}

func (p Plan) gatewaySection(key, tokenHash, url string) string {
	var y strings.Builder

	y.WriteString(p.comment(texts.Say("adopt.gateway_header")) + "gateway:\n")
	y.WriteString(p.line("  #", texts.Say("adopt.gateway_key")))
	if p.addition || p.Found.Report != nil {
		y.WriteString(p.warning("  #", texts.Say("adopt.gateway_running_sales")))
	}
	y.WriteString("  key: " + quoted(key) + "\n")

	y.WriteString(p.line("  #", texts.Say("adopt.gateway_token")))
	y.WriteString("  token_sha256: " + flow([]string{tokenHash}) + "\n")

	if p.Found.Standby {
		y.WriteString(p.mark("  #", texts.Say("adopt.mark_primary")))
	}
	if passwordIn(url, gatewayLogin) == "" {
		y.WriteString(p.warning("  #", texts.Say("adopt.gateway_login_exists")))
	}
	y.WriteString("  postgres_url: " + quoted(url) + "\n")

	return y.String()
}

func (p Plan) gatewayStores() string {
	c := p.Settings.Config
	m := p.messages()

	var y strings.Builder

	y.WriteString("\n" + p.comment(texts.Say("adopt.gateway_shared")))
	if p.addition && p.Settings.File == "" && !p.wasGiven("rocketmq.topic") {
		y.WriteString(p.mark("#", texts.Say("adopt.mark_gateway_settings")))
	}

	y.WriteString("redis:\n  addrs: " + flow(c.Redis.Addrs) + "\n")
	y.WriteString(p.sharedWithDaemon("redis", sharedSettings, texts.Say("adopt.gateway_redis_login")))

	y.WriteString("rocketmq:\n  name_servers: " + flow(m.NameServers) + "\n")
	if strings.TrimSpace(m.Body) == reservation.NoBody {
		y.WriteString(p.mark("  #", texts.Say("adopt.mark_gateway_body")))
	}
	fmt.Fprintf(&y, "  topic: %s\n  tag: %s\n", quoted(m.Topic), quoted(m.Tag))
	y.WriteString(messageTemplates(m) + p.propertiesAndRoutes(m))
	y.WriteString(p.sharedWithDaemon("rocketmq", sharedSettings, texts.Say("adopt.gateway_rocketmq_login")))

	if p.addition && p.wasGiven("scanner.send_grace") { // a new config.yaml has the default
		y.WriteString("scanner:\n  send_grace: " + config.FormatDuration(c.Scanner.SendGrace) + "\n")
	}

	return y.String()
}

// sharedWithDaemon writes a section's copied settings, and an empty comment for each part of the daemon's login.
func (p Plan) sharedWithDaemon(section string, copied []string, loginAdvice texts.Text) string {
	var shared, login strings.Builder

	for _, s := range p.Settings.Settings() {
		name, within := strings.CutPrefix(s.Key, section+".")
		switch {
		case !within || s.Origin == "" || s.Value == "":
		case slices.Contains(copied, s.Key):
			fmt.Fprintf(&shared, "  %s: %s\n", name, quoted(s.Value))
		case slices.Contains(loginSettings, s.Key):
			fmt.Fprintf(&login, "  # %s:\n", name)
		}
	}

	if login.Len() == 0 {
		return shared.String()
	}

	return shared.String() + p.warning("  #", loginAdvice) + login.String()
}
