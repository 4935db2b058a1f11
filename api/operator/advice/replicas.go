package advice

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// ReplicationFaults returns a step for each setup fault of a cluster, and for each site with broken replicas.
func ReplicationFaults(cl client.Cluster) []Step {
	steps := SetupSteps(cl.Name, cl.ActiveBackendID, cl.SetupFaults, cl.Naming)

	// A link that fails as a whole has a step of its own.
	for _, r := range cl.Replication {
		if r.Healthy {
			steps = append(steps, brokenReplicaSteps(cl, r.BackendID, r.Replicas)...)
		}
	}
	for _, r := range cl.GroupReplication {
		if r.Health == string(preflight.Follows) {
			steps = append(steps, brokenReplicaSteps(cl, r.BackendID, r.Replicas)...)
		}
	}
	return steps
}

// SetupSteps returns a step for each setup fault. Several faults of Nova's pool share one, because a new pool has them all.
func SetupSteps(cluster, activeSite string, faults []client.SetupFault, naming explain.Naming) (steps []Step) {
	isOfNovaPool := func(f client.SetupFault) bool { return f.Code == "nova_pool" }
	ofNovaPool := filter(faults, isOfNovaPool)
	isShared := len(ofNovaPool) > 1
	for _, f := range faults {
		if !isShared || !isOfNovaPool(f) {
			steps = append(steps, setupStep(cluster, activeSite, f, naming))
		}
	}
	if isShared {
		summary := fmt.Sprintf("Nova's pool has %d problems", len(ofNovaPool))
		steps = append(steps, Step{
			Code: "setup_nova_pool", Level: Warn, Subject: cluster, Summary: summary + ", such as", Detail: ofNovaPool[0].Message, headline: summary,
			Action: joinRemedies(ofNovaPool, naming),
		})
	}
	return steps
}

// setupStep returns the driver's remedy for a fault, and adds the command that its code calls for.
func setupStep(cluster, activeSite string, f client.SetupFault, naming explain.Naming) Step {
	problem := explain.SetupProblem(preflight.SetupFault(f), activeSite, naming)
	step := Step{
		Code: Code("setup_" + f.Code), Level: Warn, Subject: cluster, Summary: problem, headline: "the storage at " + naming.SiteName(f.BackendID) + " has a setup fault",
		Action: f.Remedy,
	}
	if f.Code == preflight.SetupEmptySite {
		step.Action = join("; ", f.Remedy, "only if its storage was replaced, type")
		step.Task = taskForgetSite.At(cluster, naming.SiteLabel(f.BackendID))
		step.Note = "and restart the agents"
	}
	return step
}

// joinRemedies gives each remedy once, with the sites that need it.
func joinRemedies(faults []client.SetupFault, naming explain.Naming) (text string) {
	var remedies []string
	sites := map[string]string{}
	for _, f := range faults {
		remedy := cmp.Or(f.Remedy, "fix this: "+f.Message)
		if !slices.Contains(remedies, remedy) {
			remedies = append(remedies, remedy)
		}
		sites[remedy] = join(" and ", sites[remedy], naming.SiteName(f.BackendID))
	}
	for _, remedy := range remedies {
		text = join("; ", text, "at "+sites[remedy]+", "+remedy)
	}
	return text
}

func isMisconfigured(cl client.Cluster, site string) bool {
	return slices.ContainsFunc(cl.SetupFaults, func(f client.SetupFault) bool {
		return f.BackendID == site && !preflight.SetupFault(f).IsEarlyWarning()
	})
}

// Journals says how large the journals of a site are, and how soon they fill their pool.
func Journals(j client.Journals) string {
	untilFull := time.Duration(j.SecondsUntilFull) * time.Second
	return explain.Journals(preflight.Journals{Bytes: j.Bytes, FreeBytes: j.FreeBytes, UntilFull: untilFull})
}

