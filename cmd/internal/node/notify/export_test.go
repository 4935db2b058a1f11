package notify

import (
	"context"
	"encoding/json"
)

// Publish stands in for the brokers. It gets the JSON inside each envelope.
type Publish func(messages []string) error

func (p Publish) publish(_ context.Context, messages []message) error {
	var inner []string
	for i := range messages {
		body, err := messages[i].encode(messages[i].uniqueID("notifications"))
		if err != nil {
			return err
		}
		var envelope map[string]string
		if err := json.Unmarshal(body, &envelope); err != nil {
			return err
		}
		inner = append(inner, envelope["oslo.message"])
	}
	return p(inner)
}

func (Publish) close() {}

// Through replaces the brokers.
func (s *Sender) Through(p Publish) { s.bus = p }

// Failing returns the metric.
func (s *Sender) Failing() bool { return s.failing.Load() }
