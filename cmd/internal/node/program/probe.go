package program

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/worker"
)

const (
	probeTimeout    = 10 * time.Second
	maxProbeOutput  = 64 << 10 // bytes
	maxHeartbeat    = 255      // bytes
	maxProbeSeconds = 1e9      // less than the present Unix time, which a probe may print by mistake
)

// probeInput is the standard input of a replication probe.
type probeInput struct {
	Backend    string   `json:"backend"`
	ActiveSite string   `json:"active_site"`
	Targets    []string `json:"targets"`
}

// probeOutput is its standard output.
type probeOutput struct {
	Error string               `json:"error"`
	Sites map[string]probeSite `json:"sites"`
}

// probeSite has pointers where a missing field must not pass for false or zero.
type probeSite struct {
	Reachable         *bool    `json:"reachable"`
	Replicating       *bool    `json:"replicating"`
	Lag               *float64 `json:"lag_seconds"`
	Message           string   `json:"message"`
	Heartbeat         string   `json:"heartbeat"`
	HeartbeatInterval float64  `json:"heartbeat_interval_seconds"`
}

// ReplicationProbe returns a probe that runs a program for a backend, or nil if the path is empty.
func ReplicationProbe(path, backend string) worker.ReplicationProbe {
	if path == "" {
		return nil
	}
	return func(ctx context.Context, activeSite string, targets []string) (map[string]worker.ProbedSite, error) {
		asked := probeInput{Backend: backend, ActiveSite: activeSite, Targets: targets}
		input, err := json.Marshal(asked)
		if err != nil {
			return nil, err
		}
		var printed probeBuffer
		command := Command{Path: path, Input: input, Output: &printed, Timeout: probeTimeout}
		errRun := command.Run(ctx)

		// The errors never quote other output, which may hold secrets.
		var answer probeOutput
		errParse := json.Unmarshal(printed, &answer)
		switch {
		case answer.Error != "":
			return nil, fmt.Errorf("%.255s", answer.Error)
		case errRun != nil:
			return nil, errRun
		case len(printed) > maxProbeOutput:
			return nil, fmt.Errorf("the program has printed more than %d bytes", maxProbeOutput)
		case errParse != nil:
			return nil, describeParseError(errParse)
		}
		return answer.sitesFor(asked)
	}
}

func describeParseError(err error) error {
	if mistyped, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && mistyped.Field != "" {
		return fmt.Errorf("the field %.80s has the wrong type", mistyped.Field)
	}
	return errors.New("the program's output is not one JSON object")
}

func (o probeOutput) sitesFor(asked probeInput) (map[string]worker.ProbedSite, error) {
	sites := map[string]worker.ProbedSite{}
	for _, id := range slices.Concat([]string{asked.ActiveSite}, asked.Targets) {
		site := o.Sites[id]
		if site.Reachable == nil {
			return nil, fmt.Errorf("site %s: reachable is missing", id)
		}
		if id == asked.ActiveSite || !*site.Reachable {
			sites[id] = worker.ProbedSite{Reachable: *site.Reachable, Lag: -1, Message: site.Message}
			continue
		}
		target, err := site.asTarget()
		if err != nil {
			return nil, fmt.Errorf("site %s: %w", id, err)
		}
		sites[id] = target
	}
	return sites, nil
}

// asTarget checks and converts the entry of a reachable target.
func (s probeSite) asTarget() (worker.ProbedSite, error) {
	target := worker.ProbedSite{Reachable: true, Lag: -1, Message: s.Message, Heartbeat: s.Heartbeat}
	switch {
	case s.Replicating == nil:
		return target, errors.New("replicating is missing")
	case s.Lag == nil && *s.Replicating:
		return target, errors.New("lag_seconds is missing")
	case s.Lag != nil && (*s.Lag < 0 || *s.Lag > maxProbeSeconds):
		return target, fmt.Errorf("lag_seconds is %g, and must be between 0 and %.0f", *s.Lag, maxProbeSeconds)
	case len(s.Heartbeat) > maxHeartbeat:
		return target, fmt.Errorf("heartbeat has more than %d bytes", maxHeartbeat)
	case s.Heartbeat != "" && (s.HeartbeatInterval <= 0 || s.HeartbeatInterval > maxProbeSeconds):
		return target, fmt.Errorf("heartbeat needs a heartbeat_interval_seconds above 0 and up to %.0f", maxProbeSeconds)
	}
	target.Replicating = *s.Replicating
	target.HeartbeatInterval = time.Duration(s.HeartbeatInterval * float64(time.Second))
	if s.Lag != nil {
		target.Lag = time.Duration(*s.Lag * float64(time.Second))
	}
	return target, nil
}

// probeBuffer keeps one byte more than a probe may print, and drops the rest.
type probeBuffer []byte

// Write implements [io.Writer].
func (b *probeBuffer) Write(p []byte) (int, error) {
	room := maxProbeOutput + 1 - len(*b)
	*b = append(*b, p[:min(len(p), room)]...)
	return len(p), nil
}
