package main

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/evidence"
)

// Kind is a kind of fault.
type Kind string

// The kinds of faults.
const (
	Kill       Kind = "kill"            // SIGKILL to the agent, with a later restart
	Stop       Kind = "stop"            // SIGSTOP to the agent, and SIGCONT later
	Pause      Kind = "pause"           // SIGSTOP to the agent and its drivers, like a suspended machine
	StopDriver Kind = "stop-driver"     // SIGSTOP to the driver processes only
	KillDriver Kind = "kill-driver"     // SIGKILL to the driver processes only
	Partition  Kind = "partition"       // no traffic between the nodes and the others
	OneWay     Kind = "one-way"         // the others receive nothing from the nodes
	Deaf       Kind = "deaf"            // the nodes receive nothing from the others
	Delay      Kind = "delay"           // delayed traffic to and from the nodes
	Loss       Kind = "loss"            // packet loss to and from the nodes
	DiskFull   Kind = "disk-full"       // no free space on the disk
	DiskStall  Kind = "disk-stall"      // writes to the disk hang
	SlowDisk   Kind = evidence.SlowDisk // each sync takes up to 3 s
	EmptyDisk  Kind = "empty-disk"      // the node restarts with an empty disk
	OldDisk    Kind = "old-disk"        // the node restarts with an old copy of its disk
	PowerLoss  Kind = "power-loss"      // the node restarts with only the data that had reached its disk
	SiteStall  Kind = "site-stall"      // the active site answers no driver and no host, and their calls wait
)

// Kinds returns all kinds of faults.
func Kinds() []Kind {
	return []Kind{
		Kill, Stop, Pause, StopDriver, KillDriver, Partition, OneWay, Deaf, Delay, Loss,
		DiskFull, DiskStall, SlowDisk, EmptyDisk, OldDisk, PowerLoss, SiteStall,
	}
}

// ParseKinds parses a comma-separated list of kinds. An empty list and "all" mean all
// kinds.
func ParseKinds(list string) ([]Kind, error) {
	if list == "" || list == "all" {
		return Kinds(), nil
	}
	var kinds []Kind
	for name := range strings.SplitSeq(list, ",") {
		kind := Kind(strings.TrimSpace(name))
		if !slices.Contains(Kinds(), kind) {
			return nil, fmt.Errorf("faults %q: must be all or some of %v", name, Kinds())
		}
		kinds = append(kinds, kind)
	}
	return kinds, nil
}

// takesAway reports whether a node with this fault may be unavailable to the others.
func (k Kind) takesAway() bool {
	switch k {
	case Kill, Stop, Pause, Partition, OneWay, Deaf, DiskFull, DiskStall, SlowDisk, EmptyDisk, OldDisk, PowerLoss:
		return true
	case StopDriver, KillDriver, Delay, Loss, SiteStall:
	}
	return false
}

// replacesDisk reports whether the fault replaces a node's disk. No other node may then be
// unavailable.
func (k Kind) replacesDisk() bool { return k == EmptyDisk || k == OldDisk }

// demand returns how the fault must end the agents that it hits, or nil if they must keep
// running. A node survives even a full disk, and no stall lasts until its watchdog ends it.
func (k Kind) demand() *evidence.Demand {
	if k != OldDisk {
		return nil
	}
	const exitData = 8 // see lockstep help exit-codes
	return &evidence.Demand{Code: exitData, Says: "the other nodes refuse this one"}
}

// planned is a scheduled fault.
type planned struct {
	kind   Kind
	nodes  []int // numbers from 1
	at     time.Duration
	lasts  time.Duration
	amount float64 // for a loss, the fraction; for a delay or a slow disk, its size
}

func (p planned) end() time.Duration { return p.at + p.lasts }

func (p planned) overlaps(q planned) bool { return p.at < q.end() && q.at < p.end() }

// rest is the pause around a fault that removes a quorum or replaces a disk.
const rest = 6 * time.Second

// drawsAtMost is the maximum number of attempts to draw a fault that fits.
const drawsAtMost = 5

