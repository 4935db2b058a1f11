package instances

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// A recovered server may be unreachable, because Nova starts some guests without waiting for their ports, and knows
// nothing of routers. Such a server stays followed, so that no retry touches its guest. But the move step fails.

const (
	// portTimeout is how long Neutron may take to activate the ports and the gateways of a guest that has started.
	portTimeout = 30 * time.Second
	// agentTimeout is how long Neutron may call a lost agent alive: its agent_down_time of 75 s, and with OVN
	// half of that until it asks the chassis again.
	agentTimeout = 2 * time.Minute
	// reachabilityPause is the least pause between two checks at the end of a move.
	reachabilityPause = 2 * time.Second
)

// reachability is the result of a network check for one server. It is zero for a server that can be reached.
type reachability struct {
	problem     string        // cause and remedy
	unreachable bool          // otherwise the problem says what was not checked
	gracePeriod time.Duration // how long to wait for the problem to end by itself
}

// networkCheck is a query to Neutron that runs in the background, because the rounds must not wait for it.
type networkCheck struct {
	records []fsm.RunServer
	ids     []string // of the running servers among the records
	cancel  context.CancelFunc
	done    chan struct{}
	network network // set once done is closed
}

// noteUnreachable tells operators early of the unreachable servers of a long move. It asks about each server once.
func (w *stepWorker) noteUnreachable(ctx context.Context) error {
	if w.networkCheck != nil {
		return w.collectNetworkCheck(ctx)
	}
	if w.task.Kind != fsm.StepMove || time.Since(w.began) < portTimeout || time.Since(w.reachabilityNotedAt) < portTimeout {
		return nil
	}

	due := slices.DeleteFunc(w.arrivedRecords(), func(record fsm.RunServer) bool {
		return w.reachabilityNoted[record.ID] || time.Since(w.byID[record.ID].progressAt) < portTimeout
	})
	for _, record := range due {
		w.reachabilityNoted[record.ID] = true
	}

	// Ask Neutron in the background. A later round collects the answer.
	ctx, cancel := context.WithCancel(ctx)
	check := &networkCheck{records: due, ids: w.runningServers(due), cancel: cancel, done: make(chan struct{})}
	w.networkCheck = check
	go func() {
		defer close(check.done)
		check.network = readServersNetwork(ctx, w.Compute, check.ids)
	}()
	return nil
}

// collectNetworkCheck records the unreachable servers once Neutron has answered.
func (w *stepWorker) collectNetworkCheck(ctx context.Context) error {
	check := w.networkCheck
	select {
	case <-check.done:
	default:
		return nil
	}
	w.stopNetworkCheck()
	w.reachabilityNotedAt = time.Now()

	found := w.judgeServers(&check.network, check.ids, check.records)
	run, _ := w.state.Run(w.run.ID)
	unreachable := slices.DeleteFunc(check.records, func(record fsm.RunServer) bool {
		current, _ := run.Server(record.ID)
		return !found[record.ID].unreachable || current != record
	})
	return w.recordReachability(ctx, unreachable, found)
}

// stopNetworkCheck ends the check, if there is one, and waits for it.
func (w *stepWorker) stopNetworkCheck() {
	if check := w.networkCheck; check != nil {
		check.cancel()
		<-check.done
		w.networkCheck = nil
	}
}

// verifyReachability ends a move. It checks all servers that have arrived, also in earlier attempts, and returns
// an error if one cannot be reached.
func (w *stepWorker) verifyReachability(ctx context.Context) error {
	records := w.arrivedRecords()
	began := time.Now()
	found := w.checkReachability(ctx, records)
	took := time.Since(began)

	// Check again the servers whose problem may be temporary, until the time allowed for that problem is over.
	for {
		pending := slices.DeleteFunc(slices.Clone(records), func(record fsm.RunServer) bool {
			return time.Since(began) >= found[record.ID].gracePeriod
		})
		if len(pending) == 0 {
			break
		}

		if err := pause(ctx, max(reachabilityPause, took)); err != nil {
			return err
		}
		var due []*trackedServer
		for _, record := range pending {
			due = append(due, w.byID[record.ID])
		}
		w.pollServers(ctx, due) // an owner may stop or move a server meanwhile; without Nova, its last state counts
		w.finishJobs()

		again := w.checkReachability(ctx, pending)
		for _, record := range pending {
			found[record.ID] = again[record.ID].mergedWith(found[record.ID])
		}
	}

	if err := w.recordReachability(ctx, records, found); err != nil {
		return err
	}

	// A server that has not been recovered matters more than an unreachable one, and already makes the step
	// fail.
	run, _ := w.state.Run(w.run.ID)
	unreachable := slices.DeleteFunc(records, func(record fsm.RunServer) bool { return !found[record.ID].unreachable })
	isUnrecovered := func(record fsm.RunServer) bool { return !record.State.Settled() }
	if len(unreachable) == 0 || slices.ContainsFunc(run.Servers, isUnrecovered) {
		return nil
	}
	first := unreachable[0]
	return fmt.Errorf("%s: %s", describeServers(cmp.Or(first.Name, first.ID), len(unreachable)), found[first.ID].problem)
}

