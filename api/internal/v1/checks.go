package v1

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// verdict is the result of one check of a plan.
type verdict string

const (
	passed  verdict = "ok"
	warning verdict = "warning" // the failover would start, but the operator should know this
	failed  verdict = "failed"  // the failover would be refused
)

// check is one thing that decides how a failover would go.
type check struct {
	Name       string     `json:"name"`
	Result     verdict    `json:"result"`
	Value      string     `json:"value"`       // what was found, in a few words
	Threshold  string     `json:"threshold"`   // the values that pass
	Message    string     `json:"message"`     // what was found, and what to do about it
	MeasuredAt *time.Time `json:"measured_at"` // null if the replicated state says so

	stake string // what is lost besides the result; the plan's version changes with it
}

// found returns a check that has passed so far.
func found(name string, value any, threshold, message string) check {
	return check{Name: name, Result: passed, Value: fmt.Sprint(value), Threshold: threshold, Message: message}
}

const accepted = "accepted"

func checkRequest(refused error) check {
	c := found("request", accepted, accepted, "the deployment accepts it")
	if refused != nil {
		c.Result, c.Value, c.Message = failed, "refused", explain.Error(refused)
	}
	return c
}

// CountVotes returns the number of all voters, of those that are up, and of those that are
// up at each site of the nodes.
func CountVotes(peers []Peer) (voters, up int, at map[string]int) {
	at = map[string]int{}
	for _, p := range peers {
		at[p.Site] += 0
		if p.Voter {
			voters++
		}
		if p.Voter && p.Alive {
			up++
			at[p.Site]++
		}
	}
	delete(at, "") // nodes without a site
	return voters, up, at
}

// checkQuorum tells whether a leader remains. A forced failover presumes a site lost, and
// the nodes there may be lost with it. If no node names that site, it may be any of theirs
// but the target.
func checkQuorum(p planView, peers []Peer) check {
	voters, up, at := CountVotes(peers)
	needed := voters/2 + 1
	c := found("quorum", up, fmt.Sprint("at least ", needed), fmt.Sprintf("%d of %d voters are up, %d are needed", up, voters, needed))
	if lost, named := at[p.From]; named {
		at = map[string]int{p.From: lost}
	}
	for _, site := range slices.Sorted(maps.Keys(at)) {
		if left := up - at[site]; p.Mode == fsm.Forced && site != p.Target && left < needed {
			c.Result, c.Value = warning, fmt.Sprint(left)
			c.Message = fmt.Sprintf("if the nodes at site %s are lost, too, %d of %d voters are up, and %d are needed: the failover stops until they return", site, left, voters, needed)
			break
		}
	}
	return c
}

// checkReach tells whether a member can execute the failover. A forced one may begin while
// the target is out of reach, but not if no member belongs there.
func (t viewContext) checkReach(p planView, unreachable error) check {
	c := found("reach", "reached", "reached", "the members reach the target")
	c.MeasuredAt = &t.now
	if unreachable != nil {
		c.Message, c.Value, c.Result = unreachable.Error(), "not reached", warning
		if p.Mode == fsm.Planned {
			c.Result = failed
		}
	}
	if never := t.NoExecutor(p.Cluster, p.Target); never != nil {
		c.Message, c.Value, c.Result = explain.Refusal(never), "no executor", failed
	}
	return c
}

// StaleAfter is the age at which a measurement of a replication target no longer counts. A
// member measures every two seconds, and a driver may take ten.
const StaleAfter = 30 * time.Second

// longLag is the lag from which a plan warns. The alert LockstepLagHigh has the same.
const longLag = 5 * time.Minute

// checkReplication says what a forced failover would lose.
func (t viewContext) checkReplication(p planView) check {
	c := found("replication", "unknown", fmt.Sprint("follows, less than ", longLag, " behind"), "no member has measured the target yet, so it is unknown what would be lost")
	c.Result = warning
	for _, r := range t.replication(p.Cluster) {
		if r.BackendID != p.Target {
			continue
		}
		c.MeasuredAt = &r.At
		lag := lagText(r.Lag)
		c.Value = cmp.Or(lag, c.Value)
		age := t.now.Sub(r.At)
		switch {
		case age > StaleAfter:
			c.Message = fmt.Sprintf("the last measurement is %s old, so it is unknown what would be lost", age.Round(time.Second))
		case r.Untold:
			c.Message = "the driver cannot tell whether the target follows: look at the storage to see what would be lost"
		case !r.Reachable || !r.Healthy:
			c.Message = "the target does not follow"
			if r.Lag >= 0 {
				c.Message += ", and is " + lag + " behind"
			}
			c.Message += ": " + cmp.Or(r.Error, "it does not answer")
		case r.Lag < 0:
			c.Message = "the target follows, but the driver does not know how far it is behind: a forced failover loses that, and a planned one waits for it"
		case r.Lag >= longLag:
			c.Message = fmt.Sprintf("the target follows, but is %s behind: a forced failover loses that, and a planned one waits for it", lag)
		case p.Mode == fsm.Forced:
			c.Result, c.Message = passed, fmt.Sprintf("the target follows; the writes of the last %s may be lost", lag)
		default:
			c.Result, c.Message = passed, fmt.Sprintf("the target follows, %s behind; nothing is lost", lag)
		}
	}
	return c
}