func brokenReplicaSteps(cl client.Cluster, site string, counts client.ReplicaCounts) []Step {
	if counts.Broken == 0 || isFormerPrimary(cl, site) { // a reprotect replaces the replicas anyway
		return nil
	}
	headline := cl.SitePhrase(site) + " has " + explain.Count(counts.Broken, "broken replica")
	problem := headline
	if counts.FirstBrokenDisk != "" {
		problem += fmt.Sprintf(" (disk %s)", join(": ", counts.FirstBrokenDisk, counts.Error))
	} else if counts.FirstBroken != "" {
		problem += fmt.Sprintf(" (volume %s)", join(": ", counts.FirstBroken, counts.Error))
	}
	return []Step{{
		Code: "broken_replicas", Level: Warn,
		Subject:  cl.Name,
		Summary:  problem,
		headline: headline,
		Action:   "list the volumes, and fix what the driver reports",
		Task:     TaskShowProtection.In(cl.Name),
	}}
}

// Replicas counts a site's replicas by their state. It is empty unless some are not replicating.
func (s Site) Replicas() string {
	if s.Measured == nil {
		return ""
	}
	n := s.Measured.Replicas
	if n.Syncing+n.Broken == 0 {
		return ""
	}
	return fmt.Sprintf("%s working, %d syncing, %d broken; the lag covers only the working ones",
		explain.Count(n.Replicating, "replica"), n.Syncing, n.Broken)
}

// RecoveryNotes returns what the lag of [client.Failover.LostWrites] leaves out: blocked volumes, changed snapshots, possible damage,
// the clients that a planned failover has not stopped, the volumes that may have lost more, and how far
// apart related volumes can be. The notes have no final period.
func RecoveryNotes(f client.Failover) []string {
	r := f.Recovery
	notes := slices.Concat(returningNotes(f), blockedNotes(f), changedSnapshotNotes(f))

	if warning := damageWarning(f.DamageRisk); warning != "" {
		notes = append(notes, warning)
	}
	if len(f.Unverified) > 0 {
		notes = append(notes, unverifiedNote(f))
	}
	if f.AttachedClients > 0 {
		notes = append(notes, fmt.Sprintf("%s kept running, and may have lost the last writes; to list stale attachments, "+
			"type: lockstep volume attachment list --stale", explain.Count(f.AttachedClients, "attached client")))
	}

	// The remaining notes need the recovery record, which only a forced failover has.
	if r == nil {
		return notes
	}

	notes = append(notes, pointNotes(f)...)
	lost := " may have lost more"
	if f.Completes { // it has no lag to compare with
		lost = " may have lost writes that had not been replicated"
	}

	for _, e := range r.Exceptions {
		notes = append(notes, explain.Replica(e.ID, fsm.RecoveryCause(e.Cause), e.RecoveryPoint)+lost)
	}
	if named := uint64(len(r.Exceptions)); r.ExceptionCount > named {
		notes = append(notes, explain.Count(r.ExceptionCount-named, "further replica")+lost+", by an unknown amount")
	}
	if r.Unmeasured && r.Lag != "" {
		notes = append(notes, "any volume whose first copy was still running may have lost more: the executor had no measurement")
	}

	var owners string
	if r.InconsistentServers > 0 {
		owners = explain.Count(r.InconsistentServers, "instance")
	}
	if r.InconsistentGroups > 0 {
		owners = join(" and of ", owners, explain.Count(r.InconsistentGroups, "group")+" whose type demands consistent replication")
	}
	if owners != "" {
		notes = append(notes, fmt.Sprintf("the volumes of %s were replicated separately, and can be %s",
			owners, describeSkew(r)))
	}
	return notes
}

// unverifiedNote names the first volumes with unverified changes.
func unverifiedNote(f client.Failover) string {
	var names []string
	for _, v := range f.Unverified {
		names = append(names, strings.TrimSpace(v.Name+" "+v.ID))
	}
	return fmt.Sprintf("unverified changes are in %s; to list all such volumes, type: lockstep history failovers unverified %s",
		strings.Join(names, ", "), f.ID)
}

func describeSkew(r *client.FailoverRecovery) string {
	if r.Lag == "" {
		return "an unknown time apart"
	}
	text := "up to " + r.Lag + " apart, or more if the lag grew after the measurement"
	if r.ExceptionCount > 0 {
		text += " or a volume has lost more"
	}
	return text
}
