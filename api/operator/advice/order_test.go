package advice_test

import (
	"cmp"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// remedies returns the command of each step. For an action without one, it returns the code of the finding, if there is one.
func remedies(steps []advice.Step) string {
	var all []string
	for _, s := range steps {
		remedy := strings.TrimPrefix(s.Command(), "lockstep ")
		if remedy == "" && s.Action != "" {
			remedy = cmp.Or(string(s.Code), s.Action)
		}
		all = append(all, remedy)
	}
	return strings.Join(all, " | ")
}

func lostAtHome(name string) client.Cluster {
	return client.Cluster{
		Name: name, ActiveBackendID: "default", Targets: []string{"site-b"}, Nova: true,
		Members: members(client.StateError), Outlook: outlook(client.SiteLost, client.SiteStandby),
	}
}

// failedOver returns a cluster that works at site-b, with the states of its primary site.
func failedOver(name, state, old string) client.Cluster {
	cl := lostAtHome(name)
	cl.ActiveBackendID, cl.Epoch, cl.LastFailover, cl.OutOfReach = "site-b", 2, "f", 1
	cl.Members, cl.Outlook = members(client.StateCurrent), outlook(state, client.SiteWorking)
	if old != "" {
		cl.OldSites = []client.OldSite{{BackendID: "default", State: old, Message: "site default is " + old}}
	}
	if state != client.SiteFollowing {
		cl.Promise = &client.Promise{Sites: []client.Standing{{BackendID: "default", Breaches: []client.Breach{{Kind: client.BreachLoss}, {Kind: client.BreachOverdue}}}}}
		cl.Drill = &client.Run{ID: "d", Target: "site-b", State: client.RunRunning, Drill: &client.Drill{From: "default", CleanUpError: "no route"}}
	}
	return cl
}

func TestOneStepForOneCauseAndTheMostUrgentFirst(t *testing.T) {
	t.Parallel()
	const leave, returns = "failover z site-b --instances --enable --wait", "former_primary_unreachable"
	away := failedOver("a", client.SiteAway, client.OldSiteUnreachable)
	fresh := away
	fresh.Disabled, fresh.DisabledReason, fresh.StaleAttachments = true, "failed-over", 2
	closed := failedOver("a", client.SiteBehind, client.OldSiteClosed)
	twiceLost := closed
	twiceLost.Members, twiceLost.Outlook, twiceLost.Drill = members(client.StateError), outlook(client.SiteStandby, client.SiteLost), nil
	ready := failedOver("a", client.SiteFollowing, "")
	fenceless := ready
	fenceless.MissingSteps = []string{"the fence hook ipmi cannot start on n1"}
	home := ready
	home.ActiveBackendID, home.OutOfReach, home.Outlook = "default", 0, outlook(client.SiteWorking, client.SiteFollowing)
	home.Outlook[1].Drillable, home.Replication = true, []client.Replication{{BackendID: "site-b"}}
	for want, clusters := range map[string][]client.Cluster{
		"failover --site default --instances --enable --wait":                                   {lostAtHome("y"), lostAtHome("z")},
		"failover y site-b --instances --enable --wait | " + leave + " | drill a site-b --wait": {home, lostAtHome("y"), lostAtHome("z")},
		leave + " | instances recover a --wait | cluster enable a":                              {fresh, lostAtHome("z")},
		returns:                          {away, failedOver("b", client.SiteAway, "")},
		"former_primary_open | " + leave: {lostAtHome("z"), failedOver("a", client.SiteBehind, client.OldSiteOpen)},
		"lost-writes list a default | reprotect a default --wait | failback a --guided": {closed},
		"site_lost | ":                                 {twiceLost},
		"former_primary_resyncing":                     {failedOver("a", client.SiteBehind, client.OldSiteResyncing)},
		"failback a --instances --dry-run":             {{Name: "a", ActiveBackendID: "site-b", Targets: []string{"site-b"}, Nova: true}},
		"config validate CONFIG | failback a --guided": {fenceless},
		"failback --site site-b --guided":              {ready, failedOver("b", client.SiteFollowing, "")},
	} {
		if got := remedies(advice.Quorum{}.Next(clusters...)); got != want {
			t.Errorf("\n got %s\nwant %s", got, want)
		}
	}
}

func TestANodeAtALostSiteSharesItsStep(t *testing.T) {
	t.Parallel()
	const leave = "failover z site-b --instances --enable --wait"
	for site, want := range map[string]string{"default": leave + " | then start the agent of n2, as soon as you can", "site-b": leave + " | start the agent of n2"} {
		peers := []client.Peer{voting("n1", 9), silent("n2", ""), voting("n3", 9)}
		peers[1].Site = site
		steps := advice.QuorumOf(client.Status{Node: "n1"}, peers).Next(lostAtHome("z"))
		if got := remedies(steps); got != want {
			t.Errorf("n2 at %s: got %s", site, lines(steps))
		}
	}
}

func TestACertificateComesBeforeTheFailbackOnlyInItsLastDays(t *testing.T) {
	t.Parallel()
	const leave, renew, back = "failover z site-b --instances --enable --wait", " | security tls renew DIR", " | failback a --guided"
	for days, want := range map[int]string{20: leave + back + renew, 1: leave + renew + back} {
		node := voting("n1", 9)
		node.Upkeep = &client.Upkeep{Certificates: []client.Certificate{{Use: "node", DaysLeft: days}}}
		node.Upkeep.Backups.Directory = "backups"
		q := advice.QuorumOf(client.Status{Node: "n1"}, []client.Peer{node})
		if got := remedies(q.Next(failedOver("a", client.SiteFollowing, ""), lostAtHome("z"))); got != want {
			t.Errorf("%d days: got %s", days, got)
		}
	}
}

func TestNodesGetTheStepThatCanWork(t *testing.T) {
	t.Parallel()
	a, b := voting("a", 9), voting("b", 9)
	down := func(days int) client.Peer {
		c := silent("c", "")
		c.Upkeep = &client.Upkeep{Certificates: []client.Certificate{{Use: "node", DaysLeft: days}}}
		return c
	}
	for want, peers := range map[string][]client.Peer{
		"start the agent of c | security tls renew DIR": {a, b, down(1)},
		"security tls renew DIR | start the agent of c": {a, b, down(-1)},
		"init DIR --add NAME=HOST":                      {a, b},
		"":                                              {a, b, {ID: "joining", Alive: true}},
		"status --addr HOST:PORT | state restore --help": nil,
	} {
		status := client.Status{Node: "a", NotStarted: "2 of 3 expected nodes are here, start 1 more agent", AwaitedNodes: new(1)}
		if got := remedies(advice.QuorumOf(status, peers).Next()); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTheCountOfAwaitedNodesDecidesAndNotTheMessage(t *testing.T) {
	t.Parallel()
	for want, status := range map[string]client.Status{
		"status --addr HOST:PORT | state restore --help": {NotStarted: "in other words", AwaitedNodes: new(1)},
		"status --addr HOST:PORT":                        {NotStarted: "all expected nodes are here", AwaitedNodes: new(0)},
	} {
		if got := remedies(advice.QuorumOf(status, nil).Next()); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestQuarantinedCopiesAreNotAllThatAFormerPrimaryMayHave(t *testing.T) {
	t.Parallel()
	for state, want := range map[string]bool{client.OldSiteClosed: true, client.OldSiteResyncing: false, "": false} {
		cl := failedOver("a", client.SiteFollowing, state)
		cl.Sites = []client.StorageSite{{BackendID: "default", Aside: client.Aside{Copies: 1, Where: "volume-of-a-group"}}}
		if got := advice.Steps(cl, nil)[0].Problem(); strings.Contains(got, "its other volumes") != want {
			t.Errorf("in state %q: got %s", state, got)
		}
	}
}
