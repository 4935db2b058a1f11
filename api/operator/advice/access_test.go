package advice_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func TestStatusShowsWhatLiveNodesReportOfOpenStack(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		report client.Upkeep
		code   advice.Code
		facts  []string
	}{
		{client.Upkeep{Access: client.Access{NoEmergencyToken: true}}, "no_emergency_access", []string{"n3"}},
		{client.Upkeep{Access: client.Access{KeystoneError: "timeout"}}, "keystone_unavailable", []string{"n3"}},
		{client.Upkeep{Access: client.Access{AccountError: "wrong password"}}, "account_rejected", []string{"n3", "wrong password"}},
		{client.Upkeep{DownComputeHosts: []string{"c1", "c2"}}, "compute_host_down", []string{"2", "c1, c2"}},
		{client.Upkeep{DownComputeHosts: strings.Split("abcdefghijkl", "")}, "compute_host_down", []string{"i, j and 2 more"}},
	} {
		for _, alive := range []bool{true, false} {
			peers := []client.Peer{
				{ID: "n1", Suffrage: "voter", Alive: true, Leader: true},
				{ID: "n2", Suffrage: "voter", Alive: true},
				{ID: "n3", Suffrage: "voter", Alive: alive, Upkeep: &tc.report},
			}
			steps := advice.QuorumOf(client.Status{Leader: "n1"}, peers).Next()
			if step, shown := stepWith(steps, tc.code); shown != alive || (shown && !mentions(step, tc.facts...)) {
				t.Errorf("%s with %q, node alive: %v: got %s", tc.code, tc.facts, alive, lines(steps))
			}
		}
	}
}

func TestAdviceToRecoverInstancesMentionsAKeystoneOutage(t *testing.T) {
	t.Parallel()
	for _, outage := range []string{"", "timeout"} {
		report := &client.Upkeep{Access: client.Access{KeystoneError: outage}}
		peers := []client.Peer{{ID: "n1", Suffrage: "voter", Alive: true, Leader: true, Upkeep: report}}
		got := advice.QuorumOf(client.Status{Leader: "n1"}, peers).Next(lostAtHome("c"))
		recoversLater := func(s advice.Step) bool { return s.Continuation && s.Task.Kind == advice.TaskServers }
		if slices.ContainsFunc(got, recoversLater) != (outage != "") {
			t.Errorf("outage %q: got %s", outage, got)
		}
	}
}
