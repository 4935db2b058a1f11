package main

// The whole state consists of bytes, so that the search can compare, copy and hash it as
// one block of memory.
const (
	maxNodes    = 3
	maxClusters = 2
	maxLog      = 26  // makes the size of a state a multiple of 8
	nobody      = 255 // as a node: no node
	nothing     = 255 // as an index: the node has not even installed the snapshot
)

// record is the replicated record of a cluster and its failover.
type record struct {
	epoch    uint8
	failover uint8 // number of requested failovers
	phase    phase
	attempt  uint8
	executor uint8
	claims   uint8 // number of claims in this attempt; stands for the index of the latest claim
	drained  uint8 // set of members
	switched uint8 // set of members
	claimed  bool  // an executor of any attempt has made a claim
	planned  bool
	ended    bool   // the attempt has ended, and another may follow
	unknown  bool   // any attempt may have promoted something
	held     bool   // the gates stay closed until a switch
	staged   staged // results that wait for the switch
}

type phase uint8

const (
	quiet phase = iota // no failover requested yet
	draining
	promoting
	switching
	done
	failed
	aborted
)

// busy reports whether the phase keeps every gate closed.
func (p phase) busy() bool { return p == draining || p == promoting }

func (p phase) over() bool { return p == quiet || p >= done }

// staged says which claim the staged results belong to.
type staged uint8

const (
	unstaged staged = iota
	own             // the current claim
	foreign         // an outdated claim
)

// activity is which parts of a node run.
type activity uint8

const (
	running activity = iota
	asleep           // the whole machine is suspended
	stopped          // the agent is stopped, but its driver processes run
	down             // the agent has crashed
	behind           // a recovery has left the node behind
)

// node is one agent with its part in Raft.
type node struct {
	activity activity
	applied  uint8 // number of applied entries, or nothing
	believes bool  // the node believes that it leads
	lag      uint8 // ticks until a deposed leader notices
	ready    bool  // its barrier is applied
	plans    [maxClusters]plan
	grants   [maxClusters][maxNodes]uint8 // ticks until the leader considers a member gone
}

// plan is a leader's decision that is not committed yet.
type plan struct {
	kind     kind
	executor uint8
	failover uint8
	attempt  uint8
	claims   uint8
}

// service is one member: its lease, its gate, its driver process and, on the executor, its
// part of the promotion.
type service struct {
	told   uint8 // epoch that the agent last told its driver
	driver uint8 // epoch of the site that the driver process uses
	gate   uint8 // epoch for which the gate is open; only flawed gates use it
	lease  uint8 // ticks left
	slow   uint8 // ticks that the member's clock may still lose during this lease
	ask    question
	call   call
	exec   execution
	report message // report in transit to the log
	late   message // report that a later claim has overtaken
	orphan orphan
	stuck  bool // the driver process survived a kill
}

// question is a request for a lease, or its answer.
type question struct {
	stage asking
	to    uint8
	age   uint8 // ticks since the request, by the member's clock
	index uint8 // commit index in the answer, which the member must apply before it holds the lease
	early bool  // the request arrived before its receiver was deposed, so a majority may have confirmed it
	slow  uint8
}

type asking uint8

const (
	silent asking = iota
	asked
	answered
)

// call is a driver call that passes the gate.
type call struct {
	kind  callKind
	epoch uint8
	kill  uint8 // ticks from the end of the lease until the process is dead
	hangs bool  // the call does not end by itself
}

type callKind uint8

const (
	idle       callKind = iota
	volumeCall          // changes a volume at the site
	tellCall            // driver.FailoverCompleted
)

// execution is the executor's part of one attempt.
type execution struct {
	stage    stage
	failover uint8
	attempt  uint8
	epoch    uint8
	claim    uint8 // number of the claim under which the call runs
	kill     uint8
	ack      uint8 // length of the log with the claim, plus one
}

type stage uint8

