package sim

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"sync"
	"syscall"
	"time"
)

// link is one direction between two nodes.
type link struct{ from, to string }

// fate is what happens to one message.
type fate struct {
	wait  time.Duration
	lost  bool
	twice bool // the message arrives a second time, later
	again time.Duration
}

// Weather decides the fate of a message. It uses only rnd, which belongs to the link, so
// that links do not influence each other.
type Weather func(rnd *rand.Rand) (wait time.Duration, lost, twice bool)

// network carries all messages between nodes: those of Raft, and the requests that nodes
// send each other. Gossip is not simulated; directory provides the members instead.
// Messages may be lost, delayed, reordered or duplicated, and a link may fail in one
// direction only.
type network struct {
	seed    uint64
	works   time.Duration  // how long a node works on a message; default answerTimeout
	flying  sync.WaitGroup // running couriers
	letters chan func()    // deliveries for an idle courier
	closed  chan struct{}  // closed when no courier waits for deliveries any more
	stats   *Coverage
	mu      sync.Mutex
	cuts    map[link]bool
	sides   map[string]int // by node: nodes on different sides do not reach each other
	links   map[link]*rand.Rand
	weather Weather // nil: every message arrives at once
	now     func() time.Duration
	joined  map[string]time.Duration // by node: when its last broken link recovered
	running map[string]*process
	arrives time.Duration // latest arrival of any message that was sent
}

func newNetwork(seed uint64, stats *Coverage, now func() time.Duration) *network {
	return &network{
		seed: seed, works: answerTimeout, stats: stats, cuts: map[link]bool{}, sides: map[string]int{}, links: map[link]*rand.Rand{}, running: map[string]*process{},
		now: now, joined: map[string]time.Duration{},
		letters: make(chan func()), closed: make(chan struct{}),
	}
}

// carry lets a courier deliver a message. Couriers are reused, because growing a new stack
// for each message took a tenth of a run.
func (n *network) carry(letter func()) {
	select {
	case n.letters <- letter:
		return
	default: // no courier is idle
	}
	n.flying.Go(func() {
		for {
			letter()
			select {
			case letter = <-n.letters:
			case <-n.closed:
				return
			}
		}
	})
}

// end waits until all messages are delivered. No node sends any more.
func (n *network) end() {
	close(n.closed)
	n.flying.Wait()
}

var (
	errNoRoute = fmt.Errorf("no answer: %w", syscall.EHOSTUNREACH)
	errLost    = errors.New("no answer")
	errKilled  = errors.New("the process is gone")

	errDirectory = errors.New("the data directory is not the one that is known")
)

// fate decides what happens to one message between two nodes.
func (n *network) fate(from, to string) fate {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := link{from, to}
	if n.cuts[l] || n.sides[from] != n.sides[to] {
		return fate{lost: true}
	}
	if n.weather == nil {
		return fate{}
	}
	rnd, ok := n.links[l]
	if !ok {
		h := fnv.New64a()
		_, _ = h.Write([]byte(from + " " + to))
		rnd = rand.New(rand.NewPCG(n.seed, h.Sum64())) //nolint:gosec // a seed must reproduce the run
		n.links[l] = rnd
	}
	var f fate
	f.wait, f.lost, f.twice = n.weather(rnd)
	if f.twice {
		f.again = f.wait + time.Duration(rnd.Int64N(int64(time.Second)))
	}
	n.arrives = max(n.arrives, n.now()+max(f.wait, f.again))
	n.stats.message(f)
	return f
}

// drain waits until the messages that were sent so far have arrived, and their receivers have
// stopped working on them.
func (n *network) drain() {
	n.mu.Lock()
	left := max(n.arrives-n.now(), 0)
	n.mu.Unlock()
	<-time.After(left + n.works)
}

func (n *network) process(id string) *process {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.running[id]
}

func (n *network) setProcess(p *process) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.running[p.node] = p
}

