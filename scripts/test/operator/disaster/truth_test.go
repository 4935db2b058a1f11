//go:build disaster

package disaster_test

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// truth is what a test has done to a deployment. Its zero value is a healthy one at its primary
// site. The processes tell which nodes are down.
type truth struct {
	removed string // nodes that have left the deployment, and their members with them
	outside string // nodes that a recovery has left behind
	emptied string // a voter that runs without its data
	stuck   string // a node whose driver cannot be ended

	site        string // in use; empty: default
	lost        bool   // the storage of that site is gone, and the other site has a copy
	ahead       bool   // the storage has seen a failover that the log does not know
	held        bool
	failingOver bool

	next string // a part of the next steps; empty if nothing is due
}

// screensAgree waits until all screens of all running nodes show the truth. Where the truth
// leaves a fact open, they must agree with each other.
//
// Screens are read one after the other, and a busy machine may elect a leader in between. So
// a difference counts only if it lasts.
func (d *deployment) screensAgree(is truth) {
	d.Helper()
	for _, n := range d.Nodes {
		if n.Running() {
			d.Await("the screens of "+n.Name+" show the truth", func() error { return d.compare(n, is) })
		}
	}
}

// compare reads every screen of a node once. Its error has the differences, and all screens.
func (d *deployment) compare(n *devcluster.Agent, is truth) error {
	want := d.factsOf(is, n)
	views := append([]view{{name: "the truth", facts: want}}, d.views(n)...)
	subjects := []fact{leader, led, votes, spare, siteInUse, lostSite, way, held, membersDown, memberStates, failingOver, nextSteps}
	if n.Name == is.emptied { // it knows nothing of the deployment
		subjects, is.next = []fact{leader, led, spare, nextSteps}, "ask a node that has kept its data"
		views = slices.DeleteFunc(views, func(v view) bool { return strings.HasSuffix(v.name, cluster) })
	}
	var problems, screens []string
	for _, subject := range subjects {
		if said := answers(views, subject); len(said) > 1 {
			problems = append(problems, fmt.Sprintf("%s: %q", subject, said))
		}
	}
	for steps, names := range answers(views, nextSteps) {
		if !strings.Contains(steps, plain(is.next)) || is.next == "" && steps != "" {
			problems = append(problems, fmt.Sprintf("%q advise %q, want %q", names, steps, is.next))
		}
	}
	if len(problems) == 0 {
		return nil
	}
	for _, v := range views[1:] {
		screens = append(screens, "\n==== "+v.name, v.text)
	}
	return errors.New(strings.Join(append(problems, screens...), "\n"))
}

// answers returns the names of the views that show a fact, by what they show.
func answers(views []view, subject fact) map[string][]string {
	said := map[string][]string{}
	for _, v := range views {
		if value, ok := v.facts[subject]; ok {
			said[value] = append(said[value], v.name)
		}
	}
	return said
}

// factsOf returns what the screens of a node must show.
func (d *deployment) factsOf(is truth, at *devcluster.Agent) facts {
	var voters, able []*devcluster.Agent
	members := map[string]string{}
	for _, n := range d.Nodes {
		if strings.Contains(is.removed, n.Name) {
			continue
		}
		if !strings.Contains(is.outside, n.Name) {
			voters = append(voters, n)
		}
		if n.Running() && n.Name != is.emptied {
			able = append(able, n)
		}
		if n.Site != witness {
			members[n.Name] = is.member(n)
		}
	}
	f := facts{
		votes: fmt.Sprintf("%d of %d", len(able), len(voters)), siteInUse: cmp.Or(is.site, "default"),
		lostSite: "", held: yes(is.held), failingOver: yes(is.failingOver),
	}
	if is.lost {
		f[lostSite], f[way] = f[siteInUse], "forced only"
	}
	if 2*(len(able)-1) <= len(voters) {
		f[spare] = ""
	}
	if 2*len(able) <= len(voters) {
		return f.withLeader(at, "").withMembers(nil) // only a leader knows which members are up
	}
	f = f.withLeader(at, d.leading(able)).withMembers(members)
	if is.held || is.failingOver {
		delete(f, memberStates) // they depend on how far the failover came
	}
	return f
}

// member returns the state of a node's member.
func (is truth) member(n *devcluster.Agent) string {
	switch {
	case !n.Running():
		return client.StateDown
	case n.Name == is.stuck:
		return client.StateStuck
	case is.lost || is.ahead:
		return client.StateError
	}
	return client.StateCurrent
}

// leading returns the node that says of itself that it leads. Unless there is exactly one, no
// screen matches the result.
func (d *deployment) leading(nodes []*devcluster.Agent) string {
	var names []string
	for _, n := range nodes {
		if status, err := d.client(n).Status(d.Context()); err == nil && status.Leading {
			names = append(names, n.Name)
		}
	}
	return cmp.Or(strings.Join(names, " and "), "a node that is yet to be elected")
}

// Two of three nodes are killed, and one of them returns with an empty data directory. Two nodes
// answer, but only one can vote.
func TestScreensAgreeOnAnEmptiedVoter(t *testing.T) {
	t.Parallel()
	d := found(t, 3)
	d.screensAgree(truth{})
	d.Kill(d.Nodes[1:]...)
	// While node1 still leads, it would begin to remove the emptied node, and count two voters.
	d.screensAgree(truth{next: "start at least 1 of these agents: node2, node3"})
	d.Lose(d.Nodes[1])
	d.Start(d.Nodes[1])
	d.screensAgree(truth{emptied: "node2", next: "start the agent of node3"})
	d.Start(d.Nodes[2])
	d.screensAgree(truth{})
}

// A promotion lasts, and the quorum is lost meanwhile.
func TestScreensAgreeDuringAFailover(t *testing.T) {
	t.Parallel()
	d := setup{settings: "failover: {attempts: 20}\n"}.found(t) // a busy machine may end some
	hold := d.promoting()
	d.screensAgree(truth{failingOver: true})
	d.Kill(d.Nodes[1:]...)
	d.screensAgree(truth{failingOver: true, next: "start at least 1 of these agents: node2, node3"})
	d.Must(hold.Release())
	d.Start(d.Nodes[1:]...)
	d.screensAgree(truth{site: "site-b", next: "lockstep cluster enable " + cluster})
}
