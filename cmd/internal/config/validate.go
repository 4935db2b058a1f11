package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goccy/go-yaml"

	"github.com/lockstep-storage/lockstep/api/text/yamlfile"
	"github.com/lockstep-storage/lockstep/driverhost/file"
	"github.com/lockstep-storage/lockstep/fsm"
)

// DriverFile is the name of the built-in driver.
const DriverFile = "file"

// maxName bounds names, in bytes.
const maxName = 128

// nameRunes are the characters allowed in names.
const nameRunes = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_"

// FieldError is a field with an invalid or missing value.
type FieldError struct {
	Field   string // as in backends[0].cluster
	Value   string // empty if the value is missing
	Secret  bool   // the field has a value, which an error must not repeat
	Allowed string // the allowed values
}

// Error returns the field, the value and the allowed values.
func (e *FieldError) Error() string {
	if e.Secret {
		return fmt.Sprintf("%s: the value is not allowed: %s", e.Field, e.Allowed)
	}
	if e.Value == "" {
		return fmt.Sprintf("%s is missing: %s", e.Field, e.Allowed)
	}
	return fmt.Sprintf("%s: %q is not allowed: %s", e.Field, e.Value, e.Allowed)
}

// Validate returns every problem as a [*FieldError], joined into one error.
func (c Config) Validate() error { return errors.Join(c.problems()...) }

func (c Config) problems() []error {
	v := &validation{}
	v.name("node", c.Node, "a name for this node")
	v.name("deployment", c.Deployment, "a name for the deployment, the same on all its nodes")
	v.check(c.DataDir != "", "data_dir", "", "a directory of this node alone")
	v.choice("log_level", c.LogLevel)
	v.choice("log_format", c.LogFormat)
	v.between("bootstrap_expect", c.BootstrapExpect, 0, 7)
	v.autopilot(c)
	v.duration("finalize_after", c.FinalizeAfter, 0, 365*24*time.Hour)
	if c.Site != "" {
		v.name("site", c.Site, "")
	}
	v.check(c.BootstrapExpect <= c.Voters, "bootstrap_expect", strconv.Itoa(c.BootstrapExpect),
		"at most voters, which is "+strconv.Itoa(c.Voters))

	// Ports and their security.
	v.endpoint("api", c.API.Endpoint())
	v.endpoint("raft", c.Raft.Endpoint())
	v.endpoint("gossip", c.Gossip.Endpoint())
	v.security(c)
	v.distinct(c)

	// Raft, gossip and timing.
	v.choice("raft.log_store", c.Raft.LogStore)
	for i, address := range c.Gossip.Join {
		v.address(fmt.Sprintf("gossip.join[%d]", i), address)
	}
	v.check(c.BootstrapExpect == 1 || len(c.Gossip.Join) > 0, "gossip.join", "",
		"the gossip address of at least one other node, unless bootstrap_expect is 1")
	v.timing(c)
	v.lease(c.Lease)
	v.limits(c.Failover)

	// Limits, and the files that the node writes.
	v.between("limits.writes_per_second", c.Limits.WritesPerSecond, 0, 1_000_000)
	v.between("limits.write_burst", c.Limits.WriteBurst, 1, 1_000_000)
	v.between("audit.file_size", c.Audit.FileSize, 1, 10_000)
	v.between("audit.files", c.Audit.Files, 0, 1000)
	v.snapshots(c)

	// Storage backends.
	v.backends(c.Backends)
	v.apart(c)

	// Hooks, outside services and volume placement.
	v.webhooks(c.Webhooks)
	v.steps(c)
	v.traces(c.Traces)
	v.notifications(c.Notifications)
	v.volumeBackups(c.VolumeBackups)
	v.proxies(c.API)
	v.openStack(c)
	v.placement(c)
	return v.found
}

// autopilot applies the bounds that also hold for rules of the whole deployment.
func (v *validation) autopilot(c Config) {
	rules := fsm.Autopilot{Voters: &c.Voters, ReplaceVoterAfter: &c.ReplaceVoter, RemoveNodeAfter: &c.RemoveNode}
	for _, wrong := range rules.Check() {
		v.check(false, wrong.Field, wrong.Value, strings.ReplaceAll(strings.Join(wrong.Allowed, ", or "), "..", " to "))
	}
}

func (v *validation) snapshots(c Config) {
	v.duration("state_backups.every", c.Snapshots.Every, time.Minute, 30*24*time.Hour)
	v.between("state_backups.keep", c.Snapshots.Keep, 1, 10_000)
	v.duration("state_backups.max_age", c.Snapshots.MaxAge, 0, 100*365*24*time.Hour)
}

func (v *validation) traces(c Traces) {
	if c.URL != "" {
		v.receiver("traces.url", c.URL, "https://collector.example.org:4318/v1/traces", c.Insecure)
	}
	v.check(c.CA == "" || filepath.IsAbs(c.CA), "traces.ca", c.CA, "the absolute path of a PEM file")
}

// validation collects problems.
type validation struct {
	found []error
}

