package advice_test

import (
	"fmt"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func TestUpkeepWarnsOfWhatIsMissingOrEnds(t *testing.T) {
	t.Parallel()
	saves := client.Backups{Directory: "/b"}
	ends := func(use string, days int) *client.Upkeep {
		return &client.Upkeep{Backups: saves, Certificates: []client.Certificate{{Use: use, DaysLeft: days}}}
	}
	for _, test := range []struct {
		nodes []*client.Upkeep
		down  bool
		level advice.Level
		code  advice.Code // empty if no step is needed
		facts []string
		task  string // the command
	}{
		{nodes: []*client.Upkeep{ends("node", 30), {}}},
		{nodes: []*client.Upkeep{{}, {}}, level: advice.Warn, code: "no_state_backups"},
		{nodes: []*client.Upkeep{{}, nil}},
		{
			nodes: []*client.Upkeep{{Backups: saves}, {Backups: client.Backups{Directory: "/b", Error: "full"}}},
			level: advice.Warn, code: "state_backup_fails", facts: []string{"n1", "full"},
		},
		// All certificates have one code, so only the words tell them apart.
		{
			nodes: []*client.Upkeep{ends("node", 29), ends("node", 29)},
			level: advice.Warn, code: "certificate_expires", facts: []string{"the certificate expires in 29 days", "0001-01-01", "at n0, n1"},
			task: "lockstep security tls renew DIR",
		},
		{
			nodes: []*client.Upkeep{ends("ca", 20), ends("ca", 2)},
			level: advice.Bad, code: "certificate_expires", facts: []string{"the CA certificate expires in 2 days", "0001-01-01", "at n1"},
			task: "lockstep security tls renew DIR",
		},
		{nodes: []*client.Upkeep{ends("api", 9)}, level: advice.Warn, code: "certificate_expires", facts: []string{"the API's certificate"}},
		{nodes: []*client.Upkeep{ends("node", 9)}, down: true},
		{
			nodes: []*client.Upkeep{ends("node", -1)}, down: true,
			level: advice.Bad, code: "certificate_expires", facts: []string{"the certificate expired"},
			task: "lockstep security tls renew DIR",
		},
	} {
		var peers []client.Peer
		for i, u := range test.nodes {
			peers = append(peers, client.Peer{ID: fmt.Sprint("n", i), Suffrage: "voter", Alive: !test.down, LastIndex: 1, Upkeep: u})
		}
		steps := advice.Upkeep(peers)
		if len(steps) != min(len(test.code), 1) {
			t.Errorf("got %q, want %q", lines(steps), test.code)
		}
		for _, s := range steps {
			if s.Code != test.code || s.Level != test.level || !mentions(s, test.facts...) || s.Command() != test.task {
				t.Errorf("got %s %s: %q, want %+v", s.Level, s.Code, lines(steps), test)
			}
		}
	}
}
