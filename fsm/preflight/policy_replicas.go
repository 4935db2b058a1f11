package preflight

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// A replica is late if it is beyond the RPO target, and faulty if a drill or the verification has found
// that it differs from its volume. Both kinds count against one tolerance for each cluster.

func (c *policyCluster) checkRPOConfigured() CheckResult {
	if c.cluster.Promise.MaxLoss == 0 {
		return CheckResult{Fault: NoPromise}
	}
	return CheckResult{}
}

// checkRPOAchievable fails if the recovery points come so rarely that the policy could hardly ever act.
func (c *policyCluster) checkRPOAchievable() CheckResult {
	if achieved, misses := PointsMissRPO(c.state, &c.cluster, c.state.PointSets(c.cluster.Name)); misses {
		return CheckResult{Fault: PointsTooRare, Span: achieved, Limit: c.cluster.Promise.MaxLoss}
	}
	return c.checkRPOConfigured()
}

// checkWithinRPO passes if the lag at the site's last response was within the cluster's RPO target, for
// all volumes except the tolerated ones.
func (c *policyCluster) checkWithinRPO() CheckResult {
	if result := c.checkRPOConfigured(); result.failed() {
		return result
	}

	contact := c.lastContact()
	_, late := c.recoveryPoint()
	result := c.countAgainstTolerance(late)
	result.Span = lagOf(contact)
	result.Limit = c.cluster.Promise.MaxLoss

	switch {
	case result.Replicas > result.Tolerated:
		result.Fault = TooManyLate
	case !contact.LagKnown:
		result.Fault = LossUnknown
	case result.Span > result.Limit: //mutant:policy-breaks-the-promise
		result.Fault = LossTooLarge
		if c.lagIncludesDowntime() {
			result.Fault = LossUnproven
		}
	}
	return result
}

// lagIncludesDowntime reports whether no running member has seen the site fail. The lag is then an upper
// bound, which assumes that the site took writes until the members returned.
func (c *policyCluster) lagIncludesDowntime() bool {
	return !slices.ContainsFunc(c.reports, func(r ProbeReport) bool { return !r.Recalled })
}

func lagOf(c fsm.Contact) time.Duration { return time.Duration(c.LagMS) * time.Millisecond }

func (c *policyCluster) recordedContact() fsm.Contact {
	return c.policy.Verdict.Contact(slices.Index(c.policy.Terms.Clusters, c.cluster.Name))
}

// contactAge returns how long ago the active site is last known to have worked.
func (c *policyCluster) contactAge() time.Duration {
	age, _ := c.reports.lastResponse()

	// After restarts, only the Raft log may still know that the site worked for long without replicating.
	recorded := c.recordedContact()
	if lagOf(recorded) > c.cluster.Promise.MaxLoss { //mutant:restart-forgets-a-long-lag
		age = min(age, max(c.Now.Sub(recorded.At.Time()), 0))
	}
	return age
}

// lastContact returns the time of the active site's last response, and the target's lag at that time. The
// lag leaves out late volumes only if the policy tolerates them.
func (c *policyCluster) lastContact() fsm.Contact {
	age, late := c.recoveryPoint()
	if count := c.countAgainstTolerance(late); count.Replicas > count.Tolerated {
		age = c.reports.recoveryPointAge()
	}
	contactAge := c.contactAge()
	if contactAge >= Never || age >= Never {
		recorded := c.recordedContact()
		recorded.LagKnown = false
		return recorded
	}
	return fsm.Contact{
		At:       fsm.TimeOf(c.Now.Add(-contactAge)),
		LagKnown: true,
		LagMS:    max(age-contactAge, 0).Milliseconds(),
		Down:     true,
	}
}

// recoveryPoint returns the age of the target's recovery point, and the late volumes that it does not cover.
// It leaves none out if all are within the RPO target.
func (c *policyCluster) recoveryPoint() (age time.Duration, late []string) {
	age = c.reports.recoveryPointAge()
	if age-c.contactAge() <= c.cluster.Promise.MaxLoss {
		return age, nil
	}
	for _, r := range c.reports {
		if len(r.LateVolumes) > 0 && r.Age+r.OthersAge < age {
			age = r.Age + r.OthersAge
			late = r.LateVolumes
		}
	}
	return age, late
}

