package cinderconf

import (
	"cmp"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

// Notifications says where Cinder sends its notifications.
type Notifications struct {
	Brokers      []string `yaml:"brokers"`
	Username     string   `yaml:"username,omitempty"`
	PasswordFile string   `yaml:"password_file"`
	VirtualHost  string   `yaml:"virtual_host,omitempty"`

	TLS      bool   `yaml:"tls,omitempty"`
	CA       string `yaml:"ca,omitempty"`
	Cert     string `yaml:"cert,omitempty"`
	Key      string `yaml:"key,omitempty"`
	Insecure bool   `yaml:"insecure,omitempty"`

	Exchange       string            `yaml:"exchange,omitempty"`
	Topics         []string          `yaml:"topics,omitempty"`
	Durable        bool              `yaml:"durable,omitempty"`
	Quorum         bool              `yaml:"quorum,omitempty"`
	AutoDelete     bool              `yaml:"auto_delete,omitempty"`
	QueueArguments map[string]number `yaml:"queue_arguments,omitempty"`
	AuditPeriod    string            `yaml:"audit_period,omitempty"`
}

const notificationSection = "oslo_messaging_notifications"

// convertNotifications returns nil if Cinder sends none to RabbitMQ.
func (c *converter) convertNotifications() *Notifications {
	common := c.all.find(commonSection)
	own := c.all.find(notificationSection)
	driver := cmp.Or(own.options["driver"], common.options["notification_driver"])
	if driver == nil || !c.usesMessageBus(driver) {
		return nil
	}

	n := &Notifications{Exchange: c.setting(common, "control_exchange")}
	transportURL := cmp.Or(own.options["transport_url"],
		common.options["notification_transport_url"], common.options["transport_url"])
	query, ok := c.parseTransportURL(n, transportURL)
	if !ok {
		c.warnLost(driver, "its transport_url is not of the form rabbit://USER:PASSWORD@HOST:PORT/VHOST, "+
			"so write the section notifications yourself")
		return nil
	}

	for _, topic := range splitList(c.valueOf(cmp.Or(own.options["topics"], common.options["notification_topics"]))) {
		if !slices.Contains(n.Topics, topic) {
			n.Topics = append(n.Topics, topic)
		}
	}

	// An option in the query of the URL wins over the same one in the section.
	c.convertQueueOptions(n, func(name string) string {
		return cmp.Or(query.Get(name), c.setting(c.all.find("oslo_messaging_rabbit"), name))
	})

	if o := common.options["volume_usage_audit_period"]; o != nil {
		if _, ok := config.ParsePeriod(c.valueOf(o)); ok {
			n.AuditPeriod = c.valueOf(o)
		} else {
			c.warnLost(o, "the audit is monthly, unless you set notifications.audit_period")
		}
	}
	c.warn("the leader runs the usage audit by itself: " +
		"at the cut-over, remove the cron job of cinder-volume-usage-audit")
	return n
}

// usesMessageBus reports whether one of the drivers of notifications uses the message bus.
func (c *converter) usesMessageBus(o *option) (sends bool) {
	for _, name := range c.allValues(o) {
		switch name {
		case "messagingv2", "messaging", "cinder.openstack.common.notifier.rpc_notifier":
			sends = true
		case "noop": // sends nothing, so nothing is lost
		default:
			c.warn("%s: %.40q is lost: nodes send notifications only to RabbitMQ", o, name)
		}
	}
	return sends
}

// parseTransportURL reads a transport_url, which net/url cannot: each of its hosts has a login. It returns
// the options in the URL's query. The option may be nil.
func (c *converter) parseTransportURL(n *Notifications, o *option) (query url.Values, ok bool) {
	text := "rabbit://"
	if o != nil {
		text = strip(c.resolve(o, o.last()).plain)
	}
	scheme, rest, _ := strings.Cut(text, "://")
	rest, options, _ := strings.Cut(rest, "?")
	hosts, path, _ := strings.Cut(rest, "/")
	query, err := url.ParseQuery(options)
	isRabbitMQ := scheme == "rabbit" || scheme == "kombu"
	splitInPassword := strings.Contains(path+options, "@") // the password has an unescaped / or ?
	if err != nil || !isRabbitMQ || splitInPassword {
		return nil, false
	}

	// A node has one login for all brokers, which is that of the first host.
	login := "guest:guest"
	for i, host := range strings.Split(hosts, ",") {
		if at := strings.LastIndex(host, "@"); at >= 0 {
			if i == 0 {
				login = host[:at]
			}
			if host[:at] != login {
				return nil, false // the first part may be half a password, so the warning names neither
			}
			host = host[at+1:]
		}
		n.Brokers = append(n.Brokers, withPort(host))
	}
	user, password, _ := strings.Cut(login, ":")
	n.Username = unescaped(user)
	n.VirtualHost = unescaped(path)
	n.PasswordFile = c.addSecretFile("rabbit-password", cmp.Or(unescaped(password), "guest"))
	return query, true
}

// withPort adds the default host and port of RabbitMQ where they are missing.
func withPort(host string) string {
	if _, _, err := net.SplitHostPort(host); err == nil {
		return host
	}
	return net.JoinHostPort(cmp.Or(strings.Trim(host, "[]"), "localhost"), "5672")
}

// unescaped keeps a text with a stray percent sign as it is.
func unescaped(text string) string {
	if plain, err := url.PathUnescape(text); err == nil {
		return plain
	}
	return text
}

// convertQueueOptions converts the options of RabbitMQ's driver.
func (c *converter) convertQueueOptions(n *Notifications, setting func(name string) string) {
	n.TLS = IsTrue(cmp.Or(setting("ssl"), setting("rabbit_use_ssl")))
	if n.TLS {
		n.CA = setting("ssl_ca_file")
		n.Cert = setting("ssl_cert_file")
		n.Key = setting("ssl_key_file")
	} else {
		n.Insecure = true // as Cinder's connection is
	}

	n.Durable = IsTrue(cmp.Or(setting("amqp_durable_queues"), setting("rabbit_durable_queues")))
	n.Quorum = IsTrue(setting("rabbit_quorum_queue"))
	n.AutoDelete = IsTrue(setting("amqp_auto_delete")) && !n.Quorum

	n.QueueArguments = map[string]number{}
	for option, argument := range map[string]string{
		"delivery_limit":    "x-delivery-limit",
		"max_memory_length": "x-max-in-memory-length",
		"max_memory_bytes":  "x-max-in-memory-bytes",
	} {
		if value, _ := strconv.Atoi(setting("rabbit_quorum_" + option)); value > 0 && n.Quorum {
			n.QueueArguments[argument] = number(strconv.Itoa(value))
		}
	}
}
