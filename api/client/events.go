package client

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"strconv"
	"strings"
)

// Event is one change from the event stream.
type Event struct {
	Index uint64          // log index of the change
	Type  string          // failover, run, server, cluster or service
	Data  json.RawMessage // the record, in the format of its own route
}

// ServiceEvent is the data of an [Event] of the type service.
//
//openapi:name member_event
type ServiceEvent struct {
	ClusterMember

	Cluster string `json:"cluster" see:"all"` // empty for a standalone service
	Index   uint64 `json:"index" see:"all"`
}

// NamesEvent is the data of an [Event] of the type present or removed.
//
//openapi:name names
type NamesEvent struct {
	Clusters []string `json:"clusters" see:"all"` // names of clusters, and hosts of standalone services
	Services []string `json:"services" see:"all"` // hosts
}

// Events yields all changes after a log index until ctx ends. An index of 0 means from
// now on. If the stream breaks, Events resumes it at any node. A refusal is the last
// value that it yields.
func (c *Client) Events(ctx context.Context, after uint64) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		for ctx.Err() == nil {
			err := c.stream(ctx, after, func(e Event) bool {
				if e.Index > 0 { // the log of a restored deployment may be shorter than it was
					after = e.Index
				}
				return yield(e, nil)
			})

			refused, ok := errors.AsType[*Error](err)
			switch {
			case errors.Is(err, errEnough):
				return
			case ok && !refused.Temporary():
				yield(Event{}, err)
				return
			}

			// The stream broke, or the node cannot serve now. Resume at the next node.
			c.prefer(c.at(1))
			if pause(ctx, networkPause) != nil {
				return
			}
		}
	}
}

// errEnough means that the consumer of a stream has stopped.
var errEnough = errors.New("enough")

// stream reads one event stream until it breaks.
func (c *Client) stream(ctx context.Context, after uint64, yield func(Event) bool) error {
	r := request{method: http.MethodGet, path: "/v1/events", header: http.Header{"Accept": {"text/event-stream"}}}
	if after > 0 {
		r.header.Set("Last-Event-ID", strconv.FormatUint(after, 10))
	}
	req, err := c.newRequest(ctx, c.Address(), r, nil)
	if err != nil {
		return err
	}
	resp, err := c.opts.HTTP.Do(req)
	if err != nil {
		return asked(c.Address(), err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		body, err := io.ReadAll(io.LimitReader(resp.Body, maxEvent))
		return errors.Join(newError(resp, body), err)
	}
	return readEvents(resp.Body, yield)
}

// maxEvent is the maximum size in bytes of one line and of one event's data.
const maxEvent = 4 << 20

// readEvents parses the subset of server-sent events that Lockstep uses.
func readEvents(body io.Reader, yield func(Event) bool) error {
	lines := bufio.NewScanner(body)
	lines.Buffer(nil, maxEvent)
	var e Event
	for lines.Scan() {
		if lines.Text() == "" && len(e.Data) > 0 {
			if !yield(e) {
				return errEnough
			}
			e = Event{}
		}
		if err := e.add(lines.Text()); err != nil {
			return err
		}
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("read events: %w", err)
	}
	return io.ErrUnexpectedEOF
}

// add applies one line of the stream to the event.
func (e *Event) add(line string) (err error) {
	name, value, _ := strings.Cut(line, ":")
	value = strings.TrimPrefix(value, " ")
	switch name {
	case "id":
		if e.Index, err = strconv.ParseUint(value, 10, 64); err != nil {
			return fmt.Errorf("event id %q: %w", value, err)
		}
	case "event":
		e.Type = value
	case "data":
		e.Data = append(e.Data, value...)
		if len(e.Data) > maxEvent {
			return fmt.Errorf("an event has more than %d bytes", maxEvent)
		}
	}
	return nil
}
