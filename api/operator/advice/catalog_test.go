package advice_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func reporting(endpoints ...client.VolumeEndpoint) client.Peer {
	return client.Peer{Alive: true, Format: 6, Upkeep: &client.Upkeep{Catalog: &client.Catalog{Endpoints: endpoints}}}
}

func failingCatalog(access client.Access) client.Peer {
	return client.Peer{Alive: true, Upkeep: &client.Upkeep{Access: access, Catalog: &client.Catalog{Error: "no catalog"}}}
}

func TestOnlyAConfirmedVolumeEndpointIsGood(t *testing.T) {
	t.Parallel()
	own := client.VolumeEndpoint{URL: "internal", Result: client.EndpointOwn}
	foreign := client.VolumeEndpoint{URL: "internal", Result: client.EndpointForeign}
	unreachable := client.VolumeEndpoint{URL: "internal", Result: client.EndpointUnknown, Error: "timeout"}
	unreachablePublic := client.VolumeEndpoint{URL: "public", Result: client.EndpointUnknown, Error: "timeout"}
	dead := reporting(foreign)
	dead.Alive = false

	type levels = []advice.Level
	for name, test := range map[string]struct {
		peers []client.Peer
		move  string
		want  levels
		text  string // of the last sentence
	}{
		"no node checks":           {peers: []client.Peer{{Alive: true, Upkeep: &client.Upkeep{}}}},
		"before the first check":   {peers: []client.Peer{reporting()}, want: levels{advice.Unknown}, text: "not been checked yet"},
		"confirmed":                {peers: []client.Peer{reporting(own), reporting(unreachable)}, want: levels{advice.Good}, text: "is this"},
		"one node reaches Cinder":  {peers: []client.Peer{reporting(foreign), reporting(own)}, want: levels{advice.Bad}, text: "is not this"},
		"a dead node's old result": {peers: []client.Peer{reporting(own), dead}, want: levels{advice.Good}, text: "is this"},
		"no endpoint answers":      {peers: []client.Peer{reporting(unreachable)}, want: levels{advice.Warn}, text: "could not be checked"},
		"only the public endpoint is unreachable": {
			peers: []client.Peer{reporting(own, unreachablePublic)}, want: levels{advice.Good, advice.Unknown}, text: "could not be checked",
		},
		"during an import": {
			peers: []client.Peer{reporting(foreign)}, move: client.MoveImporting, want: levels{advice.Unknown}, text: "during a migration",
		},
		"the catalog is unusable": {
			peers: []client.Peer{reporting(), failingCatalog(client.Access{})}, want: levels{advice.Warn}, text: "could not be checked",
		},
		"Keystone is down": {
			peers: []client.Peer{failingCatalog(client.Access{KeystoneError: "timeout"})}, want: levels{advice.Unknown}, text: "could not be checked",
		},
	} {
		for i := range test.peers {
			test.peers[i].ID = fmt.Sprint("n", i)
			test.peers[i].Suffrage = "voter"
		}
		test.peers[0].Leader = true
		peers := append([]client.Peer{{ID: "witness", Suffrage: "voter", Alive: true}}, test.peers...)
		q := advice.QuorumOf(client.Status{Leader: "n0", Move: test.move}, peers)

		var got levels
		var lastText string
		for _, s := range q.VolumeEndpoints() {
			got = append(got, s.Level)
			lastText = s.Text
			isStep := slices.ContainsFunc(q.Next(), func(step advice.Step) bool {
				return strings.HasPrefix(step.Problem(), s.Text) && step.Level == s.Level
			})
			if needsOperator := s.Level == advice.Bad || s.Level == advice.Warn; isStep != needsOperator {
				t.Errorf("%s: %+v, but the steps are %+v", name, s, q.Next())
			}
		}
		if !slices.Equal(got, test.want) || !strings.Contains(lastText, test.text) {
			t.Errorf("%s: got %q and %q, want %q and %q", name, got, lastText, test.want, test.text)
		}
	}
}
