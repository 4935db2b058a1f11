package cli_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

const wholeFailback = "failback c@x --guided --yes --discard-unreplicated"

func (s *returningSite) wantChanges(t *testing.T, want string) {
	t.Helper()
	if got := s.takeChanges(); !slices.Equal(got, strings.Fields(want)) {
		t.Errorf("the changes are %v, want %s", got, want)
	}
}

// Nova calls the host up, because on_fence has stopped its nova-compute only a moment ago.
func TestAGuidedFailbackStartsComputeBeforeItReadmitsAHost(t *testing.T) {
	t.Parallel()
	site, addr := newReturningSite(t)
	site.hosts = []client.ComputeHost{{Name: "back", Up: true, Reporting: true, UpdatedAt: at}}
	site.guards = []client.Guard{{Host: "back", Mode: "fenced", Confirmed: true}}
	site.cluster.Run = &client.Run{ID: "loss", State: client.RunStopped, Counts: map[string]int{client.ServerBlocked: 1}}
	heartbeats := 0
	site.before = func(request string) {
		switch request {
		case "POST /v1/runs/loss/cancel":
			site.cluster.Run = nil
		case "POST /v1/guards/back/start-compute":
			site.guards[0].StartsCompute = true
		case "GET /v1/compute-hosts":
			if site.guards[0].StartsCompute {
				heartbeats++
				site.hosts[0].UpdatedAt = site.hosts[0].UpdatedAt.Add(10 * time.Second)
			}
		case "POST /v1/guards/back/readmit":
			if heartbeats < 2 {
				t.Errorf("the host is readmitted after %d heartbeats", heartbeats)
			}
		}
	}
	screens{t, addr}.expect(wholeFailback, term.ExitDone, map[string]int{"does not send heartbeats yet": 1, "the failback is complete": 1})
	site.wantChanges(t, "clusters/c@x/reprotect runs/loss/cancel guards/back/start-compute guards/back/readmit failovers auto/berlin/arm")
}

func TestAGuidedFailbackWaitsForTheOnlyHostAndSaysWhy(t *testing.T) {
	t.Parallel()
	site, addr := newReturningSite(t)
	site.hosts = []client.ComputeHost{{Name: "back", BackendID: "default"}, {Name: "elsewhere", BackendID: "site-b"}}
	site.guards = nil
	screens{t, addr}.expect(wholeFailback+" --timeout 3s", term.ExitRefused, map[string]int{
		"waiting: compute host back is not ready, because nova-compute does not run": 1, "continue with step 3": 1, "elsewhere": 0,
	})
	site.wantChanges(t, "clusters/c@x/reprotect")
}

func TestAGuidedFailbackDeletesOldDisksOnlyWithConsent(t *testing.T) {
	t.Parallel()
	site, addr := newReturningSite(t)
	site.hosts = []client.ComputeHost{{Name: "back", Up: true}}
	site.guards = nil
	site.policy.State = "ready"
	site.copies = []client.LostCopy{{BackendID: "default", Reference: "old-disk"}}
	site.cluster.ActiveBackendID = "default"
	site.cluster.OldSites = nil
	site.cluster.Sites = []client.StorageSite{{BackendID: "default", Aside: client.Aside{Copies: 1, Mark: "m"}}}
	site.before = func(request string) {
		if strings.HasPrefix(request, "POST ") {
			site.cluster.Sites = nil
		}
	}
	screens{t, addr}.expect("failback c@x --guided --yes", term.ExitDone, map[string]int{"lockstep reprotect c@x default": 1})
	site.wantChanges(t, "")
	screens{t, addr}.expect(wholeFailback, term.ExitDone, map[string]int{"the failback is complete": 1})
	site.wantChanges(t, "clusters/c@x/reprotect")
}

func TestAGuidedFailbackStartsNoComputeWhoseQueueWouldDoHarm(t *testing.T) {
	t.Parallel()
	site, addr := newReturningSite(t)
	site.hosts = []client.ComputeHost{{Name: "back"}}
	site.guards = []client.Guard{{Host: "back", Mode: "fenced", Confirmed: true}}
	site.queuedOn = "back"
	screens{t, addr}.expect(wholeFailback+" --timeout 3s", term.ExitRefused, map[string]int{"waiting: compute host back is not ready, because a request": 1})
	site.wantChanges(t, "clusters/c@x/reprotect")
}

func TestAGuidedFailbackStartsNoComputeIfItCannotAskForHarmfulQueues(t *testing.T) {
	t.Parallel()
	site, addr := newReturningSite(t)
	site.hosts = []client.ComputeHost{{Name: "back"}}
	site.guards = []client.Guard{{Host: "back", Mode: "fenced", Confirmed: true}}
	site.broken = "/v1/guards"
	_, _, stderr := run(t, addr, strings.Fields(wholeFailback+" --timeout 3s")...)
	if !strings.Contains(stderr, "not for you") {
		t.Errorf("got %s", stderr)
	}
	site.wantChanges(t, "clusters/c@x/reprotect")
}

func TestReadmitWorksOffTheQueueOfAHostThatIsStillFenced(t *testing.T) {
	t.Parallel()
	site, addr := newReturningSite(t)
	site.hosts = []client.ComputeHost{{Name: "back", UpdatedAt: at}}
	site.guards = []client.Guard{{Host: "back", Mode: "fenced", Confirmed: true}}
	site.before = func(request string) {
		switch request {
		case "POST /v1/guards/back/start-compute":
			site.guards[0].StartsCompute = true
		case "GET /v1/compute-hosts":
			site.hosts[0].UpdatedAt = site.hosts[0].UpdatedAt.Add(10 * time.Second)
		}
	}
	screens{t, addr}.expect("guard readmit --all", term.ExitDone, map[string]int{"does not send heartbeats yet": 1})
	site.wantChanges(t, "guards/back/start-compute guards/back/readmit")
}

func TestReadmitRefusesAHostWithAHarmfulRequestInItsQueue(t *testing.T) {
	t.Parallel()
	site, addr := newReturningSite(t)
	site.hosts = []client.ComputeHost{{Name: "back"}}
	site.guards = []client.Guard{{Host: "back", Mode: "fenced", Confirmed: true}}
	site.queuedOn = "back"
	site.before = func(request string) { // somebody has started nova-compute
		if request == "GET /v1/compute-hosts" {
			site.hosts[0].Reporting = true
			site.hosts[0].UpdatedAt = site.hosts[0].UpdatedAt.Add(10 * time.Second)
		}
	}
	screens{t, addr}.expect("guard readmit back", term.ExitRefused, map[string]int{"compute.back": 1, "compute-alt.back": 1, "--queues-emptied": 1})
	site.wantChanges(t, "")
	screens{t, addr}.expect("guard readmit back --queues-emptied", term.ExitDone, nil)
	site.wantChanges(t, "guards/back/readmit")
}
