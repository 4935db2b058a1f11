package advice_test

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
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

// decisions returns the code and the command of each step. A step that says nothing to do has no remedy.
func decisions(steps []advice.Step) string {
	var all []string
	for _, s := range steps {
		remedy := cmp.Or(strings.TrimPrefix(s.Command(), "lockstep "), "no command")
		if s.String() == "" {
			remedy = "no remedy"
		}
		all = append(all, string(s.Code)+": "+remedy)
	}
	return strings.Join(all, " | ")
}

// mentions reports whether the problem of a step has each name or number as a whole word. A finding has no fields for them.
func mentions(s advice.Step, facts ...string) bool { return hasWords(s.Problem(), facts...) }

func hasWords(text string, words ...string) bool {
	for _, word := range words {
		if !regexp.MustCompile(`\b` + regexp.QuoteMeta(word) + `\b`).MatchString(text) {
			return false
		}
	}
	return true
}

func TestWhatAClusterNeedsNext(t *testing.T) {
	t.Parallel()
	const maybeLost = "cluster_down: failover c site-b --enable --wait"
	const held = "cluster_held: failover c SITE --enable --wait"
	const targetAway = " | target_unreachable: no command"
	working, failing := members(client.StateCurrent), members(client.StateError, client.StateError)
	for name, tc := range map[string]struct {
		is       client.Cluster
		want     string
		failover string   // the target and mode of the first step
		facts    []string // what only the words of the first step tell
	}{
		"works":                  {is: client.Cluster{Members: working}},
		"switching":              {is: client.Cluster{Members: failing, Failover: "f1", Held: true, Disabled: true}},
		"no leader has answered": {is: client.Cluster{Members: []client.ClusterMember{{State: client.StateUnknown}}}},
		"lost, and the second target has the better copy": {
			client.Cluster{Members: failing, Disabled: true, Outlook: outlook(client.SiteLost, client.SiteBehind, client.SiteStandby)},
			"site_lost: failover c site-c --wait", "site-c forced",
			[]string{"bring the primary site back"},
		},
		"lost with its target": {
			client.Cluster{Members: failing, Outlook: outlook(client.SiteLost, client.SiteAway)},
			"site_lost: no command" + targetAway, "",
			[]string{"bring the primary site back"},
		},
		"importing": {
			client.Cluster{Members: failing, Disabled: true, Move: client.MoveImporting},
			"migration: import finish FILE", "",
			[]string{"waits for the import"},
		},
		"checking": {
			client.Cluster{Members: failing, Move: client.MoveChecking},
			"migration: import finish FILE", "",
			[]string{"passed their check"},
		},
		"paused": {
			client.Cluster{Members: failing, Move: client.MovePaused},
			"migration: export cancel", "",
			[]string{"paused"},
		},
		"full": {
			client.Cluster{Members: failing, Outlook: outlook(client.SiteFailing, client.SiteFollowing)},
			"cluster_down: switchover c site-b", "site-b planned",
			[]string{"2 members"},
		},
		"down, without an outlook": {client.Cluster{Members: failing}, maybeLost, "site-b forced", nil},
		"down, without an outlook, without a way out": {
			client.Cluster{Members: failing, NotReady: []string{"site-b"}}, "cluster_down: no command", "", []string{"fix what the members report"},
		},
		"down, without an outlook, with a target that answers": {
			client.Cluster{Members: failing, NotReady: []string{"site-b"}, Replication: []client.Replication{{BackendID: "site-b", Reachable: true}}}, maybeLost, "site-b forced", nil,
		},
		"disabled by a failed failover": {
			client.Cluster{Members: working, Disabled: true, DisabledReason: "failover-error"}, "disabled: cluster enable c", "", nil,
		},
		"frozen": {client.Cluster{Members: working, Frozen: true, Disabled: true, DisabledReason: "frozen"}, "frozen: cluster thaw c", "", nil},
		"held by a forced failover": {
			client.Cluster{Members: working, Held: true, HeldTarget: "site-c", Outlook: outlook(client.SiteWorking, client.SiteUnknown, client.SiteUnknown)}, held, "site-c forced", nil,
		},
		"held, and the target does not answer": {
			client.Cluster{Members: working, Held: true, HeldTarget: "site-b", Outlook: outlook(client.SiteWorking, client.SiteAway)},
			held + targetAway, "default forced", nil,
		},
		"held by a planned failover, and the old site is lost": {
			client.Cluster{Members: failing, Held: true, Outlook: outlook(client.SiteLost, client.SiteStandby)}, held, "site-b forced", nil,
		},
		"held by a group": {
			client.Cluster{Members: working, Held: true, HeldGroup: client.GroupSite{ID: "g", Site: "site-b"}},
			"cluster_held: failover c SITE --group g --wait", "site-b forced",
			[]string{"of a group"},
		},
		"stuck": {
			client.Cluster{Members: members(client.StateStuck, client.StateCurrent)},
			"member_stuck: node remove n1", "",
			[]string{"n1@f"},
		},
		"volumes elsewhere": {
			client.Cluster{Members: working, OutOfReach: 1, LastFailover: "f7"},
			"left_behind: history failovers show f7", "",
			[]string{"1 volume"},
		},
		"volumes elsewhere, without an outlook": {
			client.Cluster{Members: working, OutOfReach: 2},
			"left_behind: history failovers list --cluster c", "",
			[]string{"2 volumes"},
		},
	} {
		tc.is.Name, tc.is.ActiveBackendID = "c", "default"
		tc.is.Targets = []string{"site-b", "site-c"}[:max(1, len(tc.is.Outlook)-1)]
		steps, failover := advice.Steps(tc.is, nil), ""
		modes := map[advice.TaskKind]string{advice.TaskFailover: client.Forced, advice.TaskResolve: client.Forced, advice.TaskSwitchover: client.Planned}
		if len(steps) > 0 && modes[steps[0].Task.Kind] != "" {
			failover = steps[0].Task.Site + " " + modes[steps[0].Task.Kind]
		}
		if got := decisions(steps); got != tc.want || failover != tc.failover {
			t.Errorf("%s:\n got %q, failover %q\nwant %q, failover %q", name, got, failover, tc.want, tc.failover)
			continue
		}
		if len(steps) == 0 {
			continue
		}

		// The command for a held cluster has no site, so its note must propose one.
		first := steps[0]
		proposesSite := first.Task.Kind != advice.TaskResolve || strings.HasSuffix(first.Note, first.Task.Site)
		if !hasWords(lines(steps[:1]), tc.facts...) || !proposesSite {
			t.Errorf("%s: want %q and any proposed site in\n%s", name, tc.facts, lines(steps))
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
