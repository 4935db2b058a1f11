package sim

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// process is one run of a node. All its effects on the outside pass through runs:
// messages, writes to the disk, and driver calls. A killed process therefore has no effect
// from that moment on, although its goroutines take a while to end. A stopped process
// (SIGSTOP) has no effect until it resumes.
//
// One thing is not simulated. The goroutines of a stopped process continue until they need
// the outside, and their timers fire on time. A stopped leader may therefore notice during
// the stop that it has lost its followers. With a disk that hangs (see disk), it does not
// notice, because Raft's own loop is blocked.
type process struct {
	in        *incarnation  // that its data belongs to
	directory fsm.Directory // as its node proves it to the others
	refused   atomic.Bool   // the others have refused the node, and it has ended by itself

	node  string
	clock func() time.Duration // clock of its machine
	rate  float64              // rate of that clock
	now   func() time.Duration // simulation time
	died  chan struct{}        // closed by kill

	wire  *wire
	peer  *raftnode.Node
	raft  atomic.Pointer[raftnode.Node] // the same as peer, for the disk, which runs before peer is set
	hosts *worker.Host

	services []worker.Service

	mu      sync.Mutex
	dead    bool
	machine bool          // the whole machine is suspended, with its drivers
	sleeps  int           // number of suspensions of the machine
	paused  chan struct{} // closed when the process resumes; nil while it runs
	touched time.Duration // start of the current uninterrupted run
}

func newProcess(m *Member) *process {
	return &process{in: m.in, node: m.ID, clock: m.clock, rate: m.rate, now: m.c.now, died: make(chan struct{}), touched: m.c.now()}
}

// left returns how long it takes until the machine's clock reaches at.
func (p *process) left(at time.Duration) time.Duration {
	return max(time.Duration(math.Ceil(float64(at-p.clock())/p.rate)), 0)
}

// runs blocks while the process is stopped. It returns false if the process is dead.
func (p *process) runs() bool {
	for {
		p.mu.Lock()
		dead, paused := p.dead, p.paused
		p.mu.Unlock()
		if dead {
			return false
		}
		if paused == nil {
			return true
		}
		select {
		case <-paused:
		case <-p.died:
		}
	}
}

// leads reports whether the process leads, and so creates the entries that it writes.
func (p *process) leads() bool {
	node := p.raft.Load()
	return node != nil && node.Status().Leader == p.node
}

func (p *process) lives() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.dead
}

// machineStopped reports whether the whole machine is suspended, with its drivers.
func (p *process) machineStopped() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.paused != nil && p.machine
}

// machineRuns blocks while the whole machine is suspended.
func (p *process) machineRuns() {
	p.mu.Lock()
	paused, machine := p.paused, p.machine
	p.mu.Unlock()
	if paused == nil || !machine {
		return
	}
	select {
	case <-paused:
	case <-p.died:
	}
}

// stopped returns a channel that is closed when the process resumes. It returns nil if the
// process is not stopped.
func (p *process) stopped() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.paused
}

// awake reports whether the process is alive and not stopped.
func (p *process) awake() bool { return p.lives() && p.stopped() == nil }

// slept returns the number of suspensions of the machine so far.
func (p *process) slept() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sleeps
}

func (p *process) kill() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.dead {
		p.dead = true
		close(p.died)
	}
}

// pause stops the process, or suspends its whole machine.
func (p *process) pause(machine bool) { //nolint:revive // one of two things to stop
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.paused != nil {
		return
	}
	p.paused, p.machine = make(chan struct{}), machine
	if machine {
		p.sleeps++
	}
}

// resume ends a pause.
func (p *process) resume() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.paused != nil {
		close(p.paused)
		p.paused, p.touched = nil, p.now()
	}
}
