package advice

import (
	"fmt"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func volumesFact(cl client.Cluster) Fact {
	if cl.Coverage == nil {
		fact := uncountedFact(FactVolumes, cl)
		if cl.Volumes > 0 {
			fact.concern = "it is unknown whether its volumes are protected"
		}
		return fact
	}

	// In a busy cluster some volume is always new, so those are no concern.
	n := cl.Coverage.Volumes
	doubtful := n.Unknown - cl.Coverage.Unsynced
	fact := countFact(FactVolumes, n)
	fact.note(doubtful, "unknown")
	fact.note(cl.Coverage.Unsynced, "not synced yet")
	fact.note(n.Exempt, "exempt")
	if IsActiveSiteLost(cl) {
		fact.More = "the active site is lost, so at most a replica is left"
	}
	if age := cl.Coverage.Age; age != "" {
		fact.More = join("; ", fact.More, "counted "+age+" ago")
	}

	switch {
	case n.Unprotected > 0:
		fact.concern = countWithVerb(n.Unprotected, 0) + " not protected"
	case doubtful > 0:
		fact.concern = "it is unknown whether " + countWithVerb(doubtful, 0) + " protected"
	default:
		return fact
	}
	fact.Task = TaskShowProtection.In(cl.Name)
	return fact
}

// instancesFact is no concern for its unknown instances, because only some nodes ask Nova, and only at intervals.
// Nor is it for the unselected ones, which an operator may have left out on purpose.
func instancesFact(cl client.Cluster) Fact {
	if cl.Coverage == nil {
		return uncountedFact(FactInstances, cl)
	}
	n := cl.Coverage.Servers
	fact := countFact(FactInstances, n)
	fact.note(n.Exempt, "exempt")
	if n.Unknown > 0 && n.Protected+n.Unprotected == 0 { // "0 of 1 protected" would contradict a good verdict
		fact.Text = fmt.Sprint(n.Unknown, " not checked yet")
	} else {
		fact.note(n.Unknown, "not confirmed by this node's periodic check yet")
	}

	if age := cl.Coverage.ServersAge; age != "" && n != (client.ProtectionCount{}) {
		fact.More = join("; ", fact.More, "checked with Nova "+age+" ago")
	}
	if n.Unprotected > 0 {
		fact.concern = countWithVerb(0, n.Unprotected) + " not protected"
	}
	if n.Unprotected+n.Unknown > 0 {
		fact.Task = TaskShowProtection.In(cl.Name)
	}

	// Add the instances that have only Nova's own disks, and that no cluster replicates.
	unselected := cl.Coverage.UnselectedServers
	switch {
	case unselected == 0 && cl.Nova && n == client.ProtectionCount{}: // only the periodic check finds the others
		fact.Text = "none with volumes or replicated disks"
		fact.Task = Task{Kind: TaskShowAllProtection}
		return fact
	case unselected == 0:
		return fact
	case n.Protected+n.Unprotected+n.Unknown == 0:
		fact.Text = fmt.Sprintf("%d with only Nova's disks not protected", unselected)
	default:
		fact.Text += fmt.Sprintf(", and %d more with only Nova's disks not protected", unselected)
	}

	if fact.Level != Bad {
		fact.Level = Warn
	}
	fact.Task = Task{Kind: TaskShowAllProtection}
	return fact
}

func uncountedFact(name string, cl client.Cluster) Fact {
	if isLeaderless(cl) {
		return Fact{Name: name, Text: "unknown without a leader"}
	}
	return Fact{Name: name, Text: "not counted yet", Task: TaskShowProtection.In(cl.Name)}
}

func countFact(name string, n client.ProtectionCount) Fact {
	total := n.Protected + n.Unprotected + n.Unknown
	fact := Fact{Name: name, Text: fmt.Sprintf("%d of %d protected", n.Protected, total)}
	switch {
	case total == 0:
		fact.Text = "none to protect"

	case n.Unprotected > 0:
		fact.Level = Warn
	case n.Unknown == 0:
		fact.Level = Good
	}
	if n.Unknown > 0 { // otherwise they are the rest
		fact.note(n.Unprotected, "not protected")
	}
	return fact
}

// note adds a number to the details, unless it is 0.
func (f *Fact) note(count int, words string) {
	if count > 0 {
		f.More = join(", ", f.More, fmt.Sprint(count, " ", words))
	}
}

// staleAttachmentSteps covers the stale attachments that [Following] leaves out, because no run recovers them.
func staleAttachmentSteps(cl client.Cluster) []Step {
	if cl.Coverage == nil || cl.Coverage.StaleAttachments == 0 || cl.StaleAttachments > 0 || cl.Failover != "" || cl.Held {
		return nil
	}
	return []Step{{
		Code: "stale_attachments", Level: Warn,
		Summary: fmt.Sprintf("%s has %s at a former primary", cl.Name, explain.Count(cl.Coverage.StaleAttachments, "attachment")),
		Action:  "connect each consumer to the active site",
		Task:    Task{Kind: TaskAttachments, Cluster: cl.Name},
	}}
}