const (
	waits     stage = iota
	claiming        // the claim is in transit
	claimed         // the executor knows that the claim is committed
	promotes        // driver.Failover is running
	succeeded       // the driver has promoted everything
	refused         // the driver has promoted nothing, or has undone it
	lost            // the call has ended with an unknown outcome
	unbegun         // the call has ended and changed nothing
	demotes         // driver.Demote is running
	demoted
	denied  // the driver refuses, and the old site is still closed
	reopens // the call that reopens the old site is running
	reopened
	staging // the results are in transit to the log
)

// message is a member's report.
type message struct {
	kind     kind
	failover uint8
	attempt  uint8
	claim    uint8
	epoch    uint8
}

// orphan is a driver process whose agent has crashed.
type orphan struct {
	epoch    uint8 // epoch of its call; 0 without a call
	promotes bool
	failover uint8
	attempt  uint8
	time     uint8 // ticks until it exits, or nothing if it never does
}

// site is the state of the storage, whatever the records say.
type site struct {
	fence   uint8 // greatest epoch for which something may be promoted
	touched uint8 // promotion calls that were started and may have had an effect
	token   uint8 // token of the active site, as raised by demote
	closed  bool  // demote has closed the active site
	seen    uint8 // greatest fencing token so far; only runs with recoveries use these fields
	unknown bool  // the recovered deployment has not issued that token
	adopted uint8 // epoch of the last adoption
}

// state is one state of the whole system.
type state struct {
	base       [maxClusters]record // records that every node has applied
	log        [maxLog]entry       // later entries
	length     uint8
	leader     uint8
	backed     uint8 // ticks until the last grant that a majority has confirmed is over; only if the voters recall
	elections  uint8 // faults so far
	crashes    uint8
	pauses     uint8
	hangs      uint8
	recoveries uint8
	broken     property
	sites      [maxClusters]site
	nodes      [maxNodes]node
	services   [maxClusters][maxNodes]service
}

// initial returns a deployment at rest: node 0 leads, and all members serve.
func (m *model) initial() state {
	s := state{}
	for c := range m.clusters {
		s.base[c] = record{epoch: 1}
		s.sites[c] = site{fence: 1, token: 1}
		if m.recoveries > 0 {
			s.sites[c].seen = tokenOf(1, 0)
		}
		for i := range m.nodes {
			v := &s.services[c][i]
			v.told, v.driver, v.slow = 1, 1, m.drift
			v.lease = m.leaseOf[i]
			if m.gate != pure {
				v.gate = 1
			}
			s.nodes[0].grants[c][i] = m.graceOf(i)
			m.back(&s, i)
		}
	}
	s.nodes[0].believes, s.nodes[0].ready = true, true
	return s
}

// compact normalises a state, so that states that behave alike are equal. It drops log
// entries that every node has applied, and timers that no longer matter.
func (m *model) compact(s *state) {
	least := s.length
	for i := range m.nodes {
		if applied := s.nodes[i].applied; applied != nothing {
			least = min(least, applied)
		}
	}
	if least > 0 {
		m.dropLog(s, least)
	}
	for c := range m.clusters {
		for i := range m.nodes {
			v := &s.services[c][i]
			if v.call.kind == idle {
				v.call.kill = 0
			}
			if !v.exec.inDriver() {
				v.exec.kill = 0
			}
		}
	}
}

func (m *model) dropLog(s *state, n uint8) {
	for _, e := range s.log[:n] {
		m.replay(&s.base, e)
	}
	copy(s.log[:], s.log[n:])
	clear(s.log[s.length-n : s.length])
	s.length -= n
	for i := range m.nodes {
		if s.nodes[i].applied != nothing {
			s.nodes[i].applied -= n
		}
		for c := range m.clusters {
			v := &s.services[c][i]
			if v.ask.stage == answered {
				v.ask.index -= min(n, v.ask.index)
			}
			if v.exec.ack > 0 {
				v.exec.ack = max(v.exec.ack, n+1) - n
			}
		}
	}
}

// inDriver reports whether a call that changes a site is running.
func (e *execution) inDriver() bool {
	return e.stage == promotes || e.stage == demotes || e.stage == reopens
}
