package advice_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func TestStatusShowsWhatLiveNodesReportOfOpenStack(t *testing.T) {
	t.Parallel()
	for want, report := range map[string]client.Upkeep{
		"no emergency access on n3":    {Access: client.Access{NoEmergencyToken: true}},
		"unavailable from n3":          {Access: client.Access{KeystoneError: "timeout"}},
		"on n3, wrong password":        {Access: client.Access{AccountError: "wrong password"}},
		"2 compute hosts down: c1, c2": {DownComputeHosts: []string{"c1", "c2"}},
		"i, j and 2 more":              {DownComputeHosts: strings.Split("abcdefghijkl", "")},
	} {
		for _, alive := range []bool{true, false} {
			peers := []client.Peer{
				{ID: "n1", Suffrage: "voter", Alive: true, Leader: true},
				{ID: "n2", Suffrage: "voter", Alive: true},
				{ID: "n3", Suffrage: "voter", Alive: alive, Upkeep: &report},
			}
			var shown strings.Builder
			for _, step := range advice.QuorumOf(client.Status{Leader: "n1"}, peers).Next() {
				_, _ = fmt.Fprintln(&shown, step.Problem())
			}
			if strings.Contains(shown.String(), want) != alive {
				t.Errorf("%q, node alive: %v: got %s", want, alive, &shown)
			}
		}
	}
}

func TestAdviceToRecoverInstancesMentionsAKeystoneOutage(t *testing.T) {
	t.Parallel()
	for _, outage := range []string{"", "timeout"} {
		report := &client.Upkeep{Access: client.Access{KeystoneError: outage}}
		peers := []client.Peer{{ID: "n1", Suffrage: "voter", Alive: true, Leader: true, Upkeep: report}}
		got := fmt.Sprint(advice.QuorumOf(client.Status{Leader: "n1"}, peers).Next(lostAtHome("c")))
		if strings.Contains(got, "without --instances") != (outage != "") {
			t.Errorf("outage %q: got %s", outage, got)
		}
	}
}
