package fsm

import (
	"slices"
	"strings"
)

// ServerWay is the method by which a server gets new connections to its volumes.
type ServerWay string

// The methods.
const (
	WayEvacuate ServerWay = "evacuate"
	WayShelve   ServerWay = "shelve"  // and unshelve
	WayMigrate  ServerWay = "migrate" // cold
	WayDelete   ServerWay = "delete"  // it gets none: its deletion releases the volumes
)

// ServerState is how far a server is in a run.
type ServerState string

// The states of a server.
const (
	ServerWaiting   ServerState = "waiting"
	ServerStopping  ServerState = "stopping"
	ServerStopped   ServerState = "stopped" // for a planned failover
	ServerMoving    ServerState = "moving"
	ServerFollowed  ServerState = "followed" // Nova has it on new attachments
	ServerCurrent   ServerState = "current"  // it needed no move
	ServerLeft      ServerState = "left"     // at the operator's word
	ServerBlocked   ServerState = "blocked"  // it cannot follow
	ServerFailed    ServerState = "failed"
	ServerRestarted ServerState = "restarted" // where it was, because the failover did not happen
)

// Settled reports whether a server in this state needs nothing more.
func (v ServerState) Settled() bool {
	return v == ServerFollowed || v == ServerCurrent || v == ServerLeft || v == ServerRestarted
}

// Terminal reports whether the run does no more for a server in this state, unless it is retried.
func (v ServerState) Terminal() bool { return v.Settled() || v == ServerBlocked || v == ServerFailed }

// The bounds of servers.
const (
	MaxServers     = 200_000 // in a run
	MaxServerBatch = 4096    // in one [ReportServers]

	oldMaxServers = 10_000 // see [holdsLargeRuns]
)

// ServerLimits returns how many servers a run can have, and how many one [ReportServers] may name. Both are
// lower before log format 7.
func (s *State) ServerLimits() (inRun, inReport int) {
	if s.has(holdsLargeRuns) {
		return MaxServers, MaxServerBatch
	}
	return oldMaxServers, defaultItems
}

// RunServer is one of Nova's servers in a run.
type RunServer struct {
	ID       string      `cbor:"1,keyasint,omitempty" json:"id,omitempty"`
	Name     string      `cbor:"2,keyasint,omitempty" json:"name,omitempty"`
	Project  string      `cbor:"3,keyasint,omitempty" json:"project,omitempty"`
	Host     string      `cbor:"4,keyasint,omitempty" json:"host,omitempty"`     // its compute host when it was listed
	NewHost  string      `cbor:"5,keyasint,omitempty" json:"new_host,omitempty"` // where it was sent, and at last where it is
	Priority int64       `cbor:"6,keyasint,omitempty" json:"priority,omitempty"`
	Running  bool        `cbor:"7,keyasint,omitempty" json:"running,omitempty"` // it ran before any run touched it
	Way      ServerWay   `cbor:"8,keyasint,omitempty" json:"way,omitempty"`
	State    ServerState `cbor:"9,keyasint,omitempty" json:"state,omitempty"`
	Sent     string      `cbor:"10,keyasint,omitempty" json:"sent,omitempty"`                 // the last action that Nova may have got; committed before the call
	SentAt   Time        `cbor:"11,keyasint,omitempty" json:"sent_at,omitempty"`              // by the member's clock
	Mark     string      `cbor:"12,keyasint,omitempty" json:"mark,omitempty"`                 // the newest of Nova's records of the server before that action
	Problem  string      `cbor:"13,keyasint,omitempty" json:"problem,omitempty" chars:"1024"` // cause and remedy
	EndedAt  Time        `cbor:"14,keyasint,omitempty" json:"ended_at,omitempty"`             // when its state became terminal; the log sets it

	// Unreachable says that it needs no further move, but that a port or the gateway of a router is down.
	Unreachable bool `cbor:"20,keyasint,omitempty" json:"unreachable,omitempty" since:"7"`

	// LostZone is the zone out of which it is being evacuated. See [State.ShownZone].
	LostZone string `cbor:"15,keyasint,omitempty" json:"lost_zone,omitempty" since:"4"`
	// VolumeRoot says that it boots from a volume, although Nova shows an image.
	// A failed move loses the attachment that shows this.
	VolumeRoot bool `cbor:"16,keyasint,omitempty" json:"volume_root,omitempty" since:"4"`
	// Detach has the ids of the volumes that it must not keep after its evacuation, separated by spaces.
	// Nova detaches nothing on a lost host, and the evacuation attaches them like any other.
	Detach string `cbor:"24,keyasint,omitempty" json:"detach,omitempty" since:"7"`
	// Tasks has Nova's task states that the loss of its host has interrupted, the oldest first, separated by spaces.
	// They are recorded with the action that makes Nova forget them.
	Tasks string `cbor:"25,keyasint,omitempty" json:"tasks,omitempty" since:"7"`

	// MovingAt is when its state last became moving, or its wait for a tier ended. The log sets it.
	MovingAt Time `cbor:"30,keyasint,omitempty" json:"moving_at,omitempty" since:"7"`
	// AwaitsTier says that its owner lets it wait for the project's servers of a higher priority.
	AwaitsTier bool `cbor:"31,keyasint,omitempty" json:"awaits_tier,omitempty" since:"7"`
	// StaysOff says that its owner wants it off after its move, although it ran.
	StaysOff bool `cbor:"32,keyasint,omitempty" json:"stays_off,omitempty" since:"7"`

	// Position is its place in the order in which the servers were first reported, from 1. That is the order of
	// the recovery, which the rollbacks follow. The log sets it.
	Position uint64 `cbor:"45,keyasint,omitempty" json:"-" since:"8"`
}

