package advice

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Servers counts the servers of a run by their state, as in "18 followed, 2 failed".
func Servers(r client.Run) (text string) {
	for _, state := range []string{
		client.ServerFollowed, client.ServerRestarted, client.ServerCurrent, client.ServerLeft, client.ServerMoving,
		client.ServerStopped, client.ServerStopping, client.ServerWaiting, client.ServerBlocked, client.ServerFailed,
	} {
		if n := r.Counts[state]; n > 0 {
			text = join(", ", text, fmt.Sprintf("%d %s", n, state))
		}
	}
	return text
}

// Unfollowed counts the servers that a run has not made work, except those that the operator has left.
func Unfollowed(r client.Run) int {
	n := r.Counts[client.ServerStopping] + r.Counts[client.ServerStopped] + r.Counts[client.ServerMoving] + r.Counts[client.ServerFailed]
	if Switched(r) { // otherwise these work as before
		n += r.Counts[client.ServerWaiting] + r.Counts[client.ServerBlocked]
	}
	return n
}

// Server says in one word how far a server of a run is. More has the details.
func Server(s client.RunServer) Sentence {
	level, more := Busy, ""
	switch s.State {
	case client.ServerWaiting:
		level = Unknown
	case client.ServerFollowed:
		level, more = Good, join(" on ", "runs", s.NewHost)
		if !s.Running {
			more = "stays stopped"
		}
	case client.ServerCurrent:
		level, more = Good, "needs no new connection"
	case client.ServerRestarted:
		level, more = Good, "is back where it was"
	case client.ServerLeft:
		level, more = Warn, "keeps its old connection"
	case client.ServerBlocked, client.ServerFailed:
		level = Bad
	}
	if s.Problem != "" {
		more = s.Problem
	}
	return Sentence{Level: level, Text: s.State, More: more}
}

// PlannedServer says in one word what would become of a server. More has its obstacles or doubts, or else its losses.
func PlannedServer(s client.PlannedServer) Sentence {
	notes, more := slices.Concat(s.Obstacles, s.Doubts), ""
	if len(notes) == 0 {
		notes = s.Losses
	}
	for _, n := range notes {
		more = join("; ", more, n.Message)
	}
	levels := map[string]Level{client.ServerFollows: Good, client.ServerCurrent: Good, client.ServerUnknown: Warn, client.ServerLeft: Warn, client.ServerBlocked: Bad}
	return Sentence{Level: levels[s.Outlook], Text: s.Outlook, More: more}
}

// ServerPlan sums up what would become of the servers.
func ServerPlan(p client.ServerPlan) Sentence {
	if len(p.Servers) == 0 {
		return say(Good, "No Nova instance uses %s.", p.Cluster)
	}
	n := outlooks(p)
	level, text := Good, fmt.Sprintf("%d of %s would be recovered", n[client.ServerFollows], explain.Count(len(p.Servers), "instance"))
	for _, other := range []string{client.ServerCurrent, client.ServerUnknown, client.ServerLeft, client.ServerBlocked} {
		if n[other] > 0 {
			text += fmt.Sprintf(", %d %s", n[other], other)
		}
	}
	if n[client.ServerUnknown]+n[client.ServerLeft]+n[client.ServerBlocked]+len(p.Warnings) > 0 {
		level = Warn
	}
	return Sentence{Level: level, Text: text + ".", More: assumptions(p)}
}

// assumptions says what a plan takes for granted, and which command does just that.
func assumptions(p client.ServerPlan) string {
	if p.Target == "" || len(p.With)+len(p.AssumedLost) == 0 {
		return ""
	}
	text, command := "", "lockstep failover "+p.Cluster+" "+p.Target+" --servers"
	if len(p.With) > 0 {
		text, command = "a failover together with "+strings.Join(p.With, ", "), "lockstep failover --site "+p.From+" --servers"
	}
	if n := len(p.AssumedLost); n > 0 {
		text, command = join(", and ", text, fmt.Sprintf("the loss of %s at %s", explain.Count(n, "compute host"), p.From)), command+" --hosts-off"
	}
	if p.Mode == client.Planned {
		command += " --mode planned"
	}
	return fmt.Sprintf("That assumes %s, as in: %s", text, command)
}

func outlooks(p client.ServerPlan) map[string]int {
	n := map[string]int{}
	for _, s := range p.Servers {
		n[s.Outlook]++
	}
	return n
}

// ServerPlanSteps returns what to change so that all servers follow.
func ServerPlanSteps(p client.ServerPlan) (steps []Step) {
	for _, host := range p.UnknownHosts {
		steps = append(steps, Step{
			Level: Bad, Problem: fmt.Sprintf("--lost-host %q is not a compute host", host), Command: "openstack compute service list", Note: "to see the names",
		})
	}
	for _, name := range p.UnknownLeave {
		steps = append(steps, Step{Level: Bad, Problem: fmt.Sprintf("--leave %q matches no instance, or several", name), Action: "give the id of the instance"})
	}
	if len(p.DownHosts) > 0 {
		steps = append(steps, Step{
			Level: Bad, Problem: "Nova counts " + strings.Join(p.DownHosts, ", ") + " as down, but the guests there may still run",
			Action: "bring it back up in Nova, or make sure that the power is off and add --lost-host " + strings.Join(p.DownHosts, ","),
		})
	}
	if p.Target != "" && p.Mode == client.Planned && outlooks(p)[client.ServerBlocked] > 0 {
		steps = append(steps, Step{
			Level: Bad, Problem: "a blocked instance prevents a planned failover", Action: "remove its blockers, or add --leave SERVER, which may then lose writes",
		})
	}
	for _, w := range p.Warnings {
		at := max(strings.LastIndex(w.Message, ": "), 0) // a name before it may have a colon
		steps = append(steps, Step{Level: Warn, Problem: w.Message[:at], Action: strings.TrimPrefix(w.Message[at:], ": ")})
	}
	if n := len(p.Others); n > 0 {
		steps = append(steps, Step{
			Level: Warn, Problem: "Nova does not know " + explain.Count(n, "other consumer") + " of these volumes",
			Command: "lockstep attachment list --stale -o json", Note: "to get the new connections after a failover",
		})
	}
	return steps
}

// ServerStakes returns the risks of a run, which a prompt names before the user confirms.
func ServerStakes(o client.RunOptions) (lines []string) {
	if o.Servers {
		lines = append(lines, "Each running instance is stopped, and boots again when it is recovered.")
	}
	if o.HostsOff {
		lines = append(lines, "All compute hosts of the site that is left must be powered off, or their instances run twice.")
	}
	if len(o.LostHosts) > 0 {
		lines = append(lines, "These hosts must be powered off, or their instances run twice: "+strings.Join(o.LostHosts, ", ")+".")
	}
	if len(o.Leave) > 0 {
		lines = append(lines, "These instances keep their old connections, and may lose writes: "+strings.Join(o.Leave, ", ")+".")
	}
	return lines
}

// LostHosts lists the hosts that an operator has named as lost.
func LostHosts(o client.RunOptions) []string {
	if o.HostsOff {
		return append([]string{"all of the former primary"}, o.LostHosts...)
	}
	return o.LostHosts
}
