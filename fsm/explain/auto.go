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

//nolint:gochecknoglobals // tables of constants, which Go cannot have
var (
	autoPasses = map[string]string{
		"armed":     "the policy is armed, and no operator is working on its clusters",
		"request":   "the failover would be accepted",
		"heard":     "a quorum of voters responds",
		"silent":    "the active site has been unreachable from every member for {span}",
		"target":    "{who} reaches {target}",
		"driver":    "the driver can tell a site loss from a network partition",
		"received":  "{target} has received no replication heartbeat for {span}",
		"loss":      "{target} was {span} behind {cluster} at the last contact, within the RPO target of {limit}",
		"servers":   "Nova is reachable, and has a compute host for {target}",
		"fence":     "a member can run each fence hook",
		"sites":     "a quorum survives the loss of the active site",
		"drill":     "a drill of {target} has passed",
		"exclusive": "no other site has been fenced since the policy was armed",
		"scope":     "the fence needs no further consent",
	}
	autoFaults = map[preflight.Fault]string{
		preflight.Paused:             "the policy is paused: to end that, run `lockstep auto arm {policy}`",
		preflight.Disarmed:           "the policy has acted or tried to, or the state was restored: when its clusters are protected again, run `lockstep auto arm {policy}`",
		preflight.ClusterFrozen:      "{cluster} is frozen: to end that, run `lockstep cluster thaw {cluster}`",
		preflight.ClusterHeld:        "{cluster} is held to prevent split brain after a failed failover: see `lockstep cluster show {cluster}`",
		preflight.ClusterMoves:       "{cluster} is failing over: see `lockstep cluster show {cluster}`",
		preflight.RunOpen:            "{cluster} has an open run: see `lockstep history runs show {who}`",
		preflight.TargetOld:          "{target} has not replicated {cluster} since a failover: run `lockstep reprotect {cluster} {target label}`",
		preflight.AtTarget:           "{target} is already the active site of {cluster}: name another target with `lockstep auto set {policy} --to SITE`, or fail back if it has failed over",
		preflight.Scattered:          "{cluster} and {who} have different active sites: give each cluster its own policy",
		preflight.LogRefuses:         "the failover of {cluster} would be refused: {error}",
		preflight.Blocked:            "{cluster} cannot fail over to {target}: {error}",
		preflight.NoQuorum:           "the leader cannot reach a quorum of voters: see `lockstep node quorum show`",
		preflight.SiteResponds:       "the active site of {cluster} has answered {who} within {limit}",
		preflight.ProbedTooBriefly:   "no member of {cluster} has found the active site unreachable for {limit}",
		preflight.TargetFull:         "the pool of {cluster} at {target} is full: see `lockstep cluster show {cluster}`",
		preflight.TargetUnreached:    "no live member of {cluster} at {target} reaches the storage there: see `lockstep cluster show {cluster}`",
		preflight.NoHeartbeatSupport: "the driver of {cluster} reports no replication heartbeats (it lacks the capability testify): fail over manually, or ask the driver's vendor",
		preflight.TimeoutTooShort:    "the storage of {cluster} sends a replication heartbeat only every {span}: run `lockstep auto set {policy} --after {limit}`",
		preflight.NoHeartbeat:        "no member of {cluster} has seen replication heartbeats at {target} while the site worked: check the replication in both directions",
		preflight.HeartbeatRecent:    "{target} has received a replication heartbeat of {cluster} within {limit}, or no member has probed {target} for that long",
		preflight.NoPromise:          "{cluster} has no RPO target: run `lockstep rpo set {cluster} 5m`",
		preflight.PointsTooRare:      "{cluster} gets a recovery point every {span}, which cannot meet its RPO target of {limit}: do what `lockstep points status {cluster}` says",
		preflight.LossUnknown:        "the replication lag of {cluster} at {target} is unknown: see `lockstep cluster show {cluster}`",
		preflight.LossTooLarge:       "{target} was {span} behind {cluster} at the last contact, which exceeds the RPO target of {limit}",
		preflight.NoNova: "no member of {cluster} is configured for Nova: set openstack.nova, " +
			"or run `lockstep auto set {policy} --instances=false`",
		preflight.NoHosts:            "Nova is unreachable from the members at {target}, or has no compute host there: see `lockstep instances list {cluster} {target label}`",
		preflight.NoFence:            "{cluster} has no fence hook: add one with `when: fence` under `hooks` in the configuration of its nodes",
		preflight.FenceMissing:       "no live member of {first} at {target} can run the fence hook {who}: install it there",
		preflight.Unguarded:          "{cluster} has no fence hook, and {error}",
		preflight.FenceFailed:        "the fence has failed, so nothing was promoted: see `lockstep history runs show {who}`",
		preflight.SiteBack:           "the site of {cluster} answers again, and nothing was promoted: run `lockstep history runs cancel {who}`, power on the fenced hosts, and run `lockstep auto arm {policy}`",
		preflight.NoThirdSite:        "the voters run at fewer than three sites: add a witness at a third one, and set `site` on every node",
		preflight.NoMajority:         "without {who}, too few voters are left: see `lockstep node quorum show`",
		preflight.NoDrill:            "no drill of {cluster} has passed at {target} since the last failover, or none as large as the drill schedule requires: run `lockstep drill {cluster} {target label}`",
		preflight.NoDrillSupport:     "no drill of {cluster} has passed, and its driver cannot run drills: test a failover yourself, and then pass --accept-no-drill to `lockstep auto set {policy}`",
		preflight.DifferingReplica:   "a replica of {cluster} at {target} differs from its volume ({replicas} faulty or late, {tolerated} tolerated): do what `lockstep cluster verification show {cluster}` says",
		preflight.FaultyReplica:      "a drill has found a faulty replica of {cluster} at {target} ({replicas} faulty or late, {tolerated} tolerated): do what `lockstep history drills show {who}` says, and drill again",
		preflight.NodeResponds:       "node {who} at the active site has responded within {limit}, and does not report the storage of {cluster} lost: check the site and its network links",
		preflight.VoterJustReturned:  "voter {who} has just returned, and may still reach the active site: wait a few seconds",
		preflight.LossUnproven:       "{target} may be up to {span} behind {cluster}, which exceeds the RPO target of {limit}; no running member saw the site fail, so this can include the members' downtime: if the site failed with them, fail over manually",
		preflight.TooManyLate:        "the lag of {replicas} of {cluster} ({who}) is unknown or exceeds the RPO target of {limit}, and the policy tolerates {tolerated}: see `lockstep protection`",
		preflight.OtherSiteFenced:    "run {who} may have fenced another site: once that run has ended and its hosts are on again, run `lockstep auto arm {policy}`",
		preflight.SiteAmbiguous:      "the physical site of {cluster} is ambiguous: pass --site to `lockstep auto set {policy}`, with the `site` of the nodes there",
		preflight.StopsOtherClusters: "the fence would also stop the instances of {who}, so the policy acts only if the whole site is unreachable: extend --clusters, or run `lockstep auto set {policy} --accept-downtime`",
	}
)