// check records a problem unless holds is true.
//
//nolint:revive // the flag is what was found, not what to do
func (v *validation) check(holds bool, field, value, allowed string) {
	if !holds {
		v.found = append(v.found, &FieldError{Field: field, Value: value, Allowed: allowed})
	}
}

// checkSecret is like check for a field whose value may be a secret.
func (v *validation) checkSecret(holds bool, field, allowed string) { //nolint:revive // it is the outcome of the check
	if !holds {
		v.found = append(v.found, &FieldError{Field: field, Secret: true, Allowed: allowed})
	}
}

func (v *validation) name(field, value, what string) {
	if value == "" {
		v.check(false, field, "", what)
		return
	}
	strange := func(r rune) bool { return !strings.ContainsRune(nameRunes, r) }
	v.check(!strings.ContainsFunc(value, strange) && len(value) <= maxName, field, value,
		fmt.Sprintf("1 to %d letters, digits, '.', '-' and '_'", maxName))
}

// choice checks a key that has a fixed list of allowed values.
func (v *validation) choice(field, value string) {
	allowed := choices()[field]
	v.check(slices.Contains(allowed, value), field, value, "one of "+strings.Join(allowed, ", "))
}

func (v *validation) between(field string, value, least, most int) {
	v.check(value >= least && value <= most, field, strconv.Itoa(value), fmt.Sprintf("%d to %d", least, most))
}

func (v *validation) duration(field string, value, least, most time.Duration) {
	v.check(value >= least && value <= most, field, value.String(), fmt.Sprintf("%v to %v", least, most))
}

func (v *validation) address(field, value string) bool {
	if strings.Contains(value, "$") {
		v.check(false, field, value, "host:port, with ${NAME} for an environment variable")
		return false
	}
	host, port, err := net.SplitHostPort(value)
	n, errPort := strconv.ParseUint(port, 10, 16)
	ok := err == nil && host != "" && errPort == nil && n > 0
	section, _, _ := strings.Cut(field, ".")
	v.check(ok, field, value, "host:port, as in 192.0.2.7:"+cmp.Or(map[string]string{"raft": "9777", "gossip": "9778"}[section], "9776"))
	return ok
}

func (v *validation) endpoint(section string, e Endpoint) {
	if !v.address(section+".listen", e.Listen) {
		return
	}
	if e.Advertise != "" {
		v.address(section+".advertise", e.Advertise)
		return
	}
	host, _, _ := net.SplitHostPort(e.Listen)
	ip := net.ParseIP(host)
	v.check(ip == nil || !ip.IsUnspecified(), section+".advertise", "",
		"the address by which other nodes reach this one, since "+section+".listen is all addresses")
}

// distinct rejects an address that is used twice.
func (v *validation) distinct(c Config) {
	fields := []string{"api.listen", "raft.listen", "gossip.listen"}
	values := []string{c.API.Listen, c.Raft.Listen, c.Gossip.Listen}
	for i, value := range values {
		if first := slices.Index(values, value); first < i {
			v.check(false, fields[i], value, "an address of its own; "+fields[first]+" has this one")
		}
	}
}

// timing repeats the bounds of [raftnode.Timing], so that an error can name the line in
// the file.
func (v *validation) timing(c Config) {
	const section = "raft.timing."
	t := c.Raft.Timing
	v.duration(section+"heartbeat", t.Heartbeat, 50*time.Millisecond, time.Minute)
	v.duration(section+"election", t.Election, t.Heartbeat, time.Minute)
	v.duration(section+"leader_lease", t.LeaderLease, 10*time.Millisecond, time.Minute)
	v.duration(section+"commit", t.Commit, time.Millisecond, time.Second)
	v.duration(section+"snapshot_interval", t.SnapshotInterval, time.Second, 24*time.Hour)
	v.between(section+"max_append_entries", t.MaxAppendEntries, 1, 1024)
	v.duration(section+"read_lease", t.ReadLease, 0, 100*time.Millisecond)
	n := t.SnapshotThreshold
	v.check(n >= 1 && n <= 1<<32, section+"snapshot_threshold", strconv.FormatUint(n, 10), "1 to 4294967296")
	// The trailing logs must cover more entries than an isolated leader appends before it
	// steps down. Otherwise a node with more entries than that after its snapshot is sent
	// a snapshot again and again.
	n = t.TrailingLogs
	v.check(n >= 1000 && n <= 1<<32, section+"trailing_logs", strconv.FormatUint(n, 10), "1000 to 4294967296")
}

// lease checks that the grace is long enough: a service has stopped for certain when the
// leader considers it down. docs/design/leases.md has the proof.
func (v *validation) lease(l Lease) {
	v.duration("lease.duration", l.Duration, 100*time.Millisecond, time.Minute)
	v.duration("lease.kill", l.Kill, 10*time.Millisecond, time.Minute)
	if l.ClockError < 0 || l.ClockError > 0.1 {
		v.check(false, "lease.clock_error", strconv.FormatFloat(l.ClockError, 'g', -1, 64), "0 to 0.1")
		return
	}
	t := l.Timing()
	least := leastGrace(t)
	v.check(t.Grace >= least, "lease.grace", l.Grace.String(),
		fmt.Sprintf("at least %v, which is duration and kill with the clock error", least))
}