func (n *network) setWeather(w Weather) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.weather != nil && w == nil {
		for id := range n.running {
			n.joined[id] = n.now()
		}
	}
	n.weather = w
}

// cut drops all messages in one direction.
func (n *network) cut(from, to string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cuts[link{from, to}] = true
}

// join ends a cut.
func (n *network) join(from, to string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if l := (link{from, to}); n.cuts[l] {
		delete(n.cuts, l)
		n.joined[from], n.joined[to] = n.now(), n.now()
	}
}

func (n *network) isCut(from, to string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cuts[link{from, to}] || n.sides[from] != n.sides[to]
}

// separate moves a node to a side of its own, whatever happens to its links.
func (n *network) separate(id string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.sides[id] = len(n.sides) + 1
}

// unite ends every separation.
func (n *network) unite() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.sides)
}

// apart reports whether two nodes are on different sides.
func (n *network) apart(a, b string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.sides[a] != n.sides[b]
}

// message is a request to another node.
type message struct {
	// handle runs at the receiver, once or twice. Its context bounds the work.
	handle func(to *process, late context.Context) (any, error)
	// once marks a stream, which cannot arrive twice.
	once bool
}

type reply struct {
	answer any
	err    error
}

// answerTimeout is how long a node works on a message after its sender may have given up.
const answerTimeout = 2 * time.Second

// lostTimeout is how long a node's operating system tries to deliver a message. A sender
// waits without a limit for a node that received the message but does not answer.
const lostTimeout = 4 * time.Second

// send sends a message from a process to a node, and returns the answer. The message may
// arrive after the sender has given up or died.
func (n *network) send(ctx context.Context, from *process, to string, m message) (any, error) {
	if !from.runs() {
		return nil, errKilled
	}
	replies := make(chan reply, 2)
	there := n.fate(from.node, to)
	if there.lost {
		return n.unanswered(ctx, from)
	}
	n.carry(func() { n.deliver(from, to, m, there.wait, replies) }) //nolint:contextcheck // it outlives its sender on purpose
	if there.twice && !m.once {
		n.carry(func() { n.deliver(from, to, m, there.again, replies) }) //nolint:contextcheck // likewise
	}
	select {
	case r := <-replies:
		if !from.runs() {
			return nil, errKilled
		}
		return r.answer, r.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	case <-from.died:
		return nil, errKilled
	}
}

// unanswered returns the error that the sender of a lost message gets. The error comes at
// once in runs without weather, and otherwise after lostTimeout or at the end of ctx.
func (n *network) unanswered(ctx context.Context, from *process) (any, error) {
	if n.quick() {
		return nil, errNoRoute
	}
	select {
	case <-ctx.Done():
		return nil, errLost
	case <-time.After(lostTimeout):
		return nil, errLost
	case <-from.died:
		return nil, errKilled
	}
}

// lose handles a message that is lost in transit.
func (n *network) lose(replies chan<- reply) {
	if n.quick() {
		replies <- reply{err: errNoRoute}
		return
	}
	time.AfterFunc(lostTimeout, func() { replies <- reply{err: errLost} })
}

// quick reports whether the network reports an unreachable node at once. It does so in
// runs without weather, which makes them faster.
func (n *network) quick() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.weather == nil
}

func (n *network) deliver(from *process, id string, m message, wait time.Duration, replies chan<- reply) {
	if wait > 0 {
		<-time.After(wait)
	}
	to := n.process(id)
	if to == nil || !to.runs() || n.isCut(from.node, id) {
		n.lose(replies)
		return
	}
	late, cancel := context.WithTimeout(context.Background(), n.works)
	defer cancel()
	answer, err := m.handle(to, late)
	if !to.runs() {
		return
	}
	back := n.fate(id, from.node)
	if back.lost {
		n.lose(replies)
		return
	}
	if back.wait > 0 {
		<-time.After(back.wait)
	}
	replies <- reply{answer, err}
}
