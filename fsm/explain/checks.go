package explain

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Words are the finding of a preflight check, for people.
type Words struct {
	Value      string    // the finding in a few words
	Threshold  string    // the values that pass
	Message    string    // the finding, and what to do about it
	MeasuredAt time.Time // zero if the replicated state says so
}

// Finding returns the words for a finding about a failover in a mode.
func Finding(found preflight.Finding, mode fsm.Mode, n Naming) Words {
	switch f := found.(type) {
	case preflight.Request:
		return requestWords(f, n)
	case preflight.Quorum:
		return quorumWords(f, n)
	case preflight.Reach:
		return reachWords(f, n)
	case preflight.Replication:
		w := replicationWords(f, mode)
		w.Message += excludedNote(f.Replicas)
		if f.Earlier {
			w.Message += "; instances that return to an earlier point lose more"
		}
		if g := f.Group; g.ID != "" {
			w.Message = fmt.Sprintf("group %s at %s: %s", cmp.Or(g.Name, g.ID), n.SiteName(g.Site), w.Message)
		}
		return w
	case preflight.Replicas:
		return replicas(f, mode)
	case preflight.Setup:
		return setup(f, n)
	case preflight.Consistency:
		return consistency(f, mode)
	case preflight.StayingPoints:
		return stayingPoints(f)
	case preflight.PointForecast:
		return pointForecast(f)
	case preflight.ZoneChange:
		return zoneChangeWords(f)
	case preflight.Copies:
		return copies(f, mode, n)
	case preflight.BlockedVolumes:
		return blockedVolumes(f)
	case preflight.Problems:
		return readinessWords(f, n)
	case preflight.Members:
		return membersWords(f)
	case preflight.Volumes:
		return volumesWords(f, n)
	case preflight.Attachments:
		return attachmentsWords(f)
	case preflight.Backups:
		return backups(f, n)
	case preflight.Migrations:
		return migrations(f)
	case preflight.KeyReport:
		return keys(f)
	case preflight.Steps:
		return stepsWords(f)
	case preflight.Compliance:
		return promise(f, n)
	}
	return Words{}
}

func requestWords(r preflight.Request, n Naming) Words {
	w := Words{Value: "accepted", Threshold: "accepted", Message: "the request is valid"}
	switch {
	case r.Refused != nil:
		w.Value = "refused"
		w.Message = NamedError(r.Refused, n)
	case r.Idle:
		w.Message = fmt.Sprintf("%s is already the active site: nothing would change", n.SiteName(r.To))
	}
	return w
}

func readinessWords(problems preflight.Problems, n Naming) Words {
	var reasons []string
	for _, p := range problems {
		reasons = append(reasons, NamedError(p.Err, n))
	}
	return Words{Value: strconv.Itoa(len(problems)), Threshold: "0 problems", Message: strings.Join(reasons, "; ")}
}

func quorumWords(q preflight.Quorum, n Naming) Words {
	able := q.Votes.Able()
	all := len(q.Votes)
	needed := q.Votes.Needed()
	message := fmt.Sprintf("%d of %s %s up, %s needed", able, Count(all, "voter"), agree(able, "is", "are"), subject(needed, "is", "are"))
	if q.Fragile != "" {
		message = fmt.Sprintf("if the nodes at %s are lost, too, %s: the failover stops until they return",
			n.SitePhrase(q.Fragile), message)
	}
	return Words{Value: strconv.Itoa(able), Threshold: fmt.Sprint("at least ", needed), Message: message}
}

func reachWords(r preflight.Reach, n Naming) Words {
	w := Words{Value: "reached", Threshold: "reached", Message: "the members reach the target", MeasuredAt: r.At}
	switch {
	case r.NoExecutor != nil:
		w.Value = "no executor"
		w.Message = NamedRefusal(r.NoExecutor, n)
	case r.Unreached != nil:
		w.Value = "not reached"
		w.Message = NamedError(r.Unreached, n)
	}
	return w
}

func replicationWords(r preflight.Replication, mode fsm.Mode) Words {
	lag := ShownLag(r.Lag)
	w := Words{Value: cmp.Or(Lag(r.LossLag()), "unknown"), Threshold: fmt.Sprint("replicating, less than ", preflight.LongLag, " behind"), MeasuredAt: r.At}
	lacks, _ := r.Lacks()

	switch {
	case (r.Health == preflight.Unmeasured || r.Health == preflight.Stale) && r.Contact.LagKnown:
		w.MeasuredAt = r.Contact.At.Time()
		w.Message = fmt.Sprintf("no member has a recent measurement; the target was up to %s behind at the last contact: a forced failover may lose those writes, and any since",
			ShownLag(time.Duration(r.Contact.LagMS)*time.Millisecond))
	case r.Health == preflight.Unmeasured:
		w.Message = "no member has measured the target yet, so it is unknown what would be lost"
	case r.Health == preflight.Stale:
		w.Message = fmt.Sprintf("the last measurement is %s old, so it is unknown what would be lost", r.Age.Round(time.Second))
	case r.SourceLost && r.Reachable && lacks >= 0 && (r.Contact.LagKnown || r.Replicas.Excluded() > 0):
		w.Value = Lag(lacks)
		w.Message = fmt.Sprintf("the target was %s behind when the active site last worked: a forced failover loses those writes, and any that instances have made there since", ShownLag(lacks))
	case r.Health == preflight.Untold:
		w.Message = "the driver cannot tell whether the target is replicating: check the storage to see what would be lost"
	case r.Health == preflight.Broken && r.Lag < 0:
		w.Message = "the target is not replicating: " + whyBroken(r.Measurement)
	case r.Health == preflight.Broken:
		w.Message = fmt.Sprintf("the target is not replicating, and is %s behind: %s", lag, whyBroken(r.Measurement))
	case r.Lag < 0:
		w.Message = "the target is replicating, but the driver does not know how far it is behind: a forced failover loses that, and a planned one waits for it"
	case r.Lag >= preflight.LongLag:
		w.Message = fmt.Sprintf("the target is replicating, but is %s behind: a forced failover loses that, and a planned one waits for it", lag)
	case mode == fsm.Forced && r.HasPoints():
		w.Message = fmt.Sprintf("the target is replicating, %s behind; with recovery points, the writes of the last %s may be lost", lag, ShownLag(r.LossLag()))
	case mode == fsm.Forced:
		w.Message = fmt.Sprintf("the target is replicating; the writes of the last %s may be lost", lag)
	default:
		w.Message = fmt.Sprintf("the target is replicating, %s behind; a switchover copies that first", lag)
	}
	return w
}

