package notify

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/fsm"
)

// fields is a JSON object.
type fields = map[string]any

// message is one notification. It is the same whichever leader sends it, and however often.
type message struct {
	id        uuid.UUID
	event     string
	publisher string
	at        fsm.Time
	payload   fields
}

// message gives a notice Cinder's form, with further fields in its payload.
func (s *Sender) message(n *fsm.Notice, further fields) message {
	service, subject, payload := describe(n)
	maps.Copy(payload, further)
	return s.newMessage(n.Event, service, fmt.Sprint(subject, " ", n.Number), n.At, payload)
}

// newMessage derives the id from the time too, because a recovery uses the numbers of the log again.
func (s *Sender) newMessage(event, service, subject string, at fsm.Time, payload fields) message {
	id := uuid.NewSHA1(uuid.NameSpaceURL, fmt.Appendf(nil, "lockstep:%s %s %s %d", s.deployment, event, subject, at))
	return message{id: id, event: event, publisher: service + "." + s.deployment, at: at, payload: payload}
}

// uniqueID returns the id by which a consumer drops repeats. Each topic has its own, as in oslo.messaging.
func (m *message) uniqueID(topic string) string {
	id := uuid.NewSHA1(m.id, []byte(topic))
	return hex.EncodeToString(id[:])
}

// encode returns the body for a topic: JSON, in a string of oslo's envelope.
func (m *message) encode(uniqueID string) ([]byte, error) {
	inner, err := json.Marshal(struct {
		ID        uuid.UUID `json:"message_id"`
		Publisher string    `json:"publisher_id"`
		Event     string    `json:"event_type"`
		Priority  string    `json:"priority"`
		Payload   fields    `json:"payload"`
		Timestamp string    `json:"timestamp"`
		UniqueID  string    `json:"_unique_id"`
	}{m.id, m.publisher, m.event, "INFO", m.payload, m.at.Time().Format("2006-01-02 15:04:05.000000"), uniqueID})
	if err != nil {
		return nil, fmt.Errorf("encode %s: %w", m.event, err)
	}
	return json.Marshal(map[string]string{"oslo.version": "2.0", "oslo.message": string(inner)})
}
