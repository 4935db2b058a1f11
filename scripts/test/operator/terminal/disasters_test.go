//go:build terminal

package terminal_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// TestDisasters tells the stories one after the other, with the same nodes. The short run
// leaves out those that others resemble.
func TestDisasters(t *testing.T) {
	d := found(t)
	for _, story := range []struct {
		name string
		long bool
		tell func(d *deployment, from, to string)
	}{
		{"a node is lost", true, (*deployment).loseANode},
		{"the leader is lost", true, (*deployment).loseTheLeader},
		{"the quorum is lost", false, (*deployment).loseTheQuorum},
		{"the target is unreachable", false, (*deployment).loseTheTarget},
		{"a driver hangs", true, (*deployment).hangADriver},
		{"the cluster is held", false, (*deployment).holdTheCluster},
		{"a site is lost", false, (*deployment).loseASite},
	} {
		if story.long && testing.Short() {
			continue
		}
		if !t.Run(story.name, func(t *testing.T) {
			told := *d
			told.T, told.screen = t, &screen{t: t, socket: d.screen.socket}
			from := told.whole().cluster.ActiveBackendID
			to := map[string]string{"default": "site-b", "site-b": "default"}[from]
			story.tell(&told, from, to)
		}) {
			return // the nodes are not as the next story expects them
		}
	}
}

// begin requests a failover with --wait, and waits until a member promotes the target. The
// promotion lasts until the caller calls release.
func (d *deployment) begin(to string) (now truth, release func()) {
	d.Helper()
	return d.promote(to, func() {
		d.screen.enter("lockstep failover " + d.Name + " " + to + " --allow-working-site --yes --wait")
	})
}

// promote is like begin, for an operator who starts the failover with request.
func (d *deployment) promote(to string, request func()) (now truth, release func()) {
	d.Helper()
	hold, err := devcluster.HoldPromotions(d.Sites[to])
	if err != nil {
		d.Fatal(err)
	}
	request()
	if _, err := hold.Reached(d.Context()); err != nil {
		d.Fatalf("%v\n%s", err, d.screen.text())
	}
	return d.see(moment{name: "A member promotes " + to + ".", when: isPromoting, shows: promoting}), func() {
		if err := hold.Release(); err != nil {
			d.Fatal(err)
		}
	}
}

func (d *deployment) loseANode(_, to string) {
	last := d.whole().failover.ID
	d.screen.enter("lockstep failover " + d.Name + " " + to + " --wait")
	d.see(moment{
		name: "The operator is asked first.",
		when: func(now truth) bool { return now.failover.ID == last },
		shows: func(truth) []string {
			return []string{"3 of 3 voters are up, 2 are needed", "Type " + d.Name + " to continue:"}
		},
	})
	now, release := d.promote(to, func() { d.screen.answer(d.Name) })
	victim := d.bystander(now)
	d.kill(victim)
	d.see(moment{
		name: victim + " is lost.", shows: promoting,
		when: func(now truth) bool {
			return isPromoting(now) && slices.ContainsFunc(now.failover.Members, func(m client.FailoverMember) bool { return m.Up != nil && !*m.Up })
		},
	})
	release()
	d.see(moment{name: "The others have switched.", when: isDone, shows: switched})
	d.start(victim)
}

// bystander returns a node that neither leads nor promotes.
func (d *deployment) bystander(now truth) string {
	d.Helper()
	for name := range d.pids {
		if name != now.leader && !strings.HasPrefix(now.failover.Executor, name+"@") {
			return name
		}
	}
	d.Fatal("every node leads or promotes")
	return ""
}

func (d *deployment) loseTheLeader(_, to string) {
	first, release := d.begin(to)
	d.kill(first.leader)
	d.see(moment{
		name: first.leader + ", the leader, is lost, and another member promotes.",
		when: promotesAfter(first),
		shows: func(now truth) []string {
			if now.failover.Attempt > first.failover.Attempt+1 { // another attempt has ended since
				return append(promoting(now), "before: "+now.failover.Error)
			}
			return append(promoting(now), fmt.Sprintf("before: %s was lost in attempt %d\n", first.failover.Executor, first.failover.Attempt))
		},
	})
	release()
	d.see(moment{name: "The others have switched.", when: isDone, shows: switched})
	d.start(first.leader)
}

func (d *deployment) loseTheQuorum(_, to string) {
	now, release := d.begin(to)
	left := d.bystander(now)
	lost := slices.DeleteFunc([]string{"node1", "node2", "node3"}, func(name string) bool { return name == left })
	d.kill(lost...)
	leaderless := func(now truth) bool { return now.leader == "" && slices.Equal(now.alive, []string{left}) }
	missing := []string{"1 of 3 voters can vote, and a leader needs 2", "next: start at least 1 of these agents: " + strings.Join(lost, ", ") + "\n"}
	d.see(moment{
		name: "The quorum is lost.", when: leaderless,
		shows: func(now truth) []string {
			return append(missing, "last seen: "+promoting(now)[0], "There is no leader: ")
		},
	})
	waiting := d.screen
	d.screen = open(d.T, strings.Join(d.Addrs(""), ","))
	d.see(moment{
		name: "The operator looks around in a second terminal.", command: "lockstep status --verbose", when: leaderless,
		shows: func(now truth) []string {
			return append(missing, "leader none", "failovers 1 unfinished\n", "last seen promoting: "+promoting(now)[0], "lockstep history failovers watch "+now.failover.ID+"\n")
		},
	})
	d.screen = waiting
	release()
	d.start(lost[0])
	d.see(moment{name: "There is a leader again, and it finishes the failover.", when: isDone, shows: switched})
	d.start(lost[1])
}