// mergedWith combines the finding with an earlier one. An unreachable server stays so if the new check has failed.
func (r reachability) mergedWith(earlier reachability) reachability {
	if earlier.unreachable && r.problem != "" && !r.unreachable {
		r.unreachable = true
		r.problem = "the instance was unreachable at the last check; " + r.problem
	}
	return r
}

// arrivedRecords returns the run's records of the servers that need no further move.
func (w *stepWorker) arrivedRecords() []fsm.RunServer {
	run, _ := w.state.Run(w.run.ID)
	return slices.DeleteFunc(slices.Clone(run.Servers), func(record fsm.RunServer) bool {
		hasArrived := record.State == fsm.ServerFollowed || record.State == fsm.ServerCurrent
		return !hasArrived || w.byID[record.ID] == nil
	})
}

// recordReachability commits the findings that differ from the records.
func (w *stepWorker) recordReachability(ctx context.Context, records []fsm.RunServer, found map[string]reachability) error {
	if err := ctx.Err(); err != nil { // it may have cut the check short
		return err
	}

	var changed []fsm.RunServer
	for _, old := range records {
		record := old
		problems := []string{found[old.ID].problem}
		t := w.byID[old.ID]
		if old.Problem != "" {
			work := cmp.Or(remainingWork(&old), remainingWork(&t.RunServer)) // a record from before log format 7 lacks it
			problems = append(problems, work, w.foreignVolumeNote(&t.server, old))
		}
		problems = append(problems, w.failingHostNote(t))
		problems = slices.DeleteFunc(problems, func(text string) bool { return text == "" })
		record.Problem = fmt.Sprintf("%.1000s", strings.Join(problems, "; "))
		record.Unreachable = found[old.ID].unreachable
		if record != old {
			changed = append(changed, record)
		}
	}

	err := w.reportRecords(ctx, ownRun, changed)
	w.refreshState()
	return err
}

// checkReachability asks Neutron about all running servers together, and returns the findings by server.
func (w *stepWorker) checkReachability(ctx context.Context, records []fsm.RunServer) map[string]reachability {
	ids := w.runningServers(records)
	n := readServersNetwork(ctx, w.Compute, ids)
	return w.judgeServers(&n, ids, records)
}

// runningServers returns the ids of the servers that should be reachable.
func (w *stepWorker) runningServers(records []fsm.RunServer) (ids []string) {
	for _, record := range records {
		s := &w.byID[record.ID].server
		if s.HasPorts && s.running() && (record.Unreachable || !w.hostDown(s.Host)) {
			ids = append(ids, record.ID)
		}
	}
	return ids
}

// readServersNetwork reads the agents, and the ports and gateways of some servers.
func readServersNetwork(ctx context.Context, nova Compute, ids []string) network {
	if len(ids) == 0 {
		return network{}
	}
	n := readNetwork(ctx, nova)
	if n.checker != nil {
		portsCtx, cancel := withPortTimeout(ctx, len(ids))
		_, n.err = n.addPorts(portsCtx, ids)
		cancel()
		n.readGateways(ctx)
	}
	return n
}

// judgeServers returns the findings by server. Ids names the records about which Neutron was asked.
func (w *stepWorker) judgeServers(n *network, ids []string, records []fsm.RunServer) map[string]reachability {
	found := map[string]reachability{}
	if n.checker == nil && n.err == nil { // the cloud has no Neutron, or no server runs
		return found
	}
	gateways := map[string]reachability{} // by port
	for _, id := range ids {
		found[id] = w.judgeReachability(n, &w.byID[id].server, gateways)
	}
	for _, record := range records {
		found[record.ID] = found[record.ID].mergedWith(reachability{unreachable: record.Unreachable})
	}
	return found
}

