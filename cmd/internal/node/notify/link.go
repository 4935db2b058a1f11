package notify

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
)

const (
	// dialTimeout bounds all steps from the connection to the last declaration.
	dialTimeout = 10 * time.Second
	heartbeat   = 10 * time.Second
	// farewell is how long a broker may take to agree to the end of a connection.
	farewell = 500 * time.Millisecond
)

// credentials are the contents of the files that the configuration names.
type credentials struct {
	password string
	tls      *tls.Config // nil without TLS
}

// Check reads the files of a configuration.
func Check(cfg config.Notifications) error {
	if !cfg.On() {
		return nil
	}
	_, err := readCredentials(cfg)
	return err
}

func readCredentials(cfg config.Notifications) (c credentials, err error) {
	if c.password, err = secretfile.ReadText(cfg.PasswordFile); err != nil {
		return c, fmt.Errorf("notifications.password_file: %w", err)
	}
	if !cfg.TLS {
		return c, nil
	}

	c.tls = &tls.Config{MinVersion: tls.VersionTLS12}
	if cfg.CA != "" {
		if c.tls.RootCAs, err = tlsfiles.Pool(cfg.CA); err != nil {
			return c, fmt.Errorf("notifications.ca: %w", err)
		}
	}
	if cfg.Cert != "" {
		pair, err := tlsfiles.ClientPair(cfg.Cert, cfg.Key)
		if err != nil {
			return c, fmt.Errorf("notifications.cert: %w", err)
		}
		c.tls.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}

// link is a connection to one broker, on which the exchange and the queues exist.
type link struct {
	socket     net.Conn
	connection *amqp.Connection
	channel    *amqp.Channel
	returned   chan amqp.Return       // has room for a whole batch
	blocked    atomic.Pointer[string] // why the broker takes no messages; nil if it does
	watching   sync.WaitGroup
}

// dial gives the library no URL, so none of its errors can have the password.
func dial(ctx context.Context, address, name string, cfg config.Notifications, with credentials) (*link, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()

	socket, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}

	// The AMQP library takes no context, so the timeout closes the socket.
	l := &link{socket: socket}
	stop := context.AfterFunc(ctx, l.abort)
	err = l.open(ctx, address, name, cfg, with)
	if err == nil {
		err = l.declare(cfg)
	}
	if !stop() {
		err = fmt.Errorf("no answer within %v", dialTimeout)
	}
	if err != nil {
		l.close()
		return nil, err
	}
	return l, nil
}

func (l *link) open(ctx context.Context, address, name string, cfg config.Notifications, with credentials) error {
	stream := l.socket
	if with.tls != nil {
		own := with.tls.Clone()
		own.ServerName, _, _ = net.SplitHostPort(address) // the configuration is valid
		secure := tls.Client(stream, own)
		if err := secure.HandshakeContext(ctx); err != nil {
			return err
		}
		stream = secure
	}

	properties := amqp.NewConnectionProperties()
	properties.SetClientConnectionName(name)
	connection, err := amqp.Open(stream, amqp.Config{
		SASL:  []amqp.Authentication{&amqp.PlainAuth{Username: cfg.Username, Password: with.password}},
		Vhost: cfg.VirtualHost, Heartbeat: heartbeat, Locale: "en_US", Properties: properties,
	})
	if err != nil {
		return fmt.Errorf("log in as %q to the virtual host %q: %w", cfg.Username, cfg.VirtualHost, err)
	}
	l.connection = connection

	// Track whether the broker blocks publishers. The channel closes with the connection.
	blocks := connection.NotifyBlocked(make(chan amqp.Blocking, 1))
	l.watching.Go(func() {
		for block := range blocks {
			if block.Active {
				l.blocked.Store(&block.Reason)
			} else {
				l.blocked.Store(nil)
			}
		}
	})
	return nil
}

// declare ensures that the exchange exists, and a queue for each topic. Without that queue, the broker would drop
// all messages until the first consumer connects.
func (l *link) declare(cfg config.Notifications) error {
	durable, arguments := cfg.Durable || cfg.Quorum, amqp.Table{}
	for name, value := range cfg.QueueArguments {
		arguments[name] = int64(value)
	}
	if cfg.Quorum {
		arguments["x-queue-type"] = "quorum"
	}

	err := l.ensure(func(ch *amqp.Channel) error {
		return ch.ExchangeDeclare(cfg.Exchange, amqp.ExchangeTopic, durable, cfg.AutoDelete, false, false, nil)
	})
	if err != nil {
		return fmt.Errorf("declare the exchange %s: %w", cfg.Exchange, err)
	}

	for _, topic := range cfg.Topics {
		queue := queueOf(topic)
		err := l.ensure(func(ch *amqp.Channel) error {
			_, err := ch.QueueDeclare(queue, durable, cfg.AutoDelete, false, false, arguments)
			return err
		})
		if err == nil {
			err = l.channel.QueueBind(queue, queue, cfg.Exchange, false, nil)
		}
		if err != nil {
			return fmt.Errorf("declare the queue %s: %w", queue, err)
		}
	}

	l.returned = l.channel.NotifyReturn(make(chan amqp.Return, largeBatch*len(cfg.Topics)))
	return l.channel.Confirm(false)
}

// ensure makes a declaration. It accepts an exchange or a queue that exists with other properties,
// but the broker's refusal has closed the channel then.
func (l *link) ensure(declare func(*amqp.Channel) error) (err error) {
	if l.channel == nil {
		if l.channel, err = l.connection.Channel(); err != nil {
			return err
		}
	}
	err = declare(l.channel)
	if refused, ok := errors.AsType[*amqp.Error](err); ok && refused.Code == amqp.PreconditionFailed && strings.Contains(refused.Reason, "inequivalent") {
		l.channel, err = l.connection.Channel()
	}
	return err
}

// abort ends every call on the link. Any goroutine may call it.
func (l *link) abort() { _ = l.socket.Close() } // it may be closed already

func (l *link) close() {
	if l.connection != nil {
		late := time.AfterFunc(farewell, l.abort)
		_ = l.connection.Close() // only spares the broker a warning
		late.Stop()
	}
	l.abort()
	l.watching.Wait()
}