// excludedNote says which replicas a lag does not cover. The report may be nil.
func excludedNote(r *preflight.ReplicaReport) string {
	switch {
	case r.Excluded() == 0:
		return ""
	case r.Replicating == 0:
		return " (every replica is broken or syncing, and may be further behind)"
	}
	return fmt.Sprintf(" (not counting %s)", Count(r.Excluded(), "broken or syncing replica"))
}

func whyBroken(m preflight.Measurement) string { return cmp.Or(m.Error, "the site is unreachable") }

func membersWords(m preflight.Members) Words {
	follow := m.All - len(m.Absent)
	w := Words{Value: strconv.Itoa(follow), Threshold: fmt.Sprint("all ", m.All), Message: fmt.Sprintf("all %d switch", m.All)}
	switch {
	case len(m.Absent) > 0:
		w.Message = fmt.Sprintf("%d of %d %s, without %s", follow, m.All, agree(follow, "switches", "switch"), m.Absent)
	case m.All == 1:
		w.Message = "the only member switches"
	}
	return w
}

// maxGroups bounds how many groups a finding names.
const maxGroups = 5

func volumesWords(v preflight.Volumes, n Naming) Words {
	outcomes := subject(v.Follow, "fails over", "fail over")
	if v.Broken > 0 {
		outcomes += fmt.Sprintf(", %d with a broken replica may not", v.Broken)
	}
	if v.Unreadable > 0 {
		outcomes += ", " + subject(v.Unreadable, "stays", "stay") + " pending until the target's storage is repaired"
	}
	if v.Unreplicated > 0 {
		outcomes += ", " + subject(v.Unreplicated, "stays because it is", "stay because they are") + " not replicated"
	}
	if v.Missed > 0 {
		outcomes += ", " + subject(v.Missed, "stays", "stay") + " at the site that an earlier failover has left"
	}
	if v.Uncopied > 0 {
		outcomes += fmt.Sprintf(", %d created since the last sync may have no replica", v.Uncopied)
	}

	parts := []string{outcomes}
	for _, g := range v.TakenAlong[:min(len(v.TakenAlong), maxGroups)] {
		parts = append(parts, fmt.Sprintf("group %s leaves %s, where it has its newest data",
			cmp.Or(g.Name, g.ID), n.SiteName(g.Site)))
	}
	if more := len(v.TakenAlong) - maxGroups; more > 0 {
		parts = append(parts, fmt.Sprintf("so do %d more", more))
	}
	return Words{Value: strconv.Itoa(v.Stay()), Threshold: "0 stay", Message: strings.Join(parts, "; ")}
}

func attachmentsWords(a preflight.Attachments) Words {
	var outcomes []string
	if a.Writers > 0 {
		outcomes = append(outcomes, Count(a.Writers, "client")+" would keep running and lose the last writes, which needs your consent")
	}
	if a.Cut > 0 {
		outcomes = append(outcomes, fmt.Sprintf("%d lose their volume, because it stays", a.Cut))
	}
	switch {
	case a.Reconnect == 0:
	case a.Follow:
		outcomes = append(outcomes, fmt.Sprintf("%d must reconnect, which the run does only for Nova instances", a.Reconnect))
	case a.Nova:
		outcomes = append(outcomes, fmt.Sprintf("%d must reconnect afterwards; to recover Nova instances, use --instances", a.Reconnect))
	default:
		outcomes = append(outcomes, fmt.Sprintf("%d must reconnect afterwards; to list them, type: lockstep volume attachment list --stale", a.Reconnect))
	}
	return Words{Value: strconv.Itoa(a.Reconnect + a.Cut), Threshold: "0 connected", Message: cmp.Or(strings.Join(outcomes, "; "), "no instance is connected")}
}

func stepsWords(s preflight.Steps) Words {
	parts := []string{strings.Join(s.Names, ", ")}
	if len(s.Fenced) > 0 {
		const maxNamed = 5
		hosts := listOf(s.Fenced[:min(len(s.Fenced), maxNamed)], len(s.Fenced), "host")
		parts = append(parts, "guards power off every instance with a replicated volume of any cluster on "+hosts+
			": if the site is healthy, use a planned failover")
	}
	if len(s.Unable) > 0 {
		parts = append(parts, fmt.Sprintf("no member that is up can run %s: start a node that has the hook, or openstack.nova for instances", strings.Join(s.Unable, ", ")))
	}
	if len(s.Missing) > 0 {
		parts = append(parts, fmt.Sprintf("a hook is missing on %s, or cannot start: to see why, read the log there, or type there: lockstep config validate CONFIG", strings.Join(s.Missing, ", ")))
	}
	return Words{Value: strconv.Itoa(len(s.Names) - len(s.Unable)), Threshold: fmt.Sprint("all ", len(s.Names)), Message: strings.Join(parts, "; ")}
}
