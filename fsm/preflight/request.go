package preflight

import (
	"cmp"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Request is a request for a failover, with the answer that the log would give.
type Request struct {
	fsm.RequestFailover

	From, To string // To is the Target, or the site that an empty one selects
	Refused  error  // why the log would refuse it
	Idle     bool   // the log would accept it, and start no failover

	Completes bool // the failover would promote only pending volumes

	knownTarget bool // To is a site of the cluster
	opensRun    bool
}

// Try applies a command to a copy of the state, so that no rule of the state machine is repeated here.
// It tries a command without an ID as a new one. Copying writes to the state, so no other
// goroutine may use it.
func Try(private *fsm.State, cmd fsm.RequestFailover) Request {
	r := Request{RequestFailover: cmd}
	cmd.ID = cmp.Or(cmd.ID, "preflight")
	_, repeated := private.Failover(cmd.ID)
	_, opened := private.Run(cmd.ID)

	after := private.Clone()                                         //nolint:forbidigo // the state is not shared
	r.Refused = after.Apply(fsm.Meta{Index: after.Index() + 1}, cmd) //nolint:forbidigo // nor is its copy

	// Read the outcome from the records that the command has made.
	f, _ := after.Failover(cmd.ID)
	run, _ := after.Run(cmd.ID) // its failover may begin later
	cl, _ := private.Cluster(cmd.Cluster)
	r.From = cmp.Or(f.From, cl.ActiveBackendID)
	r.To = cmp.Or(f.Target, run.Target, cmd.Target)
	r.Idle = r.Refused == nil && (repeated || opened || f.Phase.Terminal())
	r.Completes = f.Completes
	r.opensRun = run.ID != ""
	r.knownTarget = slices.Contains(private.BackendIDs(cmd.Cluster), r.To)
	return r
}

// Starts reports whether the log would start a failover.
func (r Request) Starts() bool { return r.Refused == nil && !r.Idle }

// OpensRun reports whether the log would open a run, in which the failover may begin later.
func (r Request) OpensRun() bool { return r.opensRun }

// Question returns the sites about which to ask the members for [Evidence.Unreached], or
// false if there is nothing to ask. Only a planned failover closes a site first.
func (r Request) Question() (closes, target string, ok bool) {
	if r.Mode == fsm.Planned {
		closes = r.From
	}
	return closes, r.To, r.knownTarget && !r.Idle
}

// NeedsAnswers reports whether the members' answers decide if the failover may start. A
// forced one never waits for them.
func (r Request) NeedsAnswers() bool {
	return r.Mode == fsm.Planned //mutant:planned-without-preflight
}

// Command returns the command to propose. It records the last contact with the active site.
// Members do not measure a group's site.
func (r Request) Command(e Evidence) fsm.RequestFailover {
	cmd := r.RequestFailover
	if r.Starts() && r.Group == "" {
		cmd.Contact = r.relevant(e).contact(r.To)
	}
	return cmd
}

// relevant leaves the recovery points out of the evidence, if the request does not use the newest ones.
func (r Request) relevant(e Evidence) Evidence {
	if r.Mode == fsm.Planned || r.Moment.Choice == fsm.RecoverNewest {
		return e.newestWrites()
	}
	return e
}

func (Request) warns() bool         { return false }
func (Request) fingerprint() string { return "" }

func (s subject) checkRequest() Finding { return s.Request }
