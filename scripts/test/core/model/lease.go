package main

// member is one service's part of a step.
type member struct {
	*expander
	c    int      // its cluster
	i    int      // its node
	now  *service // the service before the step
	node *node    // its node before the step
	sees *record  // its cluster's record, as applied by its node
}

// branchOf returns a branch and the member's service in it.
func (m *member) branchOf() (*state, *service) {
	t := m.branch()
	return t, &t.services[m.c][m.i]
}

func (m *member) did(w what) event { return event{what: w, cluster: m.c, node: m.i} }

// leasing lets a member request a lease. The member holds the lease once it has applied
// the leader's commit index.
func (m *member) leasing() {
	q := &m.now.ask
	if q.stage == silent && !m.now.stuck && m.now.lease < m.leaseOf[m.i] {
		for y := range m.nodes {
			if m.from.nodes[y].believes {
				_, v := m.branchOf()
				v.ask = question{stage: asked, to: uint8(y), slow: m.drift}
				e := m.did(asks)
				e.a = uint8(y)
				m.take(e)
			}
		}
	}
	if q.stage == answered && (m.flaws.leaseUnapplied || m.node.applied != nothing && m.node.applied >= q.index) {
		m.hold()
	}
}

// hold starts the lease, which counts from before the request was sent.
func (m *member) hold() {
	_, v := m.branchOf()
	v.ask = question{}
	left := m.leaseOf[m.i] - m.now.ask.age
	if m.flaws.leaseFromAnswer {
		left = m.leaseOf[m.i]
	}
	if left > v.lease {
		v.lease, v.slow = left, m.now.ask.slow
		v.call.kill, v.exec.kill = m.killOf[m.i], m.killOf[m.i]
	}
	e := m.did(holds)
	e.a = v.lease
	m.take(e)
}

// grant lets the leader answer a lease request. It records the grant before it reads the
// commit index. It answers only after a majority of voters, asked after the request
// arrived, has confirmed its term.
func (m *member) grant() {
	y := int(m.now.ask.to)
	q, s := &m.from.nodes[y], m.from
	ready := q.ready || m.flaws.noBarrier
	proven := y == int(s.leader) || m.now.ask.early || m.flaws.noProof
	if !q.believes || q.activity != running || !ready || !proven {
		return
	}
	t, v := m.branchOf()
	g := &t.nodes[y].grants[m.c][m.i]
	if m.flaws.grantShortens {
		*g = m.graceOf(m.i)
	} else {
		*g = max(*g, m.graceOf(m.i))
	}
	if y == int(s.leader) {
		m.back(t, m.i)
	}
	v.ask.stage, v.ask.index = answered, 0
	switch {
	case y == int(s.leader) && q.ready && !m.flaws.noBarrier:
		v.ask.index = s.length
	case q.applied != nothing:
		v.ask.index = q.applied
	}
	e := m.did(grants)
	e.a, e.b = uint8(y), v.ask.index
	if y != int(s.leader) {
		e.what = grantsDeposed
	}
	m.take(e)
	m.refuseLease(&m.view[y])
}

// graceOf returns how long a leader waits for a member: its own grace, or the time for which
// the member may serve.
func (m *model) graceOf(i int) uint8 {
	if !m.mixed || m.flaws.timingUnchecked {
		return m.grace
	}
	return max(m.grace, m.leaseOf[i]+m.killOf[i]+m.drift)
}

// back records that a majority confirms a term for a lease of a member.
func (m *model) back(s *state, i int) {
	if m.recall {
		s.backed = max(s.backed, m.graceOf(i))
	}
}

// refuseLease ends a step that takes too long. The leader refuses the next lease to a
// member that does not drain, or to an executor whose call does not return.
func (m *member) refuseLease(view *[maxClusters]record) {
	if !m.deadlines {
		return
	}
	overdue := view[m.c].owes(uint8(m.i))
	innocent := !overdue
	if m.flaws.leasePerNode {
		for c := range m.clusters {
			overdue = overdue || view[c].owes(uint8(m.i))
		}
	}
	if !overdue {
		return
	}
	t, v := m.branchOf()
	v.ask = question{}
	if innocent && t.broken == 0 {
		t.broken = independence
	}
	m.take(m.did(refuses))
}

// owes reports whether a step of the failover waits for member i.
func (r *record) owes(i uint8) bool {
	return r.phase == draining && !has(r.drained, i) || r.phase == promoting && r.executor == i && !r.ended
}
