package main

// lead is the coordinator's loop: the leader's next decision, and its commit.
func (x *expander) lead(i int) {
	n := &x.from.nodes[i]
	if !n.ready || i != int(x.from.leader) && !x.flaws.planForwarded {
		return
	}
	for c := range x.failing {
		if n.plans[c].kind != noCommand {
			continue
		}
		r := &x.view[i][c]
		switch {
		case x.ahead(c, r):
			x.adopt(i, c)
		case r.phase == draining && x.allDrained(n, c, r), r.phase == promoting && (x.gone(n, c, r.executor) || r.ended):
			x.assign(i, c)
		case r.phase == draining && x.anyStuck(c):
			x.plan(i, c, plan{kind: gaveUp, failover: r.failover})
		case r.phase == switching && x.allSwitched(n, c, r):
			x.plan(i, c, plan{kind: finished, failover: r.failover})
		}
	}
}

// gone reports whether a leader knows that a member can hold no lease.
func (x *expander) gone(n *node, c int, member uint8) bool { return n.grants[c][member] == 0 }

// gathered reports whether a member's report is in transit, and would be accepted in the state
// that the leader sees. It may still be lost, or be committed after the leader's decision.
func (x *expander) gathered(c int, r *record, member uint8, k kind) bool {
	m := x.from.services[c][member].report
	return x.gathers && m.kind == k &&
		(x.flaws.gathersAny || x.accepts(r, command{kind: k, cluster: c, member: member, failover: m.failover, epoch: m.epoch}))
}

// allDrained reports whether every member has drained or is gone.
func (x *expander) allDrained(n *node, c int, r *record) bool {
	for j := range uint8(x.nodes) {
		if !has(r.drained, j) && !x.gathered(c, r, j, memberDrained) && !x.gone(n, c, j) {
			return false
		}
	}
	return true
}

// anyStuck reports whether a member has reported that its driver survives a kill.
func (x *expander) anyStuck(c int) bool {
	for i := range x.nodes {
		if x.from.services[c][i].stuck {
			return true
		}
	}
	return false
}

// allSwitched reports whether every member that is not gone has switched.
func (x *expander) allSwitched(n *node, c int, r *record) bool {
	for j := range uint8(x.nodes) {
		if !has(r.switched, j) && !x.gathered(c, r, j, memberSwitched) && !x.gone(n, c, j) {
			return false
		}
	}
	return true
}

// assign assigns a failover to any possible executor, or gives it up.
func (x *expander) assign(i, c int) {
	n, r := &x.from.nodes[i], &x.view[i][c]
	p := plan{kind: assigned, failover: r.failover, attempt: r.attempt, claims: r.claims}
	if r.attempt >= x.attempts {
		if p.kind = gaveUp; x.outcomes {
			x.plan(i, c, p)
		}
		return
	}
	if r.ended && !r.unknown { // each member gets one turn, and there may be fewer members than attempts
		x.plan(i, c, p.givingUp())
	}
	for j := range x.nodes {
		if !x.gone(n, c, uint8(j)) || j == i {
			p.executor = uint8(j)
			x.plan(i, c, p)
		}
	}
}

func (x *expander) plan(i, c int, p plan) {
	x.branch().nodes[i].plans[c] = p
	e := event{what: decides, cluster: c, node: i, kind: p.kind, a: p.executor, b: p.attempt + 1}
	if i != int(x.from.leader) {
		e.what = decidesDeposed
	}
	x.take(e)
}

// commitPlan commits a leader's decision. The log rejects it in another term. It is never
// forwarded, so a deposed leader's decision is lost.
func (x *expander) commitPlan(i, c int) {
	p := x.from.nodes[i].plans[c]
	if p.kind == noCommand || i != int(x.from.leader) && (!x.flaws.planForwarded || !x.leading()) {
		return
	}
	t := x.branch()
	e := event{what: planCommits, cluster: c, node: i, kind: p.kind, a: p.executor, b: p.attempt + 1}
	if !x.commit(t, p.command(c)) {
		e.what = planRefused
	}
	t.nodes[i].plans[c] = plan{}
	x.take(e)
}

