package advice_test

import (
	"fmt"
	"strings"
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
		want  string
	}{
		{nodes: []*client.Upkeep{ends("node", 30), {}}},
		{nodes: []*client.Upkeep{{}, {}}, want: "warn: no running node saves state backups"},
		{nodes: []*client.Upkeep{{}, nil}},
		{nodes: []*client.Upkeep{{Backups: saves}, {Backups: client.Backups{Directory: "/b", Error: "full"}}}, want: "warn: n1 saves no state backups: full"},
		{nodes: []*client.Upkeep{ends("node", 29), ends("node", 29)}, want: "warn: the certificate expires in 29 days, on 0001-01-01, at n0, n1; lockstep security tls renew DIR"},
		{nodes: []*client.Upkeep{ends("ca", 20), ends("ca", 2)}, want: "bad: the CA certificate expires in 2 days, on 0001-01-01, at n1;"},
		{nodes: []*client.Upkeep{ends("api", 9)}, want: "warn: the API's certificate"},
		{nodes: []*client.Upkeep{ends("node", 9)}, down: true},
		{nodes: []*client.Upkeep{ends("node", -1)}, down: true, want: "bad: the certificate expired"},
	} {
		var peers []client.Peer
		for i, u := range test.nodes {
			peers = append(peers, client.Peer{ID: fmt.Sprint("n", i), Suffrage: "voter", Alive: !test.down, LastIndex: 1, Upkeep: u})
		}
		var got []string
		for _, s := range advice.Upkeep(peers) {
			got = append(got, fmt.Sprintf("%s: %s; %s", s.Level, s.Problem(), s))
		}
		if len(got) != min(len(test.want), 1) || !strings.HasPrefix(strings.Join(got, ""), test.want) {
			t.Errorf("got %q, want %q", got, test.want)
		}
	}
}