// PolicyCheck returns the sentence for the result of an auto-failover policy's check.
func PolicyCheck(p *fsm.AutoPolicy, r preflight.CheckResult, n Naming) string {
	if r.Check == "servers" && !p.Terms.Servers {
		return "the policy recovers no instances"
	}
	if r.Check == "servers" && r.Unchecked {
		return "Nova is unreachable too, so instance recovery will wait until it answers"
	}
	if r.Fault == "" && r.Who == fsm.GuardFence {
		return "every host with a replicated volume has an enforcing guard"
	}

	cause := ""
	if r.Err != nil {
		cause = fmt.Sprintf("%.500s", NamedError(r.Err, n))
	}

	sentence := cmp.Or(autoFaults[r.Fault], autoPasses[r.Check])
	if r.Unchecked {
		sentence = "the replicas of {cluster} are untested, because its driver cannot run drills; an operator has accepted that"
	} else if r.Fault == "" && r.Replicas > 0 {
		sentence += ", except for {replicas} of {cluster} ({who}); the policy tolerates {tolerated}"
	}

	return strings.NewReplacer(
		"{replicas}", Count(r.Replicas, "replica"),
		"{tolerated}", strconv.Itoa(r.Tolerated),
		"{policy}", p.Name,
		"{target}", n.SiteName(p.Terms.Target),
		"{target label}", n.SiteLabel(p.Terms.Target),
		"{first}", p.Terms.Clusters[0],
		"{cluster}", r.Cluster,
		"{who}", r.Who,
		"{span}", r.Span.Round(time.Second).String(),
		"{limit}", r.Limit.String(),
		"{error}", cause,
	).Replace(sentence)
}

// ByHand returns the command that does the failover of a policy.
func ByHand(t fsm.AutoTerms, n Naming) string {
	flags := ""
	if t.Servers {
		flags += " --instances"
	}
	if t.Enable {
		flags += " --enable"
	}
	commands := make([]string, len(t.Clusters))
	for i, cluster := range t.Clusters {
		commands[i] = "lockstep failover " + cluster + " " + n.SiteLabel(t.Target) + flags
	}
	return strings.Join(commands, "; ")
}
