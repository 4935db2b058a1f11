package advice

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Servers counts the instances of a run by their state, as in "18 followed, 2 failed".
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

// CountServers is [Servers] for instances that may come from several runs.
func CountServers(servers []client.RunServer) string {
	counts := map[string]int{}
	for _, s := range servers {
		counts[s.State]++
	}
	return Servers(client.Run{Counts: counts})
}

// Unfollowed counts the instances that a run has not recovered, except those that the operator has excluded.
func Unfollowed(r client.Run) int {
	n := r.Counts[client.ServerStopping] + r.Counts[client.ServerStopped] +
		r.Counts[client.ServerMoving] + r.Counts[client.ServerFailed]
	if Switched(r) { // otherwise these work as before
		n += r.Counts[client.ServerWaiting] + r.Counts[client.ServerBlocked]
	}
	return n
}

// Server describes an instance's progress in a run in one word. More has the details.
func Server(s client.RunServer) Sentence {
	level := Busy
	more := ""
	switch s.State {
	case client.ServerWaiting:
		level = Unknown
	case client.ServerFollowed:
		level = Good
		more = join(" on ", "runs", s.NewHost)
		if !s.Running {
			more = "stays stopped"
		}
		if s.StaysOff {
			more = "stays off, as its owner has asked"
		}
	case client.ServerCurrent:
		level = Good
		more = "needs no new connection"
	case client.ServerRestarted:
		level = Good
		more = "is back where it was"
	case client.ServerLeft:
		level = Warn
		more = "keeps its old connection"
	case client.ServerBlocked, client.ServerFailed:
		level = Bad
	}

	if s.Problem != "" {
		more = s.Problem
	}

	switch {
	case s.Unreachable:
		return Sentence{Level: Bad, Text: "unreachable", More: more}
	case s.Problem != "" && level == Good: // it runs, but may not be reachable
		level = Warn
	}
	return Sentence{Level: level, Text: s.State, More: more}
}

// PlannedServer says in one word what would become of an instance. More has its blockers or doubts, or else
// its losses.
func PlannedServer(s client.PlannedServer) Sentence {
	notes := slices.Concat(s.Obstacles, s.Doubts)
	more := ""
	if len(notes) == 0 {
		notes = s.Losses
	}
	for _, n := range notes {
		more = join("; ", more, n.Message)
	}
	levels := map[string]Level{
		client.ServerFollows: Good,
		client.ServerCurrent: Good,
		client.ServerUnknown: Warn,
		client.ServerLeft:    Warn,
		client.ServerBlocked: Bad,
	}
	return Sentence{Level: levels[s.Outlook], Text: s.Outlook, More: more}
}

// ServerPlan summarizes the dry run of an instance recovery.
func ServerPlan(p client.ServerPlan) Sentence {
	if len(p.Servers) == 0 {
		return say(Good, "No Nova instance uses %s.", p.Cluster)
	}

	n := countByReadiness(p)
	level := Good
	total := explain.Count(len(p.Servers), "instance")
	parts := []string{fmt.Sprintf("%d of %s would be recovered", n[client.ServerFollows], total)}
	for _, other := range []string{client.ServerCurrent, client.ServerUnknown, client.ServerLeft, client.ServerBlocked} {
		if n[other] > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n[other], other))
		}
	}
	if n[client.ServerUnknown]+n[client.ServerLeft]+n[client.ServerBlocked]+len(p.Warnings) > 0 {
		level = Warn
	}

	text := strings.Join(parts, ", ") + "."
	if p.Target != "" {
		text = fmt.Sprintf("In a %s failover to %s, %s", p.Mode, p.SiteName(p.Target), text)
	}

	more := describeAssumptions(p)
	if p.Age != "" {
		more = join(" ", "This uses data from the node's inventory that is up to "+p.Age+" old.", more)
	}
	return Sentence{Level: level, Text: text, More: more}
}

