package notify

import (
	"context"
	"errors"
	"fmt"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

const (
	// confirmTimeout bounds the wait for the publisher confirms of a batch.
	confirmTimeout = 20 * time.Second
	// blockedTimeout replaces it while a broker blocks publishers, because it is short of memory or disk. That broker
	// still takes the batch when it recovers, so sending it over another connection would only add a duplicate.
	blockedTimeout = time.Hour
)

// brokers publishes through one broker at a time, and turns to the next after a failure.
type brokers struct {
	cfg     config.Notifications
	name    string      // of the connection, for the broker's operators
	wanted  func() bool // a wait for confirms ends once this returns false
	stalled func(error) // is called with the reason while a broker blocks publishers

	next int // index of the broker in use
	link *link

	// confirmed has the unique ids of the messages of the last batch that a broker has confirmed. If one queue
	// refuses the batch, or its Raft log entry does not commit, the retry skips those messages.
	confirmed map[string]bool
}

func (b *brokers) publish(ctx context.Context, messages []message) error {
	if err := b.connect(ctx); err != nil || len(messages) == 0 {
		return err
	}

	// Leave out what a broker has already confirmed in an earlier attempt at this batch.
	var unconfirmed []parcel
	confirmed := map[string]bool{}
	for _, topic := range b.cfg.Topics {
		for i := range messages {
			id := messages[i].uniqueID(topic)
			confirmed[id] = b.confirmed[id]
			if confirmed[id] {
				continue
			}
			body, err := messages[i].encode(id)
			if err != nil {
				return err
			}
			unconfirmed = append(unconfirmed, parcel{id: id, queue: queueOf(topic), body: body})
		}
	}
	b.confirmed = confirmed

	// After a failure, the next attempt uses the next broker.
	send := func(l *link) error { return l.send(b.cfg.Exchange, unconfirmed, confirmed) }
	if err := b.await(ctx, send); err != nil {
		err = fmt.Errorf("%s: %w", b.cfg.Brokers[b.next], err)
		b.close()
		b.next = (b.next + 1) % len(b.cfg.Brokers)
		return err
	}
	return nil
}

// connect tries each broker once, unless it has a connection. It reads the files each time, so that
// a new password needs no restart.
func (b *brokers) connect(ctx context.Context) error {
	if b.link != nil && !b.link.channel.IsClosed() {
		return nil
	}
	b.close()

	login, err := readCredentials(b.cfg)
	if err != nil {
		return err
	}

	failures := make([]error, len(b.cfg.Brokers))
	for range b.cfg.Brokers {
		address := b.cfg.Brokers[b.next]
		b.link, err = dial(ctx, address, b.name, b.cfg, login)
		if err == nil {
			return nil
		}
		failures[b.next] = fmt.Errorf("%s: %w", address, err)
		b.next = (b.next + 1) % len(b.cfg.Brokers)
	}
	return errors.Join(failures...)
}

// await runs a call of the AMQP library with a timeout. The library ignores contexts, so await ends an overdue call
// by closing the socket.
func (b *brokers) await(ctx context.Context, call func(*link) error) error {
	l := b.link
	done := make(chan error, 1)
	go func() { done <- call(l) }()

	began := time.Now()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()

	deadline := began.Add(confirmTimeout)
	for ctx.Err() == nil && b.wanted() && time.Now().Before(deadline) {
		select {
		case err := <-done:
			return err
		case <-ctx.Done():
		case now := <-tick.C:
			// Extend the deadline while the broker blocks publishers.
			if reason := l.blocked.Load(); reason != nil && now.Sub(began) < blockedTimeout {
				deadline = now.Add(confirmTimeout)
				b.stalled(fmt.Errorf("%s blocks publishers: %s", b.cfg.Brokers[b.next], *reason))
			}
		}
	}

	l.abort()
	return errors.Join(errors.New("no confirm in time"), <-done)
}

func (b *brokers) close() {
	if b.link != nil {
		b.link.close()
		b.link = nil
	}
}

// queueOf returns the queue of a topic, which is also its routing key.
func queueOf(topic string) string { return topic + ".info" }

// parcel is a message for one queue.
type parcel struct {
	id, queue string
	body      []byte
}

// send publishes parcels, and notes those that the broker has put into a queue.
func (l *link) send(exchange string, parcels []parcel, confirmed map[string]bool) (err error) {
	var confirms []*amqp.DeferredConfirmation
	for _, p := range parcels {
		var confirm *amqp.DeferredConfirmation
		confirm, err = l.channel.PublishWithDeferredConfirm(exchange, p.queue, true, false, amqp.Publishing{
			ContentType: "application/json", ContentEncoding: "utf-8", DeliveryMode: amqp.Persistent, MessageId: p.id, Body: p.body,
		})
		if err != nil {
			break
		}
		confirms = append(confirms, confirm)
	}

	// Wait for the confirms of what was published, even after an error.
	for i, confirm := range confirms {
		confirmed[parcels[i].id] = confirm.Wait()
		if !confirm.Acked() && err == nil {
			err = fmt.Errorf("no confirm for the queue %s: the connection has ended, or the queue is full", parcels[i].queue)
		}
	}

	// The broker also confirms a message that it cannot route, but returns it first.
	for len(l.returned) > 0 {
		returned := <-l.returned
		confirmed[returned.MessageId] = false
		err = fmt.Errorf("the queue %s is gone", returned.RoutingKey)
	}
	return err
}
