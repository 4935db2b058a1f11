// Package config reads the configuration of a node.
package config

import (
	"net"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/scheduler"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// Config is the configuration of a node, read from one YAML file. [Example] explains each
// key to operators.
type Config struct {
	Node            string         `yaml:"node"`                // name of this node, unique in the deployment
	Deployment      string         `yaml:"deployment"`          // the same on all nodes; two deployments never mix
	DataDir         string         `yaml:"data_dir"`            // absolute after loading; a relative path starts at the directory of the file
	LogLevel        string         `yaml:"log_level"`           // one of LogLevels
	LogFormat       string         `yaml:"log_format"`          // text or json
	BootstrapExpect int            `yaml:"bootstrap_expect"`    // number of nodes that bootstrap the deployment; 0: join an existing one
	Voters          int            `yaml:"voters"`              // maximum number of voters; further nodes are non-voters
	ReplaceVoter    time.Duration  `yaml:"replace_voter_after"` // silence of a voter after which another node takes its vote
	RemoveNode      time.Duration  `yaml:"remove_node_after"`   // silence of a node without a vote after which it is removed; 0: never
	FinalizeAfter   time.Duration  `yaml:"finalize_after"`      // how long all nodes must read a new log format before the leader finalizes it; 0: it never does
	AwaitImport     bool           `yaml:"await_import"`        // a new deployment waits for the records of a Cinder
	Site            string         `yaml:"site"`                // where the node stands
	Insecure        bool           `yaml:"insecure"`            // allow connections from other machines without encryption or authentication
	TLS             TLS            `yaml:"tls"`
	Auth            Auth           `yaml:"auth"`
	API             API            `yaml:"api"`
	Raft            Raft           `yaml:"raft"`
	Gossip          Gossip         `yaml:"gossip"`
	Lease           Lease          `yaml:"lease"`
	Failover        FailoverLimits `yaml:"failover"`
	Limits          Limits         `yaml:"limits"`
	Audit           Audit          `yaml:"audit"`
	Snapshots       Snapshots      `yaml:"state_backups"`
	OpenStack       OpenStack      `yaml:"openstack"`
	Backends        []Backend      `yaml:"backends"`
	Steps           []Step         `yaml:"hooks"`

	// Placement chooses the pool of a new volume. All nodes need the same.
	Placement scheduler.Rules `yaml:"placement"`

	// Webhooks maps the names of webhooks to their configuration.
	Webhooks map[string]Webhook `yaml:"webhooks"`
	Traces   Traces             `yaml:"traces"`

	Notifications Notifications `yaml:"notifications"`
	VolumeBackups VolumeBackups `yaml:"volume_backups"`

	warnings []string
}

// Traces configures where a node sends traces of failovers.
type Traces struct {
	URL      string `yaml:"url"`      // of a collector that takes OTLP over HTTP; empty: no traces
	CA       string `yaml:"ca"`       // CA of the collector's certificate; empty: the system's CAs
	Insecure bool   `yaml:"insecure"` // allow HTTP to other machines
}

// The formats of the log. Both have one line for each event.
const (
	LogText = "text"
	LogJSON = "json"
)

// LogLevels returns the names of the log levels, the most verbose first. They are those of
// the API in lower case, and the same in every place that takes a level.
func LogLevels() []string { return []string{"trace", "debug", "info", "warning", "error"} }

// LogLevel returns the name of a log level that a person has written. Many programs call a
// warning "warn".
func LogLevel(written string) string {
	if written == "warn" {
		return "warning"
	}
	return written
}

// Level returns the configured log level.
func (c Config) Level() hclog.Level {
	if c.LogLevel == "warning" {
		return hclog.Warn // the library knows only "warn"
	}
	return hclog.LevelFromString(c.LogLevel)
}

// Endpoint is an address to listen on, and the address that other nodes connect to.
type Endpoint struct {
	Listen    string `yaml:"listen"`    // host:port
	Advertise string `yaml:"advertise"` // host:port; empty: the address listened on
}

// Address is the host:port by which other nodes reach the endpoint.
func (e Endpoint) Address() string {
	if e.Advertise != "" {
		return e.Advertise
	}
	return e.Listen
}

// TLS names the files by which nodes authenticate each other. Set all of them or none;
// without them nothing is encrypted.
type TLS struct {
	CA   string `yaml:"ca"`   // certificates of the deployment's authority
	Cert string `yaml:"cert"` // of this node
	Key  string `yaml:"key"`  // of Cert
}

// On reports whether the ports are encrypted.
func (t TLS) On() bool { return t != TLS{} }

// Auth configures how users of the API authenticate, and what they may do.
type Auth struct {
	Mode     string   `yaml:"mode"`     // noauth, tokens or keystone
	Admins   []string `yaml:"admins"`   // with noauth: users who are administrators, while all others are members; empty: every user is an administrator
	Tokens   string   `yaml:"tokens"`   // file of tokens
	Policies string   `yaml:"policies"` // file of policies; empty: the default ones

	// EmergencyTokens is the file of the tokens that are valid beside Keystone's. It is not Tokens,
	// because a configuration may still name a file there that Keystone mode has always ignored.
	EmergencyTokens string `yaml:"emergency_tokens"`

	PolicyDirs         []string `yaml:"policy_dirs"`          // directories of further files of policies, which are read later
	EnforceNewDefaults bool     `yaml:"enforce_new_defaults"` // false also allows what Cinder's deprecated defaults do

	Keystone Keystone `yaml:"keystone"`
}

// Keystone configures how nodes validate tokens at Keystone.
type Keystone struct {
	AuthURL       string              `yaml:"auth_url"`       // as in https://keystone.example.org:5000/v3
	PublicURL     string              `yaml:"public_url"`     // URL that clients are told to use; empty: AuthURL
	CA            string              `yaml:"ca"`             // CA of its certificate; empty: the system's CAs
	Username      string              `yaml:"username"`       // of the service account
	PasswordFile  string              `yaml:"password_file"`  // of the service account
	UserDomain    string              `yaml:"user_domain"`    // name
	Project       string              `yaml:"project"`        // name
	ProjectDomain string              `yaml:"project_domain"` // name
	CacheTTL      time.Duration       `yaml:"cache_ttl"`      // how long a node caches an answer
	CacheSize     int                 `yaml:"cache_size"`     // maximum number of cached answers
	Roles         map[string][]string `yaml:"roles"`          // Lockstep roles for each Keystone role; empty: see auth.KeystoneRoles
	SystemRoles   map[string][]string `yaml:"system_roles"`   // the same for system-scoped tokens; empty: reject them

	// ServiceRoles are the Keystone roles of which a service token must have one.
	ServiceRoles []string `yaml:"service_token_roles"`

	UserID          string `yaml:"user_id"`           // wins over Username and its domain
	UserDomainID    string `yaml:"user_domain_id"`    // wins over UserDomain
	ProjectID       string `yaml:"project_id"`        // wins over Project and its domain
	ProjectDomainID string `yaml:"project_domain_id"` // wins over ProjectDomain

	// An application credential replaces the password and the project.
	CredentialID         string `yaml:"application_credential_id"`   // wins over CredentialName
	CredentialName       string `yaml:"application_credential_name"` // among those of the user
	CredentialSecretFile string `yaml:"application_credential_secret_file"`
}

// API configures the HTTP server.
type API struct {
	Listen    string `yaml:"listen"`
	Advertise string `yaml:"advertise"`
	Cert      string `yaml:"cert"` // certificate for API users; empty: the node's
	Key       string `yaml:"key"`  // of Cert

	// TrustedProxies are the addresses and networks whose forwarded headers count.
	TrustedProxies []string `yaml:"trusted_proxies"`
}

// Endpoint returns the endpoint of the API.
func (a API) Endpoint() Endpoint { return Endpoint{Listen: a.Listen, Advertise: a.Advertise} }

// Raft configures the replicated log.
type Raft struct {
	Listen    string          `yaml:"listen"`
	Advertise string          `yaml:"advertise"`
	LogStore  string          `yaml:"log_store"` // wal or boltdb
	Timing    raftnode.Timing `yaml:"timing"`
}

// Endpoint returns the endpoint of the Raft transport.
func (r Raft) Endpoint() Endpoint { return Endpoint{Listen: r.Listen, Advertise: r.Advertise} }

// Gossip configures how nodes discover each other.
type Gossip struct {
	Listen    string   `yaml:"listen"`
	Advertise string   `yaml:"advertise"`
	KeyFile   string   `yaml:"key_file"` // keys that encrypt gossip; empty: no encryption
	Join      []string `yaml:"join"`     // gossip addresses of other nodes; the node ignores its own
}

// Endpoint returns the endpoint of gossip, which uses TCP and UDP.
func (g Gossip) Endpoint() Endpoint { return Endpoint{Listen: g.Listen, Advertise: g.Advertise} }

// Lease configures how long a service without contact to the leader keeps serving.
type Lease struct {
	Duration   time.Duration `yaml:"duration"`    // lifetime of a lease
	Kill       time.Duration `yaml:"kill"`        // maximum time to end a driver after its lease expired
	Grace      time.Duration `yaml:"grace"`       // time without a renewal after which the leader considers a service down
	ClockError float64       `yaml:"clock_error"` // largest rate error of a clock, as a fraction
}

// Timing returns the lease configuration in the form that the node uses. The default grace grows
// with the other fields and keeps its margin, so that an operator can change one of them alone.
func (l Lease) Timing() raftnode.LeaseTiming {
	t := raftnode.DefaultLeaseTiming()
	margin := t.Grace - leastGrace(t)
	t.Duration, t.Kill, t.ClockError = l.Duration, l.Kill, l.ClockError
	if l.Grace == t.Grace {
		t.Grace = max(t.Grace, leastGrace(t)+margin)
	} else {
		t.Grace = l.Grace
	}
	return t
}

// fitTiming shortens the defaults to fit shorter times that a file sets. Earlier releases had shorter defaults, and
// their files must stay valid.
func (c *Config) fitTiming(set func(key string) bool) {
	if t := &c.Raft.Timing; !set("raft.timing.heartbeat") {
		t.Heartbeat = min(t.Heartbeat, max(t.Election, raftnode.QuickTiming().Heartbeat))
	}
	quick := raftnode.QuickLeaseTiming()
	short := func() bool { t := c.Lease.Timing(); return t.Grace < leastGrace(t) }
	if !set("lease.duration") && short() {
		c.Lease.Duration = quick.Duration
	}
	if !set("lease.kill") && short() {
		c.Lease.Kill = quick.Kill
	}
}

// leastGrace returns the shortest grace, in whole milliseconds, that covers the other fields.
func leastGrace(t raftnode.LeaseTiming) time.Duration {
	return t.LeastGrace(t.Span()).Truncate(time.Millisecond) + time.Millisecond
}

// FailoverLimits bounds the steps of a failover.
type FailoverLimits struct {
	Drain    time.Duration `yaml:"drain"`    // for a member to end its running calls
	Promote  time.Duration `yaml:"promote"`  // for a promotion without progress
	Switch   time.Duration `yaml:"switch"`   // for a member to tell its driver the new site
	Backoff  time.Duration `yaml:"backoff"`  // before the second attempt; doubles with each one, up to 16 times
	Attempts uint64        `yaml:"attempts"` // maximum number before the failover fails
}

// Limits returns the limits in the form that the state machine uses.
func (l FailoverLimits) Limits() fsm.Limits {
	return fsm.Limits{Drain: l.Drain, Promote: l.Promote, Switch: l.Switch, Backoff: l.Backoff, Attempts: l.Attempts}
}

// Limits keeps one project from using up the capacity that all projects share.
type Limits struct {
	WritesPerSecond int `yaml:"writes_per_second"` // average for one project; 0: unlimited
	WriteBurst      int `yaml:"write_burst"`       // maximum burst of one project
}

// Audit configures the files that record what users have asked for.
type Audit struct {
	Directory string `yaml:"directory"` // absolute after loading; empty: audit in DataDir
	FileSize  int    `yaml:"file_size"` // size in MiB after which a new file begins
	Files     int    `yaml:"files"`     // number of files to keep; 0: write none
}

// Snapshots configures the state backups that the node saves by itself.
type Snapshots struct {
	Directory string        `yaml:"directory"` // absolute after loading; empty: the node saves none
	Every     time.Duration `yaml:"every"`     // age of the newest snapshot at which the node saves another
	Keep      int           `yaml:"keep"`      // number of snapshots of this node to keep
	MaxAge    time.Duration `yaml:"max_age"`   // age at which a snapshot is removed, except the newest; 0: none
}

// Backend configures one storage driver of the node, which is one volume service.
type Backend struct {
	Name    string  `yaml:"name"`    // the service is called node@name
	Cluster string  `yaml:"cluster"` // name@backend; empty: the service belongs to no cluster
	Driver  string  `yaml:"driver"`  // file, or the absolute path of a driver program
	Options Options `yaml:"options"` // passed to the driver

	// Secrets maps the names of further options to the files that hold their values.
	Secrets map[string]string `yaml:"secrets"`

	// Targets are the replication targets of a driver program. The file driver takes its
	// targets from its sites.
	Targets []string `yaml:"targets"`

	Zone        string            `yaml:"availability_zone"` // empty: nova
	TargetZones map[string]string `yaml:"target_zones"`      // of the targets that are not in Zone

	// ComputeHosts has, by site, the zones and aggregates of Nova that are there. Default: the zone of the site.
	ComputeHosts map[string][]string `yaml:"compute_hosts"`

	// These replace what the driver reports for each of its pools, unless they are zero or empty.
	Reserved int    `yaml:"reserved_percentage"`
	Ratio    string `yaml:"max_over_subscription_ratio"` // a number or auto
	Filter   string `yaml:"filter_function"`
	Goodness string `yaml:"goodness_function"`

	ImageCache ImageCache `yaml:"image_cache"`

	ReplicationProbe string `yaml:"replication_probe"` // absolute path of a program that measures the lag; may be empty
}

// ReplicationTargets returns the backend ids that the backend can fail over to.
func (b Backend) ReplicationTargets() ([]string, error) {
	if b.Driver != DriverFile {
		return b.Targets, nil
	}
	cfg, err := b.File()
	return cfg.Targets(), err
}

// Host returns the name of the backend's service.
func (b Backend) Host(node string) string { return node + "@" + b.Name }

// Default returns the values of keys that a file omits.
func Default() Config {
	lease := raftnode.DefaultLeaseTiming()
	limits := fsm.DefaultLimits()

	return Config{
		LogLevel:     "info",
		LogFormat:    LogText,
		Voters:       7,
		ReplaceVoter: 10 * time.Second,
		// An upgrade on a Friday can still be undone on Monday.
		FinalizeAfter: 72 * time.Hour,
		API:           API{Listen: "127.0.0.1:9776", TrustedProxies: []string{}},
		Auth: Auth{Mode: ModeNoAuth, Admins: []string{}, PolicyDirs: []string{}, EnforceNewDefaults: true, Keystone: Keystone{
			Username: "lockstep", UserDomain: "Default", Project: "service", ProjectDomain: "Default",
			CacheTTL: time.Minute, CacheSize: 4096, Roles: map[string][]string{}, SystemRoles: map[string][]string{},
			ServiceRoles: []string{"service"},
		}},
		Raft:      Raft{Listen: "127.0.0.1:9777", LogStore: "wal", Timing: raftnode.DefaultTiming()},
		Gossip:    Gossip{Listen: "127.0.0.1:9778"},
		Lease:     Lease{Duration: lease.Duration, Kill: lease.Kill, Grace: lease.Grace, ClockError: lease.ClockError},
		Limits:    Limits{WritesPerSecond: 50, WriteBurst: 200},
		Audit:     Audit{FileSize: 64, Files: 10},
		Snapshots: Snapshots{Every: time.Hour, Keep: 48},
		OpenStack: OpenStack{
			Interface: "internal", NovaDisks: "unknown", VerifySignatures: true, CheckCatalog: true,
			Staging: Staging{Size: 100, QemuImg: "qemu-img"}, ImageStores: []string{}, PriorityProjects: []string{},
		},
		Placement: scheduler.DefaultRules(),
		Webhooks:  map[string]Webhook{},
		Steps:     []Step{},
		Failover: FailoverLimits{
			Drain: limits.Drain, Promote: limits.Promote, Switch: limits.Switch,
			Backoff: limits.Backoff, Attempts: limits.Attempts,
		},
		Notifications: defaultNotifications(),
		VolumeBackups: VolumeBackups{Stores: []backups.Config{}},
	}
}

// AuditDir returns the directory of the audit files.
func (c Config) AuditDir() string {
	if c.Audit.Directory != "" {
		return c.Audit.Directory
	}
	return filepath.Join(c.DataDir, "audit")
}

// URL returns the base URL of the node's API.
func (c Config) URL() string {
	if c.TLS.On() {
		return "https://" + c.API.Endpoint().Address()
	}
	return "http://" + c.API.Endpoint().Address()
}

// loopback reports whether only this machine can connect to a listen address.
func loopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return false
	}
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}
