package explain

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

//nolint:gochecknoglobals // tables of constants, which Go cannot have
var (
	autoPasses = map[string]string{
		"armed":    "the policy is armed, and no operator is at work",
		"request":  "the log would accept the failover",
		"heard":    "a majority of the voters answers",
		"silent":   "no member has had an answer from the site for {span}",
		"target":   "{who} reaches {target}",
		"driver":   "the driver can tell a lost site from a broken line",
		"received": "{target} has received nothing for {span}",
		"loss":     "{target} lacked {span} of writes to {cluster} at the last contact, and may lack {limit}",
		"servers":  "Nova answers, and has a compute host for {target}",
		"fence":    "a member can run each fence step",
		"sites":    "a majority outlives the site",
		"drill":    "a drill of {target} has passed",
	}
	autoFaults = map[preflight.Fault]string{
		preflight.Paused:          "the policy is paused: to end that, run `lockstep auto arm {policy}`",
		preflight.Disarmed:        "the policy has acted or tried to, or the state was restored: when its clusters are protected again, run `lockstep auto arm {policy}`",
		preflight.ClusterFrozen:   "{cluster} is frozen: to end that, run `lockstep thaw {cluster}`",
		preflight.ClusterHeld:     "{cluster} is held after a failed failover: see `lockstep cluster show {cluster}`",
		preflight.ClusterMoves:    "{cluster} is failing over: see `lockstep cluster show {cluster}`",
		preflight.RunOpen:         "{cluster} has an open run: see `lockstep run show {who}`",
		preflight.TargetOld:       "{target} does not follow {cluster} since a failover: run `lockstep reprotect {cluster} {target}`",
		preflight.AtTarget:        "{cluster} works at {target} already: name another target with `lockstep auto set {policy} --to SITE`, or fail back if it has failed over",
		preflight.Scattered:       "{cluster} and {who} work at different sites: give each a policy of its own",
		preflight.LogRefuses:      "the log would refuse the failover of {cluster}: {error}",
		preflight.FewHeard:        "too few voters have answered the leader: see `lockstep quorum show`",
		preflight.Answers:         "the site of {cluster} has answered {who} within {limit}",
		preflight.Unasked:         "no member of {cluster} has asked its site in vain for {limit}",
		preflight.TargetUnreached: "no live member of {cluster} at {target} reaches the storage there: see `lockstep cluster show {cluster}`",
		preflight.NoTestimony:     "the driver of {cluster} lacks the capability testify: fail over by hand, or ask its vendor",
		preflight.Impatient:       "the storage of {cluster} reports only every {span}: run `lockstep auto set {policy} --after {limit}`",
		preflight.NoPulse:         "no member of {cluster} has seen signs of replication at {target} while the site worked: check the replication in both directions",
		preflight.Receives:        "{target} has had contact with the site of {cluster} within {limit}, or no member has watched it for that long",
		preflight.NoPromise:       "{cluster} has no limit of loss: run `lockstep promise set {cluster} --max-loss 5m`",
		preflight.LossUnknown:     "no member knows what {target} lacks of {cluster}: see `lockstep cluster show {cluster}`",
		preflight.LossTooLarge:    "{target} lacked {span} of writes to {cluster} at the last contact, and may lack only {limit}",
		preflight.NoNova:          "no member of {cluster} knows Nova: set openstack.nova, or pass --servers=false",
		preflight.NoHosts:         "Nova does not answer the members at {target}, or has no compute host there: see `lockstep servers list {cluster} {target}`",
		preflight.NoFence:         "{cluster} has no fence: add a step with `when: fence` to the configuration of its nodes",
		preflight.FenceMissing:    "no live member of {first} at {target} can run the fence step {who}: install it there",
		preflight.FenceFailed:     "the fence has failed, so nothing was promoted: see `lockstep run show {who}`",
		preflight.SiteBack:        "the site of {cluster} answers again, and nothing was promoted: run `lockstep run cancel {who}`, power on what the fence has reached, and run `lockstep auto arm {policy}`",
		preflight.NoThirdSite:     "the voters stand at fewer than three sites: add a witness at a third one, and set `site` on every node",
		preflight.NoMajority:      "without {who}, too few voters are left: see `lockstep quorum show`",
		preflight.NoDrill:         "no drill of {cluster} has passed at {target} since its last switch, or none as large as its promise asks: run `lockstep drill {cluster} {target}`",
		preflight.FaultyReplica:   "a drill has found a faulty replica of {cluster} at {target}: do what `lockstep drills show {who}` says, and drill again",
	}
)

// Ruling words a check of a policy.
func Ruling(p *fsm.AutoPolicy, r preflight.Ruling) string {
	if r.Check == "servers" && !p.Terms.Servers {
		return "no server is to follow"
	}
	cause := ""
	if r.Err != nil {
		cause = fmt.Sprintf("%.500s", Error(r.Err))
	}
	return strings.NewReplacer(
		"{policy}", p.Name, "{target}", p.Terms.Target, "{first}", p.Terms.Clusters[0], "{cluster}", r.Cluster, "{who}", r.Who,
		"{span}", r.Span.Round(time.Second).String(), "{limit}", r.Limit.String(), "{error}", cause,
	).Replace(cmp.Or(autoFaults[r.Fault], autoPasses[r.Check]))
}

// ByHand returns the command that does the failover of a policy.
func ByHand(t fsm.AutoTerms) string {
	flags := ""
	if t.Servers {
		flags += " --servers"
	}
	if t.Enable {
		flags += " --enable"
	}
	commands := make([]string, len(t.Clusters))
	for i, cluster := range t.Clusters {
		commands[i] = "lockstep failover " + cluster + " " + t.Target + flags
	}
	return strings.Join(commands, "; ")
}
