//go:build badday

package badday_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// The nodes. The primary dies.
const (
	primary = "node1"
	member  = "node2" // stands at the target
	witness = "node3"
)

// The worst that the default settings must bear.
const (
	longestStall = 10 * time.Second
	slowestSync  = 3 * time.Second
)

// kind is a kind of fault.
type kind string

const (
	stall    kind = "stall"             // SIGSTOP to the agent
	stallAll kind = "stall with driver" // and to its driver
	restart  kind = "restart"           // SIGKILL to the agent, which stays down for a while
	busy     kind = "busy processor"    // the next faults do not wait for its end
)

// fault is one of the faults that follow each other.
type fault struct {
	kind         kind
	node         string
	pause, lasts time.Duration // the pause comes first
}

func (f fault) String() string {
	return strings.TrimSpace(fmt.Sprintf("%s %s %v", f.node, f.kind, f.lasts))
}

// slowDisk is a disk that is slow from the disaster until the failover has ended.
type slowDisk struct {
	node string
	sync time.Duration
}

// plan is all that a seed decides.
type plan struct {
	leader string        // before the disaster
	asked  time.Duration // from the disaster until the operator's command
	disks  []slowDisk
	early  []fault // follow the disaster
	late   []fault // follow those, and the start of the promotion
}

func newPlan(seed uint64) plan {
	rnd := rand.New(rand.NewPCG(seed, 0))
	// One in three durations is the longest, because that is where the promise ends.
	upTo := func(most time.Duration) time.Duration {
		return min(most, most/10+time.Duration(rnd.Float64()*1.35*float64(most))).Round(100 * time.Millisecond)
	}
	survivor := func() string { return []string{member, witness}[rnd.IntN(2)] }
	stalled := func() fault {
		f := fault{kind: stall, node: survivor(), pause: upTo(4 * time.Second), lasts: upTo(longestStall)}
		if f.node == member && rnd.IntN(2) == 0 {
			f.kind = stallAll
		}
		return f
	}
	p := plan{
		leader: []string{primary, primary, member, witness}[rnd.IntN(4)], asked: time.Duration(rnd.IntN(30)) * time.Second,
		early: []fault{stalled(), stalled()}, late: []fault{stalled()},
	}
	for _, node := range [][]string{{member}, {witness}, {member, witness}}[rnd.IntN(3)] {
		p.disks = append(p.disks, slowDisk{node, upTo(slowestSync)})
	}
	for _, f := range []fault{
		{kind: restart, node: survivor(), pause: upTo(4 * time.Second), lasts: upTo(2 * time.Second)},
		{kind: busy, lasts: 5*time.Second + upTo(10*time.Second)},
	} {
		list := []*[]fault{&p.early, &p.late}[rnd.IntN(2)]
		*list = slices.Insert(*list, rnd.IntN(len(*list)+1), f)
	}
	return p
}

func (p plan) String() string {
	var disks []string
	for _, d := range p.disks {
		disks = append(disks, fmt.Sprintf("%s syncs in %v", d.node, d.sync))
	}
	list := func(faults []fault) string {
		var words []string
		for _, f := range faults {
			words = append(words, f.String())
		}
		return strings.Join(words, ", ")
	}
	return fmt.Sprintf("%s led; asked after %v; %s; %s; in the promotion: %s", p.leader, p.asked, strings.Join(disks, ", "), list(p.early), list(p.late))
}
