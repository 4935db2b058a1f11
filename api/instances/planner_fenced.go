package instances

// A guard's fence has stopped the guests of its host, whether or not nova-compute still runs. From 2026.1,
// nova-compute sends heartbeats for 160 s after on_fence has told it to stop.

// addFencedHosts declares the hosts lost that an earlier run has fenced by their guards. A host that Nova
// calls up has been started by an operator, and hands its servers over by itself.
func (p *planner) addFencedHosts() {
	if p.Target != "" {
		return
	}
	for guard := range p.state.Guards() {
		if p.IsHostDown(guard.Host) && p.state.HasFenceSucceeded(guard.Host) {
			p.lostHostSet[guard.Host] = true
		}
	}
}

// forgetEndedHeartbeats stops counting a fenced host as alive once its nova-compute has ended. For any other
// host, a heartbeat shows that its guests may run, so it counts for the whole attempt.
func (p *planner) forgetEndedHeartbeats() {
	for name := range p.lostHostSet {
		beats := p.hosts.beats[name]
		hasEnded := p.hosts.alive[name] && p.hosts.byName[name].hasHeartbeatGap()
		if hasEnded && p.isFenced(name) {
			beats.count = 0
			p.hosts.beats[name] = beats
			p.hosts.alive[name] = false
		}
	}
}

func stoppingHostBlocker(host string) Note {
	return Note{"host_alive", "compute host " + host + " is fenced, but its nova-compute still sends heartbeats, " +
		"as it may for 3 minutes after on_fence: the instance is recovered once they end; if they do not, stop nova-compute there and retry"}
}