func (p plan) givingUp() plan {
	p.kind = gaveUp
	return p
}

func (p plan) command(c int) command {
	return command{kind: p.kind, cluster: c, member: p.executor, failover: p.failover, attempt: p.attempt, claims: p.claims}
}

// elect lets a running node win an election. Commands that the old leader proposed in its
// term may still commit, or are lost.
func (x *expander) elect(i int) {
	s := x.from
	free := s.leader == nobody
	if s.nodes[i].activity != running || i == int(s.leader) && !x.again || s.elections >= x.elections && !free {
		return
	}
	if old := x.pending(); old == nobody {
		x.win(x.branch(), event{what: wins, node: i})
	} else {
		t := x.branch()
		t.nodes[old].plans = [maxClusters]plan{}
		x.win(t, event{what: winsPlanLost, node: i})
		x.win(x.branchCommitted(old), event{what: winsPlanCommits, node: i})
	}
	if x.flaws.emptiedDiskVotes && x.mayLose(i) {
		t := x.branch()
		x.loseLog(t, s.nodes[i].applied)
		x.enthrone(t, i)
		x.fault(event{what: wonByEmptied, node: i})
	}
}

// pending returns the node whose proposals may be in the log of the ending term.
func (x *expander) pending() int {
	for i := range x.nodes {
		n := &x.from.nodes[i]
		if i != int(x.from.leader) && n.activity != down {
			continue
		}
		for c := range x.clusters {
			if n.plans[c].kind != noCommand {
				return i
			}
		}
	}
	return nobody
}

// branchCommitted returns a branch in which the proposals of old are committed.
func (x *expander) branchCommitted(old int) *state {
	t := x.branch()
	for c, p := range t.nodes[old].plans {
		if p.kind != noCommand {
			x.commit(t, p.command(c))
		}
	}
	t.nodes[old].plans = [maxClusters]plan{}
	return t
}

func (x *expander) win(t *state, e event) {
	x.enthrone(t, e.node)
	x.add(e, x.from.leader != nobody)
}

// enthrone makes i the leader of t. The new leader considers no member gone until all
// grants of earlier leaders have expired, including grants that it does not know. A
// leader that succeeds itself knows all of them, and keeps its own record.
func (x *expander) enthrone(t *state, i int) {
	if old := t.leader; old != nobody {
		t.nodes[old].lag = x.lag
		x.arrived(t, old)
	}
	t.elections = min(t.elections+1, max(x.elections, x.from.elections))
	n := &t.nodes[i]
	keeps := i == int(t.leader) || x.flaws.grantsOfAnyTerm && n.believes
	n.believes, n.lag, n.ready = true, 0, x.flaws.noBarrier
	n.plans, t.leader = [maxClusters]plan{}, uint8(i)
	if keeps {
		return
	}
	n.grants = [maxClusters][maxNodes]uint8{}
	for c := range x.clusters {
		for j := range x.nodes {
			switch {
			case x.recall:
				n.grants[c][j] = t.backed
			case !x.flaws.noWait:
				n.grants[c][j] = x.graceOf(j) + x.extraWait
			}
		}
	}
}

// arrived marks the lease requests that a majority may have confirmed for old before it
// was deposed.
func (x *expander) arrived(t *state, old uint8) {
	for c := range x.clusters {
		for j := range x.nodes {
			if q := &t.services[c][j].ask; q.stage == asked && q.to == old {
				q.early = true
				if !x.flaws.recallsAnswers {
					x.back(t, j)
				}
			}
		}
	}
}

// mayLose reports whether every node that has applied more entries than i is down. Only
// the logs of the voters then decide which later entries survive.
func (x *expander) mayLose(i int) bool {
	at := x.from.nodes[i].applied
	if at == nothing || at >= x.from.length {
		return false
	}
	for j := range x.nodes {
		n := &x.from.nodes[j]
		if n.activity != down && n.applied != nothing && n.applied > at {
			return false
		}
	}
	return true
}

// loseLog removes entries from the log. This can happen when a voter with an emptied disk
// votes: a majority no longer has the entries that it had confirmed.
func (x *expander) loseLog(t *state, length uint8) {
	clear(t.log[length:])
	t.length = length
}