// describeAssumptions says what a plan takes for granted, and which command does just that.
func describeAssumptions(p client.ServerPlan) string {
	if p.Target == "" || len(p.With)+len(p.AssumedLost) == 0 {
		return ""
	}
	text := ""
	command := "lockstep failover " + p.Cluster + " " + p.SiteLabel(p.Target) + " --instances"
	if len(p.With) > 0 {
		text = "a failover together with " + strings.Join(p.With, ", ")
		command = "lockstep failover --site " + p.SiteLabel(p.From) + " --instances"
	}
	if n := len(p.AssumedLost); n > 0 {
		text = join(", and ", text, fmt.Sprintf("the loss of %s at %s", explain.Count(n, "compute host"), p.SiteName(p.From)))
		command += " --hosts-off"
	}
	if p.Mode == client.Planned || p.Target == fsm.DefaultBackendID { // a failback is planned by default
		command += " --mode " + p.Mode
	}
	return fmt.Sprintf("That assumes %s, as in: %s", text, command)
}

func countByReadiness(p client.ServerPlan) map[string]int {
	n := map[string]int{}
	for _, s := range p.Servers {
		n[s.Outlook]++
	}
	return n
}

// ServerPlanSteps returns what to change so that all instances can be recovered.
func ServerPlanSteps(p client.ServerPlan) (steps []Step) {
	// Mistakes in the request.
	for _, host := range p.UnknownHosts {
		steps = append(steps, Step{
			Code: "unknown_host", Level: Bad,
			Summary: fmt.Sprintf("--lost-host %q is not a compute host", host),
			Task:    Task{Kind: taskListHosts},
			Note:    "to see the names",
		})
	}
	for _, name := range p.UnknownLeave {
		steps = append(steps, Step{
			Code: "unknown_instance", Level: Bad,
			Summary: fmt.Sprintf("--leave %q matches no instance, or several", name),
			Action:  "give the id of the instance",
		})
	}

	// Blockers.
	if len(p.DownHosts) > 0 {
		steps = append(steps, Step{
			Code: "host_may_run", Level: Bad,
			Summary: "Nova counts " + strings.Join(p.DownHosts, ", ") + " as down, but the guests there may still run",
			Action: "bring it back up in Nova, or make sure that the power is off and add --lost-host " +
				strings.Join(p.DownHosts, ","),
		})
	}
	if p.Target != "" && p.Mode == client.Planned && countByReadiness(p)[client.ServerBlocked] > 0 {
		steps = append(steps, Step{
			Code: "instance_blocked", Level: Bad,
			Summary: "a blocked instance prevents a planned failover",
			Action:  "remove its blockers, or add --leave INSTANCE, which may then lose writes",
		})
	}

	// Problems that do not stop the run.
	for _, w := range p.Warnings {
		steps = append(steps, Step{Code: Code(w.Code), Level: Warn, Summary: w.Message}) // it ends with its remedy
	}
	if n := len(p.Others); n > 0 {
		steps = append(steps, Step{
			Code: "other_consumers", Level: Warn,
			Summary: "Nova does not know " + explain.Count(n, "other consumer") + " of these volumes",
			Task:    Task{Kind: TaskListConnections},
			Note:    "to get the new connections after a failover",
		})
	}
	return steps
}

// ServerStakes returns the risks of a run, for the confirmation prompt. source names the site that the instances leave.
func ServerStakes(o client.RunOptions, source string) (lines []string) {
	if o.Servers {
		lines = append(lines, "Each running instance is stopped, and boots again when it is recovered.")
	}
	if o.HostsOff {
		lines = append(lines, "All compute hosts of "+cmp.Or(source, "the former primary")+" must be powered off, or their instances run twice.")
	}
	if len(o.LostHosts) > 0 {
		lines = append(lines, "These hosts must be powered off, or their instances run twice: "+strings.Join(o.LostHosts, ", ")+".")
	}
	if o.OldDisksRemoved {
		lines = append(lines, "Nova's old disks must have been removed, or instances start on outdated data.")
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