// judgeReachability returns the worst finding for a server. The map judged caches the findings by gateway port.
func (w *stepWorker) judgeReachability(n *network, s *Server, judged map[string]reachability) reachability {
	if n.err != nil {
		return notChecked("ports", n.err, "openstack port list --server "+s.ID)
	}
	for _, port := range n.ports[s.ID] {
		isConnected := port.Status == portActive && (port.Host == s.Host || s.Task != "") // a task may be moving it
		if port.Enabled && !isConnected {
			return unreachable("Neutron has not activated its port " + port.ID + " on compute host " + s.Host +
				": start the agent that `openstack network agent list --host " + s.Host + "` shows as dead, or else check the port's binding")
		}
	}

	if n.routing.err != nil {
		return notChecked("routers", n.routing.err, "openstack port list --long --device-owner network:router_gateway")
	}
	var worst reachability
	for _, g := range n.gatewaysOf(s.ID) {
		if _, ok := judged[g.Port]; !ok {
			judged[g.Port] = w.gatewayReachability(n, g)
		}
		if worst.problem == "" || (judged[g.Port].unreachable && !worst.unreachable) {
			worst = judged[g.Port]
		}
	}
	return worst
}

func unreachable(cause string) reachability {
	return reachability{problem: "it runs, but " + cause, unreachable: true, gracePeriod: portTimeout}
}

func notChecked(what string, err error, command string) reachability {
	found := reachability{problem: fmt.Sprintf("the instance runs, but its %s were not checked (%.400v): see `%s`", what, err, command)}
	if !errors.Is(err, ErrRefused) && !errors.Is(err, errPortsHidden) {
		found.gracePeriod = checkTimeout
	}
	return found
}

// gatewayReachability judges a gateway by the agent on its host. The port itself stays ACTIVE when that host is lost.
func (w *stepWorker) gatewayReachability(n *network, g *Gateway) reachability {
	subject := "the gateway of its router " + g.Router
	agent := n.gatewayAgentOn(g.Host)
	switch {
	case g.Host == "" && g.Status == portActive: // the driver does not tell its host
		return reachability{}
	case g.Host == "":
		return unreachable(subject + " is on no host: " + w.takeoverRemedy(n, g))
	case agent == nil, !agent.Alive, w.hostLost(g.Host) && !w.hosts.alive[g.Host]:
		return unreachable(subject + " stays on host " + g.Host + ", which is down: " + w.outdatedHostNote(n) + w.takeoverRemedy(n, g))
	case g.Status != portActive:
		return unreachable(subject + " is " + g.Status + " on host " + g.Host + ": see `openstack port show " + g.Port + "`, and the log of that host's agent")
	case w.mayBeLost(agent):
		problem := "the instance runs, but " + subject + " is on host " + g.Host + ", which has sent no heartbeat since the failover: " +
			"see `openstack network agent show " + agent.ID + "`"
		return reachability{problem: problem, gracePeriod: agentTimeout}
	}
	return reachability{}
}

// outdatedHostNote precedes a remedy that would interrupt a gateway that works. Only one of Neutron's processes
// hears that OVN has moved a gateway, and it may have been lost with the site. Nothing corrects the port later.
func (w *stepWorker) outdatedHostNote(n *network) string {
	if !n.usesOVN {
		return ""
	}
	return "if the instance answers from outside, Neutron has missed the move, so run `lockstep history runs skip " + w.run.ID + "`; otherwise "
}

// mayBeLost reports whether an agent that Neutron calls alive may have been lost with the site.
func (w *stepWorker) mayBeLost(agent *Agent) bool {
	cl, _ := w.state.Cluster(w.Cluster)
	f, _ := w.state.Failover(cl.Failover)
	silentSinceFailover := agent.Silent > 0 && agent.Silent >= time.Since(f.RequestedAt.Time())-heartbeatRounding
	return f.Mode == fsm.Forced && silentSinceFailover && w.locate(agent) != elsewhere
}

// takeoverRemedy says how another host takes a gateway over.
func (w *stepWorker) takeoverRemedy(n *network, g *Gateway) string {
	target := w.routes[w.Cluster].toName()
	spares := slices.DeleteFunc(n.eligibleAgents(g), func(a *Agent) bool { return !a.Alive || a.Host == g.Host || w.hostLost(a.Host) })
	slices.SortStableFunc(spares, func(a, b *Agent) int { return cmp.Compare(a.Silent, b.Silent) })
	lost := n.gatewayAgentOn(g.Host)
	switch {
	case !n.usesOVN && len(spares) == 0:
		return "start an L3 agent at " + target + inZones(g)
	case !n.usesOVN && lost != nil:
		return "run `openstack network agent remove router --l3 " + lost.ID + " " + g.Router + "` and `" + addRouterCommand(spares[0], g) + "`"
	case !n.usesOVN:
		return "run `" + addRouterCommand(spares[0], g) + "`"
	case len(spares) == 0:
		return startChassisRemedy(g, target)
	case lost != nil: // Neutron then assigns its gateways to other chassis
		return "if that host is powered off, run `openstack network agent delete " + lost.ID + "`"
	}
	return "stop and start ovn-controller on host " + spares[0].Host + ", so that Neutron assigns the gateway again"
}
