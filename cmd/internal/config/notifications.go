package config

import (
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Notifications configures the messages that billing and telemetry read from RabbitMQ.
type Notifications struct {
	Brokers      []string `yaml:"brokers"` // host:port of each node of RabbitMQ; empty: this node sends none
	Username     string   `yaml:"username"`
	PasswordFile string   `yaml:"password_file"`
	VirtualHost  string   `yaml:"virtual_host"`

	TLS      bool   `yaml:"tls"`
	CA       string `yaml:"ca"`       // CA of the brokers' certificates; empty: the system's CAs
	Cert     string `yaml:"cert"`     // for brokers that ask for one
	Key      string `yaml:"key"`      // of Cert
	Insecure bool   `yaml:"insecure"` // allow connections to other machines without TLS

	Exchange string   `yaml:"exchange"`
	Topics   []string `yaml:"topics"` // each has a queue TOPIC.info

	// These apply to an exchange or a queue that does not exist yet.
	Durable        bool           `yaml:"durable"`
	Quorum         bool           `yaml:"quorum"` // implies Durable
	AutoDelete     bool           `yaml:"auto_delete"`
	QueueArguments map[string]int `yaml:"queue_arguments"`

	AuditPeriod string `yaml:"audit_period"` // NoAudit, or as for [ParsePeriod]
	Discard     bool   `yaml:"discard"`      // without Brokers: stop recording, and drop what was not sent
}

// NoAudit is the period that turns the usage audit off.
const NoAudit = "none"

// The bounds of the lists in [Notifications].
const (
	maxBrokers = 16
	maxTopics  = 8
)

func defaultNotifications() Notifications {
	return Notifications{
		Brokers: []string{}, Username: "guest", VirtualHost: "/", Exchange: "openstack", Topics: []string{"notifications"},
		QueueArguments: map[string]int{}, AuditPeriod: "month",
	}
}

// On reports whether the node sends notifications while it leads.
func (n Notifications) On() bool { return len(n.Brokers) > 0 }

// Period divides time for the usage audit, in UTC.
type Period struct {
	unit   string
	offset int // the minute, hour, day or month at which a period begins
}

// ParsePeriod reads a value of Cinder's volume_usage_audit_period, such as "month" or "day@6".
func ParsePeriod(text string) (p Period, ok bool) {
	unit, offset, shifted := strings.Cut(text, "@")
	p.unit = unit
	if shifted {
		var err error
		if p.offset, err = strconv.Atoi(offset); err != nil {
			return Period{}, false
		}
	}
	most, known := map[string]int{"hour": 59, "day": 23, "month": 28, "year": 12}[unit]
	return p, known && p.offset >= 0 && p.offset <= most
}

// Around returns the period that holds t: begin <= t < end.
func (p Period) Around(t time.Time) (begin, end time.Time) {
	t = t.UTC()
	begin = p.begin(t, 0)
	if begin.After(t) {
		return p.begin(t, -1), begin
	}
	return begin, p.begin(t, 1)
}

// begin returns the start of the period in the hour, day, month or year of t, shifted by later such units.
func (p Period) begin(t time.Time, later int) time.Time {
	year, month, day := t.Date()
	switch p.unit {
	case "hour":
		return time.Date(year, month, day, t.Hour()+later, p.offset, 0, 0, time.UTC)
	case "day":
		return time.Date(year, month, day+later, p.offset, 0, 0, 0, time.UTC)
	case "month":
		return time.Date(year, month+time.Month(later), max(p.offset, 1), 0, 0, 0, 0, time.UTC)
	}
	return time.Date(year+later, time.Month(max(p.offset, 1)), 1, 0, 0, 0, 0, time.UTC)
}

func (v *validation) notifications(n Notifications) {
	_, ok := ParsePeriod(n.AuditPeriod)
	v.check(ok || n.AuditPeriod == NoAudit, "notifications.audit_period", n.AuditPeriod,
		"hour, day, month, year or none; a period may name its beginning, up to hour@59, day@23, month@28 and year@12")
	if !n.On() {
		return
	}

	v.check(!n.Discard, "notifications.discard", "true", "false, or remove notifications.brokers")
	v.brokers(n)
	v.amqpName("notifications.username", n.Username)
	v.amqpName("notifications.virtual_host", n.VirtualHost)
	v.amqpName("notifications.exchange", n.Exchange)
	v.checkSecret(filepath.IsAbs(n.PasswordFile), "notifications.password_file", "the absolute path of a file with the password for the brokers")

	for _, file := range []setting{{"ca", n.CA}, {"cert", n.Cert}, {"key", n.Key}} {
		isValid := file.value == "" || (n.TLS && filepath.IsAbs(file.value))
		v.check(isValid, "notifications."+file.field, file.value, "the absolute path of a PEM file, with 'tls: true'")
	}
	v.check((n.Cert == "") == (n.Key == ""), "notifications.key", n.Key, "set both cert and key, or neither")

	v.check(len(n.Topics) >= 1 && len(n.Topics) <= maxTopics, "notifications.topics",
		fmt.Sprint(len(n.Topics), " topics"), fmt.Sprint("1 to ", maxTopics))
	for i, topic := range n.Topics {
		field := fmt.Sprintf("notifications.topics[%d]", i)
		v.amqpName(field, topic)
		v.check(slices.Index(n.Topics, topic) == i, field, topic, "each topic once")
	}
	v.check(!n.Quorum || !n.AutoDelete, "notifications.auto_delete", "true", "false, because RabbitMQ never deletes a quorum queue by itself")
	for _, name := range slices.Sorted(maps.Keys(n.QueueArguments)) {
		v.amqpName("notifications.queue_arguments", name)
	}
}

func (v *validation) brokers(n Notifications) {
	v.check(len(n.Brokers) <= maxBrokers, "notifications.brokers", fmt.Sprint(len(n.Brokers), " brokers"), fmt.Sprint("at most ", maxBrokers))
	for i, broker := range n.Brokers {
		field := fmt.Sprintf("notifications.brokers[%d]", i)
		if !isHostAndPort(broker) {
			// The value is not shown, because a pasted transport_url contains the password.
			v.checkSecret(false, field, "host:port without a user, as in rabbit1.example.org:5672")
			continue
		}
		v.check(n.TLS || n.Insecure || loopback(broker), field, broker,
			"a broker on this machine, or set 'tls: true'; 'insecure: true' also allows other machines, whose network can then read the password")
	}
}

// isHostAndPort reports whether an address is host:port, without a user or a path.
func isHostAndPort(address string) bool {
	host, port, err := net.SplitHostPort(address)
	if err != nil || host == "" || strings.ContainsAny(host, "@/ ") {
		return false
	}
	number, err := strconv.ParseUint(port, 10, 16)
	return err == nil && number != 0
}

// amqpName checks a text that AMQP limits to 255 bytes. A topic needs 5 of them for its suffix .info.
func (v *validation) amqpName(field, value string) {
	v.check(value != "" && len(value) <= 250 && !strings.HasPrefix(value, "amq."), field, value, "1 to 250 bytes that do not begin with 'amq.'")
}
