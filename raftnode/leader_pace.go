package raftnode

import (
	"maps"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// observedStep records when this leader first saw the current step of a failover. The log also
// contains a time for each step, but from the wall clock of an earlier leader. If that
// clock was an hour ahead, a comparison would make this leader wait for an hour (G5).
type observedStep struct {
	phase   fsm.Phase
	attempt uint64
	at      fsm.Time
	seen    fsm.Time // on this node's clock; not before this leader had caught up
}

// observeSteps records when this leader first saw the current failover step of each given cluster,
// and returns those times. A step's deadline counts from that time. So after a change of leader,
// a step gets its full time again.
func (lead *leadership) observeSteps(s *fsm.State, now time.Duration, clusters ...string) fsm.Observation {
	lead.mu.Lock()
	defer lead.mu.Unlock()

	o := fsm.Observation{
		Now:       fsm.Time(now.Microseconds()),
		Limits:    lead.node.cfg.Limits,
		FirstSeen: map[string]fsm.Time{},
	}

	for _, cluster := range clusters {
		f, ok := s.Unfinished(cluster)
		if !ok {
			continue
		}
		step, known := lead.steps[f.ID]
		if !known || step.phase != f.Phase || step.attempt != f.Attempt || step.at != f.StepAt { //mutant:claim-has-no-time-of-its-own
			step = observedStep{phase: f.Phase, attempt: f.Attempt, at: f.StepAt, seen: o.Now}
			lead.steps[f.ID] = step
		}
		o.FirstSeen[f.ID] = step.seen
	}
	return o
}

// observedSteps returns what observeSteps has recorded. It records nothing itself, because the
// state of a reader may be older than the last step that the leader saw.
func (lead *leadership) observedSteps(now time.Duration) fsm.Observation {
	lead.mu.Lock()
	defer lead.mu.Unlock()
	o := fsm.Observation{
		Now:       fsm.Time(now.Microseconds()),
		Limits:    lead.node.cfg.Limits,
		FirstSeen: map[string]fsm.Time{},
	}
	for id, step := range lead.steps {
		o.FirstSeen[id] = step.seen
	}
	return o
}

// observeAllSteps calls observeSteps for all clusters, and drops the records of finished failovers.
func (lead *leadership) observeAllSteps(s *fsm.State, now time.Duration) fsm.Observation {
	var clusters []string
	for cl := range s.Clusters() {
		clusters = append(clusters, cl.Name)
	}
	o := lead.observeSteps(s, now, clusters...)

	lead.mu.Lock()
	defer lead.mu.Unlock()
	maps.DeleteFunc(lead.steps, func(id string, _ observedStep) bool {
		_, unfinished := o.FirstSeen[id]
		return !unfinished
	})
	return o
}
