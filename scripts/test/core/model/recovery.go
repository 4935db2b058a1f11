package main

// A recovery continues the deployment with the copy of one node, and leaves the others
// behind. In this model these keep running as the old deployment, at the greatest epoch
// that it can have reached. So only the storage protects the recovered deployment.

// recover adds the recovery of a node. Its copy has every entry that it has applied, and
// perhaps those after them. All others are lost.
func (x *expander) recover(i int) {
	n := &x.from.nodes[i]
	if x.from.recoveries >= x.recoveries || n.applied == nothing {
		return
	}
	x.continueWith(i, x.from.length)
	if n.applied < x.from.length {
		x.continueWith(i, n.applied)
	}
}

// continueWith makes a node with the first entries of the log the only member.
func (x *expander) continueWith(i int, length uint8) {
	t := x.branch()
	t.recoveries++
	for _, e := range t.log[length:t.length] {
		if e.kind() == claimMade {
			t.sites[e.cluster()].unknown = true
		}
	}
	x.loseLog(t, length)
	for j := range x.nodes {
		t.nodes[j] = node{activity: behind, applied: nothing}
		for c := range x.clusters {
			t.services[c][j] = service{told: epochOf(t.sites[c].seen)}
		}
	}
	t.nodes[i] = node{applied: length}
	for c := range x.clusters {
		t.services[c][i] = service{}
	}
	t.leader = nobody
	x.enthrone(t, i)
	x.fault(event{what: recovers, node: i, a: length})
}

// leftBehind lets a node of the old deployment use the storage. An operator can empty its
// disk, so that it joins the recovered deployment.
func (x *expander) leftBehind(i int) {
	for c := range x.clusters {
		epoch, site := x.from.services[c][i].told, &x.from.sites[c]
		if site.recovered() && x.admits(site, tokenOf(epoch, 0)) {
			x.branch().broken = usedBehind
			x.fault(event{what: usesStorage, cluster: c, node: i, a: epoch})
		}
	}
	t := x.branch()
	t.nodes[i] = node{applied: nothing}
	for c := range x.clusters {
		t.services[c][i] = service{}
	}
	x.take(event{what: joinsAgain, node: i})
}

// tokenOf returns a fencing token: the epoch, then the number of recoveries before the call.
func tokenOf(epoch, recoveries uint8) uint8 { return epoch<<1 | recoveries }

func epochOf(token uint8) uint8 { return token >> 1 }

// recovered reports whether the recovered deployment has used the storage.
func (s *site) recovered() bool { return s.seen&1 == 1 }

// admits reports whether the storage accepts a call with this token.
func (m *model) admits(s *site, token uint8) bool {
	if m.flaws.recoveryUnfenced {
		return epochOf(token) >= epochOf(s.seen)
	}
	return token >= s.seen
}

// uses raises the token that the storage has seen.
func (x *expander) uses(t *state, c int, epoch uint8) {
	if s, token := &t.sites[c], tokenOf(epoch, t.recoveries); x.recoveries > 0 && x.admits(s, token) {
		s.seen, s.unknown = token, false
	}
}

// ahead reports whether the storage has seen a token that the log of the recovered
// deployment has not issued.
func (x *expander) ahead(c int, r *record) bool {
	s := &x.from.sites[c]
	if x.from.recoveries == 0 || s.recovered() || x.flaws.aheadIgnored {
		return false
	}
	return epochOf(s.seen) > r.epoch+1 || epochOf(s.seen) == r.epoch+1 && s.unknown
}

// adopt ends a failover of a cluster whose storage is ahead. Then an operator adopts what
// the storage says.
func (x *expander) adopt(i, c int) {
	r := &x.view[i][c]
	if r.phase.busy() {
		x.plan(i, c, plan{kind: gaveUp, failover: r.failover, attempt: r.attempt, claims: r.claims})
		return
	}
	t, epoch := x.branch(), epochOf(x.from.sites[c].seen)+1
	if x.commit(t, command{kind: adopted, cluster: c, member: epoch - r.epoch}) {
		t.sites[c].adopted = epoch
		x.take(event{what: adopts, cluster: c, node: i, a: epoch})
	}
}

// refuses reports whether the storage refuses a call, because its member does not know yet
// that an operator has adopted the storage with a greater epoch.
func (s *site) refuses(epoch uint8) bool { return epoch < s.adopted }

// promotedBehind reports whether the old deployment may have promoted more than the
// recovered one knows. The end of a failover then proves nothing about the storage.
func (x *expander) promotedBehind(s *site, r *record) bool {
	return x.from.recoveries > 0 && !s.recovered() && epochOf(s.seen) > r.epoch
}