// EvacuationIntended reports whether Nova may have received a request to evacuate the server. A run commits
// Mark before it sends that request. Sent tells only the last intent.
func (v RunServer) EvacuationIntended() bool { return v.Mark != "" }

// Server returns the record of a server in the run.
func (r *Run) Server(id string) (RunServer, bool) {
	if at, ok := findServer(r.Servers, id); ok {
		return r.Servers[at], true
	}
	return RunServer{}, false
}

// hasStopped reports whether a server is off, once a planned run has reached its failover.
func (r *Run) hasStopped(id string) bool {
	server, listed := r.Server(id)
	return listed && server.State != ServerLeft //mutant:left-server-counts-as-stopped
}

func findServer(sorted []RunServer, id string) (int, bool) {
	return slices.BinarySearchFunc(sorted, id, func(e RunServer, id string) int { return strings.Compare(e.ID, id) })
}

// Count returns how many servers are in one of the states.
func (r *Run) Count(states ...ServerState) (n int) {
	for i := range r.Servers {
		if slices.Contains(states, r.Servers[i].State) {
			n++
		}
	}
	return n
}

// resetForRetry makes a failed or blocked server wait again. It keeps the last action that was sent to Nova.
func (v RunServer) resetForRetry() RunServer {
	if v.State == ServerFailed || v.State == ServerBlocked {
		v.State = ServerWaiting
		v.Problem = ""
		v.EndedAt = 0
	}
	return v
}

// resetServersForRetry gives the failed and blocked servers another try.
func (r *Run) resetServersForRetry() {
	r.Servers = slices.Clone(r.Servers)
	for i, v := range r.Servers {
		r.Servers[i] = v.resetForRetry()
	}
}

// ReportServers adds servers to a run, or replaces their records. It is [ErrStale]
// unless the attempt is claimed and still wanted, so a member that commits an intent may act on it.
// No report forgets that a server ran, unless its owner has asked otherwise, and no list forgets what was sent.
type ReportServers struct {
	Task    StepTask    `cbor:"1,keyasint,omitempty"`
	Servers []RunServer `cbor:"2,keyasint,omitempty" items:"4096"`

	// For names another run whose servers this move step also moves. The report has no effect unless
	// [State.Shares] holds for that run, which the member must check before it acts.
	For string `cbor:"3,keyasint,omitempty" json:",omitempty" since:"4"`

	// Fault says what the step waits for, or is empty. Each report without For replaces [Step.Fault].
	Fault string `cbor:"4,keyasint,omitempty" json:",omitempty" since:"5" chars:"1024"`
}

