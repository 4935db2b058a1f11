package advice_test

import (
	"fmt"
	"regexp"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// members returns a member on each of the nodes n1, n2 and so on.
func members(states ...string) (all []client.ClusterMember) {
	for i, state := range states {
		node := fmt.Sprint("n", i+1)
		all = append(all, client.ClusterMember{Host: node + "@f", Node: node, State: state, Up: new(state != client.StateDown)})
	}
	return all
}

// outlook returns the states of default, site-b and site-c, with the modes that can work there.
func outlook(states ...string) (all []client.Outlook) {
	for i, state := range states {
		o := client.Outlook{BackendID: []string{"default", "site-b", "site-c"}[i], State: state}
		o.Planned.Possible, o.Forced.Possible = state == client.SiteFollowing, i > 0 && state != client.SiteAway
		all = append(all, o)
	}
	return all
}

// stepWith returns the first step with a code.
func stepWith(steps []advice.Step, code advice.Code) (advice.Step, bool) {
	i := slices.IndexFunc(steps, func(s advice.Step) bool { return s.Code == code })
	if i < 0 {
		return advice.Step{}, false
	}
	return steps[i], true
}

// mentions reports whether the problem of a step has each name or number as a whole word. A finding has no fields for them.
func mentions(s advice.Step, facts ...string) bool {
	for _, fact := range facts {
		if !regexp.MustCompile(`\b` + regexp.QuoteMeta(fact) + `\b`).MatchString(s.Problem()) {
			return false
		}
	}
	return true
}

func TestWhatAClusterNeedsNext(t *testing.T) {
	t.Parallel()
	const down, lost = "c is down: none of its 2 members works at the primary site", "c is down: the primary site is lost\n"
	const maybeLost = down + "\nfix what the members report or, if the primary site is lost: lockstep failover c site-b --enable --wait"
	const held = "c is held: a failed failover may have promoted another site, so no member serves\n" +
		"lockstep failover c SITE --enable --wait, with the site whose data you want to keep, such as "
	working, failing := members(client.StateCurrent), members(client.StateError, client.StateError)
	for name, tc := range map[string]struct {
		is       client.Cluster
		want     string
		failover string // the target and mode of the first step
	}{
		"works":                  {is: client.Cluster{Members: working}},
		"switching":              {is: client.Cluster{Members: failing, Failover: "f1", Held: true, Disabled: true}},
		"no leader has answered": {is: client.Cluster{Members: []client.ClusterMember{{State: client.StateUnknown}}}},
		"lost, and the second target has the better copy": {
			client.Cluster{Members: failing, Disabled: true, Outlook: outlook(client.SiteLost, client.SiteBehind, client.SiteStandby)},
			lost + "bring the primary site back, or fail over: lockstep failover c site-c --wait", "site-c forced",
		},
		"lost with its target": {
			client.Cluster{Members: failing, Outlook: outlook(client.SiteLost, client.SiteAway)},
			lost + "bring the primary site back, because no other site can take over now\nsite-b does not answer, so c cannot fail over to it\nmake site-b reachable again", "",
		},
		"importing": {
			client.Cluster{Members: failing, Disabled: true, Move: client.MoveImporting},
			"c waits for the import from Cinder\nsend its records with 'lockstep import FILE'; once it has stopped: lockstep import finish FILE", "",
		},
		"checking": {
			client.Cluster{Members: failing, Move: client.MoveChecking},
			"c serves no user until its imported volumes have passed their check\nsee the result, and continue: lockstep import finish FILE", "",
		},
		"paused": {
			client.Cluster{Members: failing, Move: client.MovePaused},
			"c is paused, so that Cinder can take over\nstop the nodes, apply the export's SQL and start Cinder; or, to serve again instead: lockstep export cancel", "",
		},
		"full": {
			client.Cluster{Members: failing, Outlook: outlook(client.SiteFailing, client.SiteFollowing)},
			down + "\nfix what the members report, or switch over without loss: lockstep switchover c site-b", "site-b planned",
		},
		"down, without an outlook": {client.Cluster{Members: failing}, maybeLost, "site-b forced"},
		"down, without an outlook, without a way out": {
			client.Cluster{Members: failing, NotReady: []string{"site-b"}}, down + "\nfix what the members report", "",
		},
		"down, without an outlook, with a target that answers": {
			client.Cluster{Members: failing, NotReady: []string{"site-b"}, Replication: []client.Replication{{BackendID: "site-b", Reachable: true}}}, maybeLost, "site-b forced",
		},
		"disabled by a failed failover": {
			client.Cluster{Members: working, Disabled: true, DisabledReason: "failover-error"}, "lockstep cluster enable c, to let it take new volumes at the primary site", "",
		},
		"frozen": {client.Cluster{Members: working, Frozen: true, Disabled: true, DisabledReason: "frozen"}, "lockstep cluster thaw c, to end the freeze when the work is over", ""},
		"held by a forced failover": {
			client.Cluster{Members: working, Held: true, HeldTarget: "site-c", Outlook: outlook(client.SiteWorking, client.SiteUnknown, client.SiteUnknown)}, held + "site-c", "site-c forced",
		},
		"held, and the target does not answer": {
			client.Cluster{Members: working, Held: true, HeldTarget: "site-b", Outlook: outlook(client.SiteWorking, client.SiteAway)},
			held + "default\nsite-b does not answer, so c cannot fail over to it\nmake site-b reachable again", "default forced",
		},
		"held by a planned failover, and the old site is lost": {
			client.Cluster{Members: failing, Held: true, Outlook: outlook(client.SiteLost, client.SiteStandby)}, held + "site-b", "site-b forced",
		},
		"held by a group": {
			client.Cluster{Members: working, Held: true, HeldGroup: client.GroupSite{ID: "g", Site: "site-b"}},
			"c is held: a failed failover of a group may have promoted another site, so no member serves\n" +
				"lockstep failover c SITE --group g --wait, with the site whose data you want to keep, such as site-b", "site-b forced",
		},
		"stuck": {
			client.Cluster{Members: members(client.StateStuck, client.StateCurrent)},
			"a process of the driver of n1@f cannot be ended\nrestart the machine of n1; if it does not come back, power it off and type: lockstep node remove n1", "",
		},
		"volumes elsewhere": {
			client.Cluster{Members: working, OutOfReach: 1, LastFailover: "f7"},
			"1 volume of c stayed at another site, out of reach\nlockstep history failovers show f7, to see what the last failover left behind", "",
		},
		"volumes elsewhere, without an outlook": {
			client.Cluster{Members: working, OutOfReach: 2},
			"2 volumes of c stayed at another site, out of reach\nlockstep history failovers list --cluster c, to find the failover whose record says why", "",
		},
	} {
		tc.is.Name, tc.is.ActiveBackendID = "c", "default"
		tc.is.Targets = []string{"site-b", "site-c"}[:max(1, len(tc.is.Outlook)-1)]
		steps, failover := advice.Steps(tc.is, nil), ""
		modes := map[advice.TaskKind]string{advice.TaskFailover: client.Forced, advice.TaskResolve: client.Forced, advice.TaskSwitchover: client.Planned}
		if len(steps) > 0 && modes[steps[0].Task.Kind] != "" {
			failover = steps[0].Task.Site + " " + modes[steps[0].Task.Kind]
		}
		if got := lines(steps); got != tc.want || failover != tc.failover {
			t.Errorf("%s:\n got %q, failover %q\nwant %q, failover %q", name, got, failover, tc.want, tc.failover)
		}
	}
}

func TestEachMemberThatIsDownGetsOneStep(t *testing.T) {
	t.Parallel()
	q := advice.QuorumOf(client.Status{Node: "n1"}, []client.Peer{voting("n1", 9), silent("n2", ""), voting("n3", 9), {ID: "n4"}})
	cl := client.Cluster{Members: members(client.StateCurrent, client.StateDown, client.StateDown, client.StateDown, client.StateDown)}
	const want = `start the agent of n2
n3@f is down, although its node answers
if it stays down, read the log of n3
start the agent of n4
empty the data directory of n5, then start its agent; the deployment continued without it`
	if got := lines(q.Next(cl)); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestMembersWithTheSameErrorShareAFault(t *testing.T) {
	t.Parallel()
	cl := client.Cluster{ActiveBackendID: "default", Members: members(client.StateError, client.StateError, client.StateError)}
	cl.Members[0].Error, cl.Members[1].Error, cl.Members[2].Error = "full", "denied", "full"
	want := []advice.Fault{{Text: "n1@f, n3@f cannot work at the primary site.", Raw: "full"}, {Text: "n2@f cannot work at the primary site.", Raw: "denied"}}
	if got := advice.Faults(cl); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestATargetThatIsBehindIsTheSecondChoice(t *testing.T) {
	t.Parallel()
	cl := client.Cluster{ActiveBackendID: "default", Targets: []string{"site-b", "site-c"}, Outlook: outlook(client.SiteWorking, client.SiteBehind, client.SiteFollowing)}
	cl.Outlook[1].Planned.Possible = true
	if to, _ := advice.Target(cl); to.Name != "site-c" {
		t.Errorf("got the target %q, want site-c", to.Name)
	}
	if ready := advice.Sites(cl)[1].Ready; ready.Level != advice.Warn {
		t.Errorf("site-b: got %+v, want a warning", ready)
	}
}

func TestNoSiteIsReadyDuringAMove(t *testing.T) {
	t.Parallel()
	cl := client.Cluster{
		Name: "c", ActiveBackendID: "default", Targets: []string{"site-b"}, Move: client.MovePaused,
		Members: members(client.StateCurrent), Outlook: outlook(client.SiteWorking, client.SiteFollowing),
	}
	if target := advice.Sites(cl)[1]; target.Mode != "" || target.Level == advice.Good {
		t.Errorf("the target is %+v", target)
	}
	if said := advice.Cluster(cl); said.Level == advice.Good {
		t.Errorf("the cluster is %+v", said)
	}
}