// countAgainstTolerance returns a result without a fault that counts some volumes, and names the first ones.
func (c *policyCluster) countAgainstTolerance(volumes []string) CheckResult {
	const maxNamed = 5
	if len(volumes) == 0 {
		return CheckResult{}
	}
	volumes = slices.Compact(slices.Sorted(slices.Values(volumes)))
	names := strings.Join(volumes[:min(len(volumes), maxNamed)], ", ")
	if len(volumes) > maxNamed {
		names += ", ..."
	}
	return CheckResult{Who: names, Replicas: len(volumes), Tolerated: c.tolerance()} //mutant:tolerance-ignored
}

// tolerance returns how many of the cluster's replicas may be late or faulty. That is never all of them.
func (c *policyCluster) tolerance() int {
	terms := &c.policy.Terms
	var volumes, tolerated int
	for v := range c.state.ReplicatedVolumes(c.cluster.Name) {
		if !v.HasTenantData() {
			continue // deleted and internal volumes are never late, so they must not raise the tolerance
		}
		volumes++
		tolerated = min(max(terms.TolerateVolumes, volumes*terms.ToleratePercent/100), volumes-1)
		reachedCount := terms.ToleratePercent == 0 && tolerated == terms.TolerateVolumes
		if reachedCount || tolerated == fsm.MaxToleratedVolumes {
			break // a cluster may have a million volumes
		}
	}
	return tolerated
}

// CannotDrill reports whether a cluster's members have reported their abilities, and none can run drills.
func CannotDrill(state *fsm.State, cluster string) bool {
	abilities, reported := state.Abilities(cluster)
	return reported && !abilities.Drill
}

// checkDrillPassed passes if a drill of the target has passed, and the faulty replicas are tolerated.
func (c *policyCluster) checkDrillPassed() CheckResult {
	if c.state.Standing(&c.cluster, c.policy.Terms.Target).Passed == "" { //mutant:armed-without-a-drill
		return c.checkDrillWaived()
	}
	return c.checkFaultyReplicas()
}

// checkDrillWaived accepts a missing drill only if the driver cannot run one, and an operator has consented.
func (c *policyCluster) checkDrillWaived() CheckResult {
	switch {
	case !CannotDrill(c.state, c.cluster.Name):
		return CheckResult{Fault: NoDrill}
	case !slices.Contains(c.policy.Terms.UndrilledClusters, c.cluster.Name):
		return CheckResult{Fault: NoDrillSupport}
	}
	result := c.checkFaultyReplicas() // the findings of an earlier driver still count
	result.Unchecked = !result.failed()
	return result
}

// checkFaultyReplicas passes if the policy tolerates the faulty replicas together with the late ones.
func (c *policyCluster) checkFaultyReplicas() CheckResult {
	var faulty []string
	var drill string
	for f := range c.state.Suspects(c.cluster.Name, "", c.policy.Terms.Target) {
		if v, exists := c.state.Volume(f.VolumeID); !exists || v.Retained() {
			continue // a deleted volume must not prevent the recovery of the others
		}
		if f.Differs { // an unreachable site causes no such finding
			faulty = append(faulty, f.VolumeID)
			continue
		}
		if c.arming || c.drillCounts(cmp.Or(f.FirstDrill, f.Drill)) { //mutant:faulty-replica-promoted-by-a-policy
			faulty = append(faulty, f.VolumeID)
			drill = f.Drill
		}
	}
	if len(faulty) == 0 {
		return CheckResult{}
	}

	_, late := c.recoveryPoint()
	result := c.countAgainstTolerance(slices.Concat(faulty, late)) //mutant:tolerance-spent-twice
	switch {
	case result.Replicas <= result.Tolerated:
	case drill == "":
		result.Fault = DifferingReplica
	default:
		result.Fault = FaultyReplica
		result.Who = drill
	}
	return result
}

// drillCounts reports whether the findings of a drill count against the policy. Those from after the site became
// unreachable may only show the loss of the site, and must not prevent its failover.
func (c *policyCluster) drillCounts(drillID string) bool {
	// The leader that committed the refusal may have had another clock, so its result stands.
	if committed := &c.policy.Verdict; committed.Version == c.policy.Version && committed.Fails(policyCheckDrill) {
		return true
	}
	responseAge, _ := c.reports.lastResponse()
	drill, _ := c.state.Run(drillID) // a drill that the history has dropped is old, and has no steps
	for _, step := range drill.Steps {
		if step.Kind != fsm.StepCopy {
			continue
		}
		if step.FinishedAt == 0 || c.Now.Sub(step.FinishedAt.Time())-HeardWithin < responseAge {
			return false
		}
	}
	return true
}