func (c ReportServers) service() string { return c.Task.Host }

func (c ReportServers) apply(s *State, m Meta) error {
	r, st, err := s.editStep(c.Task, StepRunning)
	if err != nil {
		return err
	}
	if !st.Kind.needsNova() || !r.needsStep(st) {
		return c.Task.staleError()
	}

	// Choose the run that gets the records.
	if c.For != "" {
		if st.Kind != StepMove || !s.Shares(c.For) { //mutant:ended-run-gets-a-report
			return nil
		}
		other, _ := s.runs.Get(c.For)
		r = other.edit()
	} else {
		st.reportFault(c.Fault)
	}

	// Merge them into its sorted list.
	most, _ := s.ServerLimits()
	added := unlistedServers(r.Servers, c.Servers)
	if len(r.Servers)+len(added) > most {
		return refuse(ErrTooLarge, ServersTooMany, most)
	}
	lastPosition := uint64(len(r.Servers))
	r.Servers = withBlankRecords(r.Servers, added)
	for _, v := range c.Servers {
		at, _ := findServer(r.Servers, v.ID)
		v.Running = v.Running || (v.Tasks == "" && s.ranBeforeFence(&v)) //mutant:fenced-server-recovers-stopped
		s.recordFollowedDisks(&v, &r.Servers[at])
		s.noteMoveStart(&v, &r.Servers[at], m)
		lastPosition = s.notePosition(&v, &r.Servers[at], lastPosition)
		r.Servers[at] = v.mergedWith(r.Servers[at], st.Kind, m)
	}
	s.putRun(r, m)
	return nil
}

// unlistedServers returns the sorted ids of the reported servers that a list lacks.
func unlistedServers(sorted, reported []RunServer) (ids []string) {
	for i := range reported {
		if _, listed := findServer(sorted, reported[i].ID); !listed {
			ids = append(ids, reported[i].ID)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// withBlankRecords returns a copy of a list, with a record for each of the sorted ids. It copies each record once.
func withBlankRecords(sorted []RunServer, ids []string) []RunServer {
	if len(sorted)+len(ids) == 0 {
		return sorted
	}
	merged := make([]RunServer, 0, len(sorted)+len(ids))
	for _, id := range ids {
		at, _ := findServer(sorted, id)
		merged = append(merged, sorted[:at]...)
		merged = append(merged, RunServer{ID: id})
		sorted = sorted[at:]
	}
	return append(merged, sorted...)
}

// mergedWith returns the reported record, with the fields of the old record that the report must not lose.
func (v RunServer) mergedWith(old RunServer, by StepKind, m Meta) RunServer {
	v.Running = v.Running || (v.Tasks == "" && old.Running)
	if by == StepList && old.Sent != "" {
		v.Sent = old.Sent
		v.SentAt = old.SentAt
		v.Mark = old.Mark
		v.Tasks = old.Tasks
	}
	switch {
	case !v.State.Terminal():
		v.EndedAt = 0
	case v.State == old.State:
		v.EndedAt = old.EndedAt
	default:
		v.EndedAt = m.At
	}
	return v
}

// incompleteStepError returns why a step has failed although its member reports success, or nil.
func (r *Run) incompleteStepError(kind StepKind) *Refusal {
	if kind == StepCopy {
		return r.Drill.failedVolumesError()
	}
	if kind == StepBoot {
		return r.Drill.Boot.failedTwinsError()
	}

	// Collect the servers that the step should have handled, and has not.
	var behind []string
	for _, v := range r.Servers {
		failed := v.State == ServerFailed
		switch {
		case kind == StepMove && !v.State.Settled(),
			kind == StepStart && (failed || v.State == ServerStopping),
			kind == StepStop && (failed || v.State == ServerStopping || v.State == ServerBlocked),
			kind == StepList && r.Mode == Planned && v.State == ServerBlocked:
			behind = append(behind, v.ID)
		}
	}

	if len(behind) == 0 {
		return nil
	}
	return refuse(ErrConflict, ServersBehind, len(behind), behind[0], r.ID)
}
