// Package config reads the settings of the reconciler: defaults, then a YAML
// file, then the environment, then the command line, each overriding the one
// before. It is the only reader of config.yaml and of
// RECONCILER_* variables.
//
// A setting has one path, such as scanner.send_grace, which is its place in
// the file and, in capitals with RECONCILER_ before it, its environment
// variable. A name that is not a setting, a value of the wrong kind and
// settings that contradict each other are errors that name the path and where
// the value came from. No error and no listing shows a secret.
//
// The comments on the fields below are the documentation of config.yaml at the
// root of the repository. It and docs/config.schema.json are generated from them:
//
//	go test ./internal/config -run TestConfigFile -update
package config

import (
	"regexp"
	"strings"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// The values of mode.
const (
	ModeObserve = "observe" // decide, count and report; change nothing
	ModeAct     = "act"     // drive reservations to their end
)

// The values of redis.mode.
const (
	RedisAuto       = "auto"
	RedisStandalone = "standalone"
	RedisSentinel   = "sentinel"
	RedisCluster    = "cluster"
)

// The values of rocketmq.consumer_protocol.
const (
	ProtocolRemoting = "remoting"
	ProtocolPull     = "pull"
	ProtocolProbe    = "probe"
	ProtocolPop      = "pop"
)

// FillAuto turns transfer.fill_deficit on.
const FillAuto = "auto"

// The values of stock.follow.
const (
	FollowOff  = "off"
	FollowDown = "down"
)

// The values of reconcile.repair.
const (
	RepairOff  = "off"
	RepairAuto = "auto"
)

// Config holds every setting. Field tags: yaml is the name, oneof lists the accepted
// values, and reload marks what a running daemon can take over. secret marks what is never
// shown and may be given as <name>_file.
type Config struct {
	// observe: decide, count and report, but change nothing in Redis, claims or
	// orders. act: drive every stuck reservation to ORDER_CREATED or RELEASED.
	Mode string `yaml:"mode" oneof:"observe act"`

	// Language of the commands' explanations, of calls and of the webhook. LANG has no effect,
	// since scripts read the output. zh and zh-CN are read as zh-Hans.
	Language string `yaml:"language" oneof:"en zh-Hans"`

	// Zone of the times in the commands' tables and in reports for people: a name such as
	// Asia/Shanghai, or an offset such as +08:00. JSON and logs are always in UTC.
	TimeZone string `yaml:"time_zone"`

	// The servers that hold the reservations.
	Redis Redis `yaml:"redis"`

	// The database of the orders, which also holds the claims (schema seckill).
	Postgres Postgres `yaml:"postgres"`

	// The brokers between the gateway and the order consumer.
	RocketMQ RocketMQ `yaml:"rocketmq"`

	// Sales that the shop's own tool makes in Redis. See docs/operate/scopes.md.
	Scopes Scopes `yaml:"scopes"`

	// Sends the order messages that gateways left unsent.
	Scanner Scanner `yaml:"scanner"`

	// Decides expired reservations: order, another send, or release.
	Fencer Fencer `yaml:"fencer"`

	// Puts released units back into stock.
	Compensator Compensator `yaml:"compensator"`

	// Carries out transfers of units between the buckets of a version, and finishes supplies.
	Transfer Transfer `yaml:"transfer"`

	// Gives sold-out buckets what others have left.
	Rebalance Rebalance `yaml:"rebalance"`

	// Puts the units of cancelled orders on sale again. See docs/operate/returns.md.
	Returns Returns `yaml:"returns"`

	// What happens when somebody changes the shop's stock. See docs/operate/supplies.md.
	Stock Stock `yaml:"stock"`

	// Compares the stock in Redis with the orders in PostgreSQL.
	Reconcile Reconcile `yaml:"reconcile"`

	// Who is told when the headline gets worse, a halt begins or a task opens. See docs/operate/calls.md.
	Notify Notify `yaml:"notify"`

	// Deletes old records. An age of 0 keeps them for ever. In mode observe, claims and
	// transfers stay.
	Purge Purge `yaml:"purge"`

	// The lease lets one instance work at a time.
	Lease Lease `yaml:"lease"`

	// The daemon as a process.
	Run Run `yaml:"run"`

	// The HTTP server of health, readiness and metrics.
	Admin Admin `yaml:"admin"`

	// What is written to standard error.
	Log Log `yaml:"log"`

	// How user ids appear in logs, commands and the console.
	UserIDs UserIDs `yaml:"observe"`

	// Spans of every job's run and of its calls, for an OpenTelemetry collector.
	Tracing Tracing `yaml:"tracing"`
}

// Redis is how the reservations' servers are reached.
type Redis struct {
	// Servers, each host:port: the one server, the sentinels, or some nodes of
	// the cluster.
	Addrs []string `yaml:"addrs"`
	// How the servers are arranged. auto: sentinel if sentinel.master is set,
	// else what the first server that answers says.
	Mode string `yaml:"mode" oneof:"auto standalone sentinel cluster"`
	// Number of the database that holds the sales. A cluster has only 0.
	DB int `yaml:"db"`
	// What all keys and channels begin with, up to the brace of the hash tag. Gateways and
	// consumers must use the same.
	KeyPrefix string `yaml:"key_prefix"`
	// ACL user; empty for the default user.
	Username string `yaml:"username"`
	// Password of that user.
	Password     string     `yaml:"password" secret:"text"`
	PasswordFile SecretFile `yaml:"-"`
	// Settings of the sentinels, for mode sentinel.
	Sentinel Sentinel `yaml:"sentinel"`
	// TLS to the servers and sentinels.
	TLS TLS `yaml:"tls"`
	// Time to wait for a connection.
	DialTimeout time.Duration `yaml:"dial_timeout"`
	// Time to wait for one reply, or for all replies of a pipeline. After it the outcome is
	// unknown, and the call is repeated later with the same ids.
	CommandTimeout time.Duration `yaml:"command_timeout"`
	// Connections to each server, for each of the separate pools of scanning,
	// changing and reconciling.
	PoolSize int `yaml:"pool_size"`
	// Percent of a server's time that this process takes while buyers are busy on it, from 5 to 100.
	// More drains a backlog sooner, and makes purchases slower. A quiet server is used fully.
	BusyPercent int `yaml:"busy_percent"`
	// `scope create` and `scope roll` wait until this many replicas have the new scopes
	// (WAIT). If fewer do, they print a warning.
	WaitReplicas int `yaml:"wait_replicas"`
	// Also wait until the new scopes are on disk (WAITAOF; Redis 7.2 or later with
	// appendonly).
	WaitAOF bool `yaml:"wait_aof"`
	// Longest such wait at each master.
	WaitTimeout time.Duration `yaml:"wait_timeout"`
}

// Scopes says how the registry learns of sales.
type Scopes struct {
	// What happens to a sale that has orders in this database and is not registered.
	// report: it is named in the headline, by doctor and in reports. strict: a comparison
	// of everything is also incomplete. import: the daemon registers it once all its
	// buckets are open and agree. off: nobody looks for such sales.
	Discover string `yaml:"discover" oneof:"report strict import off"`
}

// The values of scopes.discover.
const (
	DiscoverReport = "report"
	DiscoverStrict = "strict"
	DiscoverImport = "import"
	DiscoverOff    = "off"
)

// Sentinel is how a master is found through sentinels.
type Sentinel struct {
	// Name of the master set, as the sentinels know it.
	Master string `yaml:"master"`
	// ACL user at the sentinels; empty for the default user.
	Username string `yaml:"username"`
	// Password at the sentinels.
	Password     string     `yaml:"password" secret:"text"`
	PasswordFile SecretFile `yaml:"-"`
}

// TLS is an encrypted and verified connection.
type TLS struct {
	// Whether to use TLS.
	Enabled bool `yaml:"enabled"`
	// PEM file of the authorities that the server's certificate is checked
	// against; empty for those of the system.
	CAFile string `yaml:"ca_file"`
	// PEM file of the client's certificate; empty for none.
	CertFile string `yaml:"cert_file"`
	// PEM file of the client certificate's key.
	KeyFile string `yaml:"key_file"`
	// Name that the server's certificate must carry; empty for the host that
	// was dialled.
	ServerName string `yaml:"server_name"`
}

// Postgres is how orders and claims are reached.
type Postgres struct {
	// Connection string, as a URL or as keyword=value pairs; TLS by its sslmode.
	// The role needs the rights of seckill_daemon, for commands that decide
	// tasks those of seckill_operator.
	URL     string     `yaml:"url" secret:"connection"`
	URLFile SecretFile `yaml:"-"`
	// Connection string of the owner of schema seckill, for `migrate`; empty:
	// the same as url.
	MigrateURL string `yaml:"migrate_url" secret:"connection"`
	// Connections in the pool; the lease has one more of its own.
	MaxConns int `yaml:"max_conns"`
	// Time to wait for a connection.
	ConnectTimeout time.Duration `yaml:"connect_timeout"`
	// Longest time of one statement.
	StatementTimeout time.Duration `yaml:"statement_timeout"`
}

// RocketMQ is how messages are sent and found.
type RocketMQ struct {
	// Name servers, or the remoting ports of proxies, each host:port.
	NameServers []string `yaml:"name_servers"`
	// Topic of the order messages, as the gateway has it.
	Topic string `yaml:"topic"`
	// Consumer group of the order consumer. A wrong one makes every message
	// look unread or lost; fencer.max_release bounds the harm.
	ConsumerGroup string `yaml:"consumer_group"`
	// Tag of the order messages, the same as the gateway's; empty for none.
	Tag string `yaml:"tag"`
	// Key of an order message, as the gateway sets it. ${name} stands for that field of the
	// reservation's hash. The daemon sends with this key, and searches by it.
	Key string `yaml:"key"`
	// Body of an order message, as the gateway sends it: JSON, with ${name} as in key.
	// `reconciler doctor` prints the template that matches your gateway. none: the message
	// cannot be rebuilt, so the daemon never sends, and a task names who waits.
	Body string `yaml:"body"`
	// User properties of an order message, as the gateway sets them, such as {tenant-id: '${tenant_id}'}.
	// A value is a constant, or has ${name} as in key. A property whose field the hash lacks is omitted.
	Properties Properties `yaml:"properties"`
	// Activities whose messages have another topic, group, tag or properties than those above, such as
	// [{activities: [10001, 10002], topic: spring, consumer_group: spring-orders, tag: ORDER}].
	// What a route leaves out is as above.
	Routes []Route `yaml:"routes"`
	// How the daemon learns what the order consumer did with a message. remoting: from the group's
	// offsets; behind a proxy, and once POP was seen, by probes. A probe is the same message, sent
	// again. pull: as remoting, but POP that was seen earlier no longer counts. probe: always by
	// probes. pop: never; a person settles those reservations.
	ConsumerProtocol string `yaml:"consumer_protocol" oneof:"remoting pull probe pop"`
	// Time that the consumer gets to make an order of a probe, or to fail on it.
	ProbeWait time.Duration `yaml:"probe_wait"`
	// Longest time for which a consumer can hold a message without an answer. After it, a probed
	// reservation is released even if no later buyer has got an order. 0s: never.
	LongestHold time.Duration `yaml:"longest_hold"`
	// Topic in which a managed service keeps the group's dead letters, beside %DLQ% with the
	// group's name; empty for none.
	DeadLetterTopic string `yaml:"dead_letter_topic"`
	// Producer group that the daemon sends as.
	ProducerGroup string `yaml:"producer_group"`
	// Consumer group that the daemon reads as. It commits no offset. Never the order consumer's.
	ReaderGroup string `yaml:"reader_group"`
	// Access key of the brokers' access control; empty for none.
	AccessKey string `yaml:"access_key"`
	// Secret key that belongs to it.
	SecretKey     string     `yaml:"secret_key" secret:"text"`
	SecretKeyFile SecretFile `yaml:"-"`
	// TLS to name servers and brokers. Their certificates are verified, for reading and for sending.
	TLS TLS `yaml:"tls"`
	// Time to wait for a connection.
	DialTimeout time.Duration `yaml:"dial_timeout"`
	// Time to wait for the answer to one request.
	RequestTimeout time.Duration `yaml:"request_timeout"`
	// Time to wait for the answer to one send. After it the outcome is unknown
	// (SEND_UNKNOWN): the message can still be stored later.
	SendTimeout time.Duration `yaml:"send_timeout"`
	// Messages sent per second at most, over all scopes.
	SendRate float64 `yaml:"send_rate" reload:"yes"`
	// Sends under way at once at most.
	SendConcurrency int `yaml:"send_concurrency"`
	// The search for a message (the sweep) starts this long before its reservation, since the
	// clocks of Redis and brokers differ. If they differ by more than half of it, the evidence
	// is unknown.
	SweepMargin time.Duration `yaml:"sweep_margin"`
	// Most messages that the sweep remembers, at 8 bytes each. If there are more, the evidence
	// is unknown.
	MaxSweepMessages int64 `yaml:"max_sweep_messages"`
}

// Pass bounds one pass of a worker.
type Pass struct {
	// Time between the starts of two passes. Passes never overlap.
	Every time.Duration `yaml:"every"`
	// Reservations in one page: one round trip to Redis and one to PostgreSQL.
	Batch int `yaml:"batch"`
	// Longest time of one pass; what is left is taken up by the next one.
	PassLimit time.Duration `yaml:"pass_limit"`
	// Most reservations in one pass, over all scopes.
	PassItems int `yaml:"pass_items"`
}

// Scanner is how unsent reservations are treated.
type Scanner struct {
	Pass `yaml:",inline"`
	// How long a gateway has to send the message itself.
	SendGrace time.Duration `yaml:"send_grace" reload:"yes"`
	// What becomes of a reservation that expired unsent. resend: it is sent for
	// as long as it takes. release: it is released once its message is proven
	// absent.
	Unsent string `yaml:"unsent" oneof:"resend release" reload:"yes"`
	// How often a broker may refuse a message (too large, illegal) before a task is opened. An
	// unreachable broker does not count.
	MaxRefusals int64 `yaml:"max_refusals" reload:"yes"`
}

// Fencer is how expired reservations are settled.
type Fencer struct {
	Pass `yaml:",inline"`
	// A message counts as absent only this long after the last attempt to send
	// it.
	Settle time.Duration `yaml:"settle" reload:"yes"`
	// Pause before looking again at a reservation that the scanner has yet to send.
	Recheck time.Duration `yaml:"recheck" reload:"yes"`
	// This long after its message was sent, a reservation is looked at, although it
	// has not expired: Redis follows an order or a rejection, and a lost message is
	// sent again, once. 0: nothing is done before the expiry.
	FirstLook time.Duration `yaml:"first_look" reload:"yes"`
	// What becomes of a reservation whose message is proven absent. resend: send
	// it again, at most max_resends times, then release. release: at once.
	LostMessage string `yaml:"lost_message" oneof:"resend release" reload:"yes"`
	// Times that a lost message is sent again before the release.
	MaxResends int64 `yaml:"max_resends" reload:"yes"`
	// What becomes of a reservation whose message is in the dead-letter topic.
	// hold: a task for a person, and release after dead_letter_after. release:
	// at once.
	DeadLetter string `yaml:"dead_letter" oneof:"hold release" reload:"yes"`
	// How long a dead letter is held, counted from when the broker stored it.
	DeadLetterAfter time.Duration `yaml:"dead_letter_after" reload:"yes"`
	// What becomes of a reservation that was to be released but has an order.
	// auto: it becomes ORDER_CREATED. manual: a person confirms it.
	Confirm string `yaml:"confirm" oneof:"auto manual" reload:"yes"`
	// A task is opened if evidence is still missing this long after the expiry.
	EscalateAfter time.Duration `yaml:"escalate_after" reload:"yes"`
	// First wait before looking again at what cannot be decided; it doubles each
	// time, with jitter.
	BackoffMin time.Duration `yaml:"backoff_min" reload:"yes"`
	// Longest such wait.
	BackoffMax time.Duration `yaml:"backoff_max" reload:"yes"`
	// Limit on the releases that the daemon infers. If they exceed it, or silent reservations
	// would at their expiry, the bucket's releases halt and the task release_storm opens.
	MaxRelease MaxRelease `yaml:"max_release"`
}

// MaxRelease bounds the releases of one scope in a window.
type MaxRelease struct {
	// Percent of the units that the scope had reserved at the window's start. Above 50, it
	// is also the share of an activity's reservations that may be silent.
	Percent float64 `yaml:"percent" reload:"yes"`
	// Releases that are always allowed, however few units are reserved.
	Min int64 `yaml:"min" reload:"yes"`
	// The window's length.
	Window time.Duration `yaml:"window" reload:"yes"`
}

// Compensator is how stock is given back.
type Compensator struct {
	Pass `yaml:",inline"`
}

// Transfer is how transfers are driven.
type Transfer struct {
	// Pause between the starts of two passes. A pass looks at every transfer of
	// the versions that are within their retention.
	Every time.Duration `yaml:"every"`
	// Longest time of one pass.
	PassLimit time.Duration `yaml:"pass_limit"`
	// How long units may be between two buckets before reconciliation reports stuck_transfer.
	StuckAfter time.Duration `yaml:"stuck_after"`
	// What to do when a bucket lacks a unit for an order or a transfer, and other buckets have
	// some. auto: a repair moves one. off: wait until one comes free, or is added. A withdrawal
	// draws on every open bucket in either case.
	FillDeficit string `yaml:"fill_deficit" oneof:"off auto"`
}

// Returns is how the units of cancelled orders come back.
type Returns struct {
	// Switch this on only if your shop gives its own stock back in the transaction that
	// cancels an order. It needs reconcile.quick and reconcile.repair: auto.
	Enabled bool `yaml:"enabled"`
	// Pause between the starts of two passes.
	Every time.Duration `yaml:"every"`
	// How long an order must stay cancelled first. A payment in this time keeps its unit.
	Grace time.Duration `yaml:"grace"`
	// Limit on returns. Beyond it a scope's returns halt until a person resolves the task
	// return_storm. The unpaid orders of one rush are all cancelled at about the same time, so
	// the default limit does not apply while the shop's counter agrees with its orders.
	MaxReturn MaxReturn `yaml:"max_return"`
}

// Stock is how Redis follows the shop's stock table.
type Stock struct {
	// What to do when Redis offers more units than the shop has free. off: open the task
	// offers_too_many. down: take them out of Redis; this needs reconcile.repair: auto. Adding
	// units always takes a person.
	Follow string `yaml:"follow" oneof:"off down"`
}

// MaxReturn bounds the returns of one scope in a window.
type MaxReturn struct {
	// Percent of the units that the scope had reserved at the window's start.
	Percent float64 `yaml:"percent" reload:"yes"`
	// Returns that are always allowed, however few units are reserved.
	Min int64 `yaml:"min" reload:"yes"`
	// The window's length.
	Window time.Duration `yaml:"window" reload:"yes"`
}

// Rebalance is how sold-out buckets that are still asked for get units.
type Rebalance struct {
	// Whether the daemon does it. `reconciler rebalance --plan` shows what it would
	// do, --apply does it once.
	Enabled bool `yaml:"enabled"`
	// Time between two checks. A bucket's requests in that time are its demand.
	Every time.Duration `yaml:"every"`
	// Units that a bucket keeps at least. It always keeps enough for its demand.
	Keep int64 `yaml:"keep"`
	// Percent of its spare units that a bucket gives at a time.
	SharePercent int64 `yaml:"share_percent"`
	// Least units that a bucket gets at a time.
	MinUnits int64 `yaml:"min_units"`
	// Most units that are moved in one version at a time.
	MaxUnits int64 `yaml:"max_units"`
	// A bucket that took part in a transfer is left alone for so long.
	CoolDown time.Duration `yaml:"cool_down"`
}

// Reconcile is how both sides are compared.
type Reconcile struct {
	// Pause between two rounds. A finding counts only if it is the same in a
	// later round.
	Settle time.Duration `yaml:"settle"`
	// Reservations in one page: one round trip to Redis and one to PostgreSQL.
	Batch int `yaml:"batch"`
	// Most reservations a second that are read one by one; 0: no limit.
	Rate int `yaml:"rate"`
	// When the daemon compares the numbers of all scopes, and the members of
	// those with drift: six cron fields beginning with the second, or @every and a
	// duration; empty: never. The fields are in UTC, unless CRON_TZ=zone stands before them.
	Quick string `yaml:"quick"`
	// Longest time of such a pass; what was not read by then is incomplete.
	QuickLimit time.Duration `yaml:"quick_limit"`
	// When the daemon compares every reservation and order; written like quick. The default is
	// 03:30 UTC, which is 11:30 in Beijing. For 03:30 there, write
	// "CRON_TZ=Asia/Shanghai 0 30 3 * * *". `reconciler job list` shows the next run in local time.
	Deep string `yaml:"deep"`
	// Longest time of such a pass; the next one goes on where it ended.
	DeepLimit time.Duration `yaml:"deep_limit"`
	// What the daemon does about findings that are provably safe to repair. auto: repair them,
	// in mode act. off: only report them.
	Repair string `yaml:"repair" oneof:"off auto"`
	// Most repairs of one pass; what is beyond waits for the next one.
	MaxRepairs int `yaml:"max_repairs"`
	// How long reports are kept in PostgreSQL and in report_dir. The daemon then
	// deletes its own consistent quick reports; all others go by a purge. The newest
	// finished one of each mode and selection is kept for comparison. 0: for ever.
	Retention time.Duration `yaml:"retention"`
	// Directory where each report is also written, as JSON and as a page to
	// look at; empty for none. It must exist.
	ReportDir string `yaml:"report_dir"`
}

// Purge is when old records are deleted.
type Purge struct {
	// When the daemon purges: written like reconcile.quick, so in UTC unless it begins with
	// CRON_TZ=zone; empty: never. Look at `reconciler purge --plan` before you set it.
	Schedule string `yaml:"schedule"`
	// Age at which a claim may be deleted. It must exceed the time for which brokers keep
	// messages, retries and dead letters, and for which anybody may replay them: a message
	// that outlives its claim could still make an order. A claim always stays while its order
	// exists, and until its version is CLOSED and past its retention.
	ClaimsAfter time.Duration `yaml:"claims_after"`
	// How long decided tasks are kept. Open ones stay.
	TasksAfter time.Duration `yaml:"tasks_after"`
	// How long transfers and supplies are kept after the retention of their version.
	TransfersAfter time.Duration `yaml:"transfers_after"`
	// Time since its last run after which a job is forgotten, such as one that
	// this version does not have any more. Paused ones stay.
	JobsAfter time.Duration `yaml:"jobs_after"`
	// How long the numbers behind the console's charts are kept. The daemon deletes older
	// ones by itself once their sale's account is stored, all but each version's newest.
	SamplesAfter time.Duration `yaml:"samples_after"`
	// How long the list of buyers who got no order, which has their user ids, is kept after the
	// retention of their sale. 0 keeps it for ever. The numbers of the account stay.
	BuyersAfter time.Duration `yaml:"buyers_after"`
	// Rows that are looked at or deleted in one statement.
	Batch int `yaml:"batch"`
}

// Notify is where people are told.
type Notify struct {
	// Pause between two looks at the headline. A call goes out at the third look that finds a
	// trouble, and the trouble is over after twelve looks without it, or more if it flaps.
	Every time.Duration `yaml:"every"`
	// A custom robot of a DingTalk group.
	DingTalk SignedRobot `yaml:"dingtalk"`
	// A custom bot of a Feishu or Lark group.
	Feishu SignedRobot `yaml:"feishu"`
	// A robot of a WeCom group.
	WeCom Robot `yaml:"wecom"`
	// An incoming webhook of Slack.
	Slack Robot `yaml:"slack"`
	// Prometheus's Alertmanager, which passes calls on to mail, PagerDuty and others.
	Alertmanager Alertmanager `yaml:"alertmanager"`
	// A program of your own. New tasks and halts are posted to it as JSON.
	Webhook Webhook `yaml:"webhook"`
}

// Robot posts into the group of a chat service.
type Robot struct {
	// The address that the chat service shows for it, with its token; empty: no calls.
	URL     string     `yaml:"url" secret:"text"`
	URLFile SecretFile `yaml:"-"`
}

// SignedRobot is a [Robot] whose service can demand a signature.
type SignedRobot struct {
	Robot `yaml:",inline"`
	// Key of the signature, if the robot's security settings demand one.
	Secret     string     `yaml:"secret" secret:"text"`
	SecretFile SecretFile `yaml:"-"`
}

// Alertmanager takes calls as alerts.
type Alertmanager struct {
	// Its address, such as http://alertmanager:9093, with user:password@ if it wants a login;
	// empty: no calls. For a cluster, name every member, with commas between them.
	URL     string     `yaml:"url" secret:"text"`
	URLFile SecretFile `yaml:"-"`
	// The label "installation" of the alerts, such as production. It must be the same on all
	// instances of one installation. Empty: the database's name and a hash of its identity.
	// Set it if staging runs on a snapshot of production, which has the same identity.
	Installation string `yaml:"installation"`
}

// nextMember matches what stands between two addresses. A comma alone may be part of a password.
var nextMember = regexp.MustCompile(`[,\s]+(https?://)`)

// Members returns the current address of each member. There is one, which is empty, if none is set.
func (a Alertmanager) Members() []string {
	return strings.Split(nextMember.ReplaceAllString(a.URLFile.Current(a.URL), "\x00$1"), "\x00")
}

// The values of notify.webhook.events.
const (
	EventsOpened = "opened"
	EventsAll    = "all"
)

// Webhook is an HTTP endpoint that is told of new tasks.
type Webhook struct {
	// Where to post to, http or https; empty: nowhere. Redirects are refused, and
	// no proxy is used.
	URL     string     `yaml:"url" secret:"text"`
	URLFile SecretFile `yaml:"-"`
	// Key of the signature, of at least 16 characters.
	Secret     string     `yaml:"secret" secret:"text"`
	SecretFile SecretFile `yaml:"-"`
	// opened: each new task and halt. all: also their ends, and changes of the headline.
	Events string `yaml:"events" oneof:"opened all"`
	// Time that one request may take.
	Timeout time.Duration `yaml:"timeout"`
	// Pause between two looks for new tasks.
	Every time.Duration `yaml:"every"`
}

// Lease is the single instance's lock, a PostgreSQL advisory lock on its own
// connection.
type Lease struct {
	// How long a silent instance keeps the lease. An instance that is cut off stops after two
	// thirds of it, so two never work at once.
	TTL time.Duration `yaml:"ttl"`
}

// Run is the daemon as a process.
type Run struct {
	// Time that a stop may take: running passes are told to end and waited for.
	StopTimeout time.Duration `yaml:"stop_timeout"`
}

// Admin is the HTTP server.
type Admin struct {
	// Address to listen on, host:port; empty for no server, port 0 for a free
	// one.
	Listen string `yaml:"listen"`
	// Whether listen may be an address that other machines reach. Health and
	// metrics need no token there, and tokens need tls_cert_file or trusted_proxy.
	AllowRemote bool `yaml:"allow_remote"`
	// Address at which people open the console, such as https://ops.example.com/seckill, if
	// it is behind a proxy. Links, redirects and cookies follow it. Empty: the listen address.
	PublicURL string `yaml:"public_url"`
	// Host names that requests may use, beside localhost, IP addresses and the host of
	// public_url. Others are refused, which prevents DNS rebinding.
	AllowedHosts []string `yaml:"allowed_hosts"`
	// Time that one readiness check may take.
	CheckTimeout time.Duration `yaml:"check_timeout"`
	// SHA-256 of the token that may read the console and the API, as
	// `reconciler config token` prints it; empty: nobody may.
	ReadTokenSHA256 string `yaml:"read_token_sha256"`
	// SHA-256 of the token that may change things there too; empty: nobody may.
	ChangeTokenSHA256 string `yaml:"change_token_sha256"`
	// How long a browser stays signed in, on all instances. A new token signs it out.
	SessionTime time.Duration `yaml:"session_time"`
	// PEM file of the server's certificate; empty for plain HTTP.
	TLSCertFile string `yaml:"tls_cert_file"`
	// PEM file of the certificate's key.
	TLSKeyFile string `yaml:"tls_key_file"`
	// The reverse proxy that ends TLS, and may say who is signed in. See docs/operate/console.md.
	TrustedProxy TrustedProxy `yaml:"trusted_proxy"`
}

// TrustedProxy is the reverse proxy in front of the console.
type TrustedProxy struct {
	// Where its connections come from, such as [10.0.3.7, 10.0.4.0/28]. Unencrypted requests
	// from these may carry tokens. With user_header, whoever connects from them can be anybody.
	Addresses []string `yaml:"addresses"`
	// Header in which it names the person, such as X-Forwarded-User; empty: people sign in
	// with a token. The proxy must replace this header and role_header in every request.
	UserHeader string `yaml:"user_header"`
	// Header with that person's roles or groups, separated by commas, such as X-Forwarded-Groups.
	RoleHeader string `yaml:"role_header"`
	// Roles or groups that may read.
	ReadRoles []string `yaml:"read_roles"`
	// Roles or groups that may change things too.
	ChangeRoles []string `yaml:"change_roles"`
}

// Log is the process's own log, on standard error.
type Log struct {
	// Lowest level that is logged.
	Level string `yaml:"level" oneof:"debug info warn error" reload:"yes"`
	// Lines as text or as JSON objects.
	Format string `yaml:"format" oneof:"text json"`
}

// UserIDs is how user ids are shown.
type UserIDs struct {
	// Key of the hash that stands for a user id in the log, the commands and the console.
	// Empty: one is drawn once and kept in seckill.user_hash_key.
	UserHashKey string `yaml:"user_hash_key" secret:"text"`
}

// Tracing is where spans go.
type Tracing struct {
	// Address of an OTLP/HTTP collector, such as http://127.0.0.1:4318; empty
	// for no traces. Without a path, /v1/traces is added.
	Endpoint string `yaml:"endpoint" secret:"address"`
	// Value of the Authorization header at the collector; empty for none.
	Authorization string `yaml:"authorization" secret:"text"`
	// Part of the runs that are traced, from 0 to 1.
	Sample float64 `yaml:"sample"`
	// Longest time of one export.
	Timeout time.Duration `yaml:"timeout"`
}

// Policy returns the settings that [reservation.Decide] needs.
func (c Config) Policy() reservation.Policy {
	key, body := c.RocketMQ.ownTemplates()
	return reservation.Policy{
		Key:             key,
		Body:            body,
		SendGrace:       c.Scanner.SendGrace,
		Settle:          c.Fencer.Settle,
		Recheck:         c.Fencer.Recheck,
		FirstLook:       c.Fencer.FirstLook,
		LostMessage:     c.Fencer.LostMessage,
		MaxResends:      c.Fencer.MaxResends,
		DeadLetter:      c.Fencer.DeadLetter,
		DeadLetterAfter: c.Fencer.DeadLetterAfter,
		Confirm:         c.Fencer.Confirm,
		EscalateAfter:   c.Fencer.EscalateAfter,
		Unsent:          c.Scanner.Unsent,
		MaxRefusals:     c.Scanner.MaxRefusals,
		BackoffMin:      c.Fencer.BackoffMin,
		BackoffMax:      c.Fencer.BackoffMax,
	}
}