// checkMembers tells which members follow to the target. One that only the site in use fails
// follows, because the failover leaves that site.
func (t viewContext) checkMembers(cluster, target string) check {
	cl, _ := t.Cluster(cluster)
	var behind []string
	all := 0
	for svc := range t.Members(cluster) {
		all++
		leaves := target != cl.ActiveBackendID && svc.Broken() == nil && t.Foreign(svc.Host) == nil
		if is := t.conditionOf(&cl, &svc); is != Current && (is != Failing || !leaves) {
			behind = append(behind, fmt.Sprintf("%s (%s)", svc.Host, is))
		}
	}
	c := found("members", all-len(behind), fmt.Sprint("all ", all), fmt.Sprintf("all %d follow", all))
	if len(behind) > 0 {
		c.stake = strings.Join(behind, ", ")
		c.Result, c.Message = warning, fmt.Sprintf("%d of %d follow, without %s", all-len(behind), all, c.stake)
	}
	return c
}

// checkVolumes returns the checks of the volumes that stay, and of the servers that must
// connect again.
func (t viewContext) checkVolumes(cmd fsm.RequestFailover, target string) (volumes, attachments check) {
	move, connected, stay, cut, missed := 0, 0, 0, 0, 0
	for v := range t.PromotedVolumes(cmd.Cluster, cmd.Group) {
		if v.Missed() && t.elsewhere(v.ID, target) {
			missed++
			continue
		}
		move++
		connected += t.connections(v.ID)
	}
	if cmd.Group == "" {
		for v := range t.LeftBehind(cmd.Cluster, target) {
			stay++
			cut += t.connections(v.ID)
		}
	}
	volumes = found("volumes", stay+missed, "0 stay", fmt.Sprintf("%d follow", move))
	volumes.stake = volumes.Value
	if stay > 0 {
		volumes.Result, volumes.Message = warning, fmt.Sprintf("%s, %d stay because their type is not replicated", volumes.Message, stay)
	}
	if missed > 0 {
		volumes.Result, volumes.Message = warning, fmt.Sprintf("%s, %d stay where an earlier failover has left them", volumes.Message, missed)
	}
	if along := t.takenAlong(cmd, target); along != "" {
		volumes.Result, volumes.Message, volumes.stake = warning, volumes.Message+"; "+along, volumes.stake+along
	}
	return volumes, checkAttachments(connected, cut)
}

// takenAlong names the groups with a site of their own that a failover of their cluster moves.
func (t viewContext) takenAlong(cmd fsm.RequestFailover, target string) string {
	cl, _ := t.Cluster(cmd.Cluster)
	if cmd.Group != "" || target == cl.ActiveBackendID && !cl.Held {
		return ""
	}
	var moved []string
	for _, g := range t.groupsElsewhere(&cl) {
		if g.Site != target {
			moved = append(moved, fmt.Sprintf("group %s leaves %s, where it has its newest data", cmp.Or(g.Name, g.ID), g.Site))
		}
	}
	const most = 5
	if len(moved) > most {
		moved = append(moved[:most], fmt.Sprintf("so do %d more", len(moved)-most))
	}
	return strings.Join(moved, "; ")
}

// elsewhere reports whether a volume was left behind at another site than the target.
func (t viewContext) elsewhere(volume, target string) bool {
	site, lost := t.LostAt(volume)
	return lost && site != target
}

// checkAttachments returns the check of the servers that must connect again, and of those
// whose volumes stay behind.
func checkAttachments(connected, cut int) check {
	c := found("attachments", connected+cut, "0 connected", "no server is connected")
	var fates []string
	if cut > 0 {
		fates = append(fates, fmt.Sprintf("%d lose their volume, because it stays", cut))
	}
	if connected > 0 {
		fates = append(fates, fmt.Sprintf("%d must connect again afterwards; to list them, type: lockstep attachment list --stale", connected))
	}
	if fates != nil {
		c.Result, c.Message, c.stake = warning, strings.Join(fates, "; "), fmt.Sprint(cut)
	}
	return c
}

// connections returns how many servers are connected to a volume.
func (t viewContext) connections(volume string) (n int) {
	for _, a := range t.Attachments(volume) {
		if a.Site != "" {
			n++
		}
	}
	return n
}
