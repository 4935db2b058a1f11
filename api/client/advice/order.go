package advice

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// rank orders all steps of a deployment: first service, then protection, then the way home.
type rank int

const (
	rankQuorum    rank = iota // every command is refused
	rankTwoSites              // two sites accept writes
	rankStuck                 // every failover is refused
	rankOutage                // volumes do not work
	rankServers               // servers do not work
	rankEnable                // users get no new volumes
	rankHelpless              // volumes do not work, and no command changes that
	rankNodes                 // the next loss may stop everything
	rankSiteAway              // from here on, a site does not protect its cluster
	rankReprotect             // it waits for an operator
	rankCopy                  // it copies
	rankFault                 // a failover would go badly
	rankFailback
	rankDrill
	rankUpkeep
	rankChoice // an operator may want it that way
)

// need is one problem. Its steps after the first are alternatives, or follow from it.
type need struct {
	rank  rank
	steps []Step

	// An effect gets no remedy of its own while a more urgent need has the same cause.
	cause  string
	effect bool
}

// together returns the steps as one need, if there are any.
func (r rank) together(steps ...Step) []need {
	if len(steps) == 0 {
		return nil
	}
	return []need{{rank: r, steps: steps}}
}

// each returns a need for each step. Those with the same remedy have the same cause.
func (r rank) each(steps ...Step) (needs []need) {
	for _, s := range steps {
		needs = append(needs, r.effectOf(s.String(), s))
	}
	return needs
}

func (r rank) effectOf(cause string, steps ...Step) need {
	return need{rank: r, steps: steps, cause: cause, effect: cause != ""}
}

// gone is the cause of all that waits for a site that does not answer.
func gone(site string) string { return "gone " + site }

// Next returns what the nodes and the clusters need from an operator: the most urgent first, and one
// remedy for one cause. For more than one cluster, it must get all that the deployment has.
func (q Quorum) Next(clusters ...client.Cluster) []Step {
	needs := rankFault.each(Notifications(q.status.Notifications, time.Now())...)
	needs = append(needs, rankUpkeep.each(Jobs(q.status.StalledJobs)...)...)
	needs = append(needs, autoNeeds(q.status.Auto)...)
	for _, cl := range clusters {
		needs = append(needs, clusterNeeds(cl, q.peers)...)
	}
	return ordered(q.withNodes(bySite(needs, clusters)))
}

// Steps is like [Quorum.Next] for one cluster, without [Quorum.Steps]. peers is nil if the nodes are unknown.
func Steps(cl client.Cluster, peers []client.Peer) []Step { return ordered(clusterNeeds(cl, peers)) }

// withNodes adds the needs of the nodes. Voters at a site that is gone share its step.
func (q Quorum) withNodes(needs []need) []need {
	own, steps := slices.Concat(q.upkeep(), rankFault.each(q.Slow()...), rankFault.each(q.thirdVoter()...)), q.voterSteps()
	if !q.Holds() {
		return slices.Concat(own, rankQuorum.together(steps...), needs)
	}
	slices.SortStableFunc(needs, byRank)
	silent := q.nodes(preflight.Silent)
	i := slices.IndexFunc(needs, func(n need) bool {
		return !slices.ContainsFunc(q.peers, func(p client.Peer) bool { return slices.Contains(silent, p.ID) && gone(p.Site) != n.cause })
	})
	if i >= 0 && len(steps) == 1 && steps[0].Level == Warn {
		steps[0].Action = "then " + steps[0].Action + ", as soon as you can"
		needs[i].steps, steps = append(needs[i].steps, steps[0]), nil
	}
	if certificateEnded(q.peers) { // an agent does not start with it
		return slices.Concat(own, rankNodes.together(steps...), needs)
	}
	return slices.Concat(rankNodes.together(steps...), own, needs)
}

func byRank(a, b need) int { return cmp.Compare(a.rank, b.rank) }

func (q Quorum) upkeep() (needs []need) {
	for _, s := range Upkeep(q.peers) {
		r := rankUpkeep
		if !q.Holds() && certificateEnded(q.peers) { // it may be the cause
			r = rankQuorum
		} else if s.Level == Bad {
			r = rankNodes
		}
		needs = append(needs, r.together(s)...)
	}
	return needs
}

// ordered sorts needs, and adds the problem of each effect to that of its cause.
func ordered(needs []need) (steps []Step) {
	slices.SortStableFunc(needs, byRank)
	first, problems := map[string]int{}, map[int][]string{} // index of a step by cause, and problems by index
	for _, n := range needs {
		at, known := first[n.cause]
		if !known {
			first[n.cause] = len(steps)
		}
		if !known || !n.effect {
			at, steps = len(steps), append(steps, n.steps...)
		}
		if p := n.steps[0].Problem; p != "" && !slices.Contains(problems[at], p) {
			problems[at] = append(problems[at], p)
		}
	}
	for at, all := range problems {
		steps[at].Problem = some(all, "; ")
	}
	return steps
}

// some joins the first few texts, and counts the others.
func some(texts []string, separator string) string {
	const most = 4
	if len(texts) <= most {
		return strings.Join(texts, separator)
	}
	return fmt.Sprintf("%s%sand %d more", strings.Join(texts[:most], separator), separator, len(texts)-most)
}