// away takes a site's storage away, and returns the function that brings it back.
func (d *deployment) away(site string) (back func()) {
	d.Helper()
	move := func(from, to string) {
		if err := os.Rename(from, to); err != nil {
			d.Fatal(err)
		}
	}
	move(d.Sites[site], d.Sites[site]+".away")
	return func() { move(d.Sites[site]+".away", d.Sites[site]) }
}

func (d *deployment) loseTheTarget(from, to string) {
	back := d.away(to)
	d.screen.enter("lockstep failover " + d.Name + " " + to + " --allow-working-site --yes --wait")
	d.see(moment{
		name: "No member reaches " + to + ", and nothing has changed.",
		when: func(now truth) bool { return now.failover.Phase == client.PhaseFailed && !now.cluster.Held },
		shows: func(now truth) []string {
			return []string{"failed: " + now.failover.Error, d.Name + " is still active at " + now.activeSite() + "\n", prompt}
		},
	})
	d.see(moment{
		name: "The operator asks what is wrong.", command: d.screen.advised("type:"),
		when: func(now truth) bool { return now.cluster.ActiveBackendID == from },
		shows: func(now truth) []string {
			return []string{`no member reaches site "` + now.cluster.SiteLabel(to) + `"`, "make it reachable"}
		},
	})
	back()
}

func (d *deployment) hangADriver(_, to string) {
	now, release := d.begin(to)
	executor, _, _ := strings.Cut(now.failover.Executor, "@")
	for _, pid := range devcluster.Children(d.pids[executor]) {
		if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
			d.Fatal(err)
		}
	}
	d.see(moment{
		name:  "The driver of " + executor + " hangs, and another member promotes.",
		when:  promotesAfter(now),
		shows: func(now truth) []string { return append(promoting(now), "before: "+now.failover.Error) },
	})
	release()
	d.see(moment{name: "All have switched.", when: isDone, shows: switched})
}

// holdTheCluster kills the drivers while one of them promotes. The only attempt has then ended
// with an unknown outcome.
func (d *deployment) holdTheCluster(from, to string) {
	d.kill("node1", "node2", "node3")
	for _, n := range d.Nodes {
		config, err := os.OpenFile(filepath.Join(n.Dir, "lockstep.yaml"), os.O_APPEND|os.O_WRONLY, 0)
		if err == nil {
			_, err = fmt.Fprintln(config, "failover: {attempts: 1}")
		}
		if err != nil || config.Close() != nil {
			d.Fatal(err)
		}
	}
	d.start("node1", "node2", "node3")
	d.whole()
	_, release := d.begin(to)
	for name := range d.pids {
		for _, pid := range devcluster.Children(d.pids[name]) {
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended
		}
	}
	isHeld := func(now truth) bool { return now.failover.Phase == client.PhaseFailed && now.cluster.Held }
	d.see(moment{
		name: "The failover has failed, and may have promoted " + to + ".", when: isHeld,
		shows: func(now truth) []string {
			return []string{d.Name + " is held: " + now.cluster.SitePhrase(to) + " may have been promoted, so no member serves\n", "failed: " + now.failover.Error, prompt}
		},
	})
	release()
	advice := d.screen.advised("to use " + client.Naming{}.SiteName(from) + " again, type:")
	d.see(moment{
		name: "The status says so, too.", command: "lockstep status --verbose", when: isHeld,
		shows: func(truth) []string { return []string{", held\n", "next: lockstep failover " + d.Name + " SITE"} },
	})
	d.screen.enter(advice + " --wait")
	d.see(moment{
		name: "The operator types what the screen has advised.", when: isHeld,
		shows: func(now truth) []string {
			return []string{"This lets " + d.Name + " serve from " + now.cluster.SiteName(from) + " again.\n", "Type " + d.Name + " to continue:"}
		},
	})
	d.screen.answer(d.Name)
	d.see(moment{
		name: d.Name + " serves again.", shows: switched,
		when: func(now truth) bool { return isDone(now) && !now.cluster.Held && now.cluster.ActiveBackendID == from },
	})
}

func (d *deployment) loseASite(from, to string) {
	victim := d.bystander(d.whole())
	d.kill(victim)
	back := d.away(from)
	d.see(moment{
		name: victim + " and the storage of " + from + " are lost.", command: "lockstep cluster show " + d.Name,
		when: func(now truth) bool {
			return now.leader != "" && !slices.ContainsFunc(now.cluster.Members, func(m client.ClusterMember) bool { return m.State == client.StateCurrent })
		},
		shows: func(now truth) (all []string) {
			for _, m := range now.cluster.Members {
				all = append(all, m.Host+" "+map[bool]string{true: "yes", false: "no"}[*m.Up]+" "+m.State+" ", m.Error)
			}
			return all
		},
	})
	d.screen.enter("lockstep failover --site " + from + " --wait")
	d.see(moment{
		name: "The operator is asked once for the whole site.",
		when: func(now truth) bool { return now.cluster.ActiveBackendID == from },
		shows: func(truth) []string { // the last measurement of the target may be from before the loss
			return []string{
				d.Name + " " + from + " " + to + " forced", "replication: the target ", "members: 2 of 3 switch, without " + victim + "@files (down)", "Type " + from + " to continue:",
			}
		},
	})
	d.screen.answer(from)
	d.see(moment{
		name: "Every cluster works at the other site.",
		when: func(now truth) bool { return isDone(now) && now.cluster.ActiveBackendID == to },
		shows: func(now truth) []string {
			next := ""
			if now.cluster.Disabled {
				next = " lockstep cluster enable " + d.Name
			}
			return []string{fmt.Sprintf("%s %s done%s", d.Name, now.cluster.ActiveBackendID, next), prompt}
		},
	})
	back()
	d.start(victim)
	d.whole()
}