// schedule plans the faults for a run. The same random numbers give the same faults. One
// fault in ten removes a quorum or a voter's data, and waits until the other faults are
// over.
func schedule(rnd *rand.Rand, kinds []Kind, nodes int, duration time.Duration) []planned {
	var all []planned
	var over time.Duration // when all faults so far have ended
	add := func(p planned) {
		all = append(all, p)
		over = max(over, p.end())
	}
	for at := time.Second; at < duration && len(kinds) > 0; at += between(rnd, 300*time.Millisecond, 3500*time.Millisecond) {
		if p := draw(rnd, kinds, nodes, at); rnd.IntN(10) == 0 && p.widen(rnd, nodes) {
			if p.at = max(at, over+rest); p.at < duration {
				add(p)
				at = p.end() + rest
			}
			continue
		}
		for range drawsAtMost {
			if p := draw(rnd, kinds, nodes, at); !p.alone(nodes) && fits(p, all, nodes) {
				add(p)
				break
			}
		}
	}
	slices.SortStableFunc(all, func(a, b planned) int { return cmp.Compare(a.at, b.at) })
	return all
}

// draw returns a random fault.
func draw(rnd *rand.Rand, kinds []Kind, nodes int, at time.Duration) planned {
	p := planned{kind: kinds[rnd.IntN(len(kinds))], at: at, lasts: between(rnd, time.Second, 9*time.Second), amount: rnd.Float64()}
	many := 1
	switch p.kind {
	case Kill, Stop, Pause, Partition, SlowDisk, PowerLoss:
		many += rnd.IntN(2)
	case Delay, Loss:
		many += rnd.IntN(nodes)
	case EmptyDisk, OldDisk:
		p.lasts = 2*time.Second + p.lasts/4
	case SiteStall:
		p.lasts /= 2
		many = 0
	case StopDriver, KillDriver, OneWay, Deaf, DiskFull, DiskStall:
	}
	p.choose(rnd, nodes, many)
	return p
}

// choose selects the nodes of a fault.
func (p *planned) choose(rnd *rand.Rand, nodes, many int) {
	p.nodes = nil
	for _, i := range rnd.Perm(nodes)[:min(many, nodes)] {
		p.nodes = append(p.nodes, i+1)
	}
	slices.Sort(p.nodes)
}

// widen turns a fault into one that must happen alone, if its kind allows that.
func (p *planned) widen(rnd *rand.Rand, nodes int) bool {
	switch p.kind { //nolint:exhaustive // the other kinds cannot
	case Kill, Stop, Pause, Partition, DiskFull:
		p.choose(rnd, nodes, nodes/2+1)
	case PowerLoss:
		p.choose(rnd, nodes, nodes)
	}
	return p.alone(nodes)
}

// alone reports whether no other node may be unavailable during this fault, because it
// removes a quorum or a voter's data.
func (p planned) alone(nodes int) bool {
	return p.kind.replacesDisk() || p.kind.takesAway() && len(p.nodes) > nodes/2
}

// near reports whether two faults overlap. A fault that must happen alone also needs a
// pause before and after it.
func (p planned) near(q planned, nodes int) bool {
	if p.alone(nodes) || q.alone(nodes) {
		p.at, p.lasts = p.at-rest, p.lasts+2*rest
	}
	return p.overlaps(q)
}

// fits reports whether a fault can be added to others. Each node has at most one fault at
// a time, and a majority remains, unless a single fault removes it.
func fits(p planned, others []planned, nodes int) bool {
	away := map[int]bool{}
	for _, n := range p.nodes {
		away[n] = true
	}
	alone := p.alone(nodes)
	for _, q := range others {
		if !q.near(p, nodes) {
			continue
		}
		if slices.ContainsFunc(p.nodes, func(n int) bool { return slices.Contains(q.nodes, n) }) {
			return false
		}
		if !q.kind.takesAway() || !p.kind.takesAway() {
			continue
		}
		if alone || q.alone(nodes) {
			return false
		}
		for _, n := range q.nodes {
			away[n] = true
		}
	}
	return !p.kind.takesAway() || alone || len(away) <= (nodes-1)/2
}