// optionError is an error that a driver reports about its options.
type optionError struct {
	field string
	err   error
}

func (e *optionError) Error() string { return e.field + ": " + e.err.Error() }

// place returns the field of the invalid option, or that of all options if the driver names none.
func (e *optionError) place() string {
	if invalid, ok := errors.AsType[*file.OptionError](e.err); ok {
		return e.field + "." + invalid.Key
	}
	return e.field
}

func (e *optionError) Unwrap() error { return e.err }

func (v *validation) limits(l FailoverLimits) {
	v.duration("failover.drain", l.Drain, 100*time.Millisecond, time.Hour)
	v.duration("failover.promote", l.Promote, 100*time.Millisecond, 24*time.Hour)
	v.duration("failover.switch", l.Switch, 100*time.Millisecond, time.Hour)
	v.duration("failover.backoff", l.Backoff, time.Millisecond, time.Minute)
	v.check(l.Attempts >= 1 && l.Attempts <= 1000, "failover.attempts", strconv.FormatUint(l.Attempts, 10), "1 to 1000")
}

func (v *validation) backends(backends []Backend) {
	seen := map[string]bool{}
	for i, b := range backends {
		field := fmt.Sprintf("backends[%d]", i)
		v.name(field+".name", b.Name, "a name for the backend; its service is called node@name")
		v.check(!seen[b.Name], field+".name", b.Name, "a name that no other backend of the node has")
		seen[b.Name] = true
		v.cluster(field+".cluster", b)
		v.driver(field, b)
		v.zones(field, b)
	}
}

func (v *validation) cluster(field string, b Backend) {
	if b.Cluster == "" {
		return
	}
	name, backend, found := strings.Cut(b.Cluster, "@")
	if !found || name == "" || backend != b.Name {
		v.check(false, field, b.Cluster, "something@"+b.Name+", or nothing for a service outside clusters")
		return
	}
	v.name(field, name, "")
}

// knownDrivers describes the valid drivers.
const knownDrivers = DriverFile + ", or the absolute path of a program that is a driver"

// program validates a backend whose driver is a program. Only the driver can validate its
// options.
func (v *validation) program(field string, b Backend) {
	v.check(filepath.IsAbs(b.Driver), field+".driver", b.Driver, knownDrivers)
	if probe := b.ReplicationProbe; probe != "" {
		v.check(filepath.IsAbs(probe), field+".replication_probe", probe, "the absolute path of a program")
		v.check(len(b.Targets) > 0, field+".replication_probe", probe, "empty, because the backend has no targets")
	}
	for i, target := range b.Targets {
		at := fmt.Sprintf("%s.targets[%d]", field, i)
		v.name(at, target, "a backend id")
		v.check(target != "default", at, target, "the backend id of a secondary site: default is the primary")
		v.check(slices.Index(b.Targets, target) == i, at, target, "a backend id that is not in the list yet")
	}
	for name, path := range b.Secrets {
		v.checkSecret(filepath.IsAbs(path), field+".secrets."+name, "the absolute path of a file with the value")
	}
	if _, err := b.Options.JSON(b.Secrets); err != nil {
		v.checkSecret(false, field+".options", "keys and values that can be written as JSON: "+err.Error())
	}
}

func (v *validation) driver(field string, b Backend) {
	if b.Driver == "" {
		v.check(false, field+".driver", "", knownDrivers)
		return
	}
	if b.Driver != DriverFile {
		v.program(field, b)
		return
	}

	v.checkSecret(len(b.Secrets) == 0, field+".secrets", "leave it out, since the file driver has no secrets")
	v.check(len(b.Targets) == 0, field+".targets", strings.Join(b.Targets, ", "), "empty: the file driver's targets are its sites")
	v.check(b.ReplicationProbe == "", field+".replication_probe", b.ReplicationProbe, "empty: the file driver measures its own lag")

	cfg, err := b.File()
	if err == nil {
		err = cfg.Validate()
	}
	if err == nil {
		return
	}

	// An error of the YAML decoder has a position already. Any other needs the name of its field.
	if _, placed := errors.AsType[yaml.Error](err); placed {
		v.found = append(v.found, err)
		return
	}
	if _, placed := errors.AsType[*yamlfile.Error](err); placed {
		v.found = append(v.found, err)
		return
	}
	v.found = append(v.found, &optionError{field: field + ".options", err: err})
}

// apart rejects a site that is the data directory. The node and the driver lock the same file there, so the driver
// would wait for the node forever.
func (v *validation) apart(c Config) {
	for i, b := range c.Backends {
		if b.Driver != DriverFile {
			continue
		}
		cfg, err := b.File()
		if err != nil {
			continue // reported by driver
		}
		for id, dir := range cfg.Sites {
			v.check(filepath.Clean(dir) != filepath.Clean(c.DataDir), fmt.Sprintf("backends[%d].options.sites.%s", i, id), dir,
				"a directory other than data_dir")
		}
	}
}
