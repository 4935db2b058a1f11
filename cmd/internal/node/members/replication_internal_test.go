package members

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// neighbour is a deployment whose only member, on node1, gives a fixed answer.
type neighbour struct {
	Deployment

	state  *fsm.State
	answer measurements
}

func (n *neighbour) Applied() *fsm.State { return n.state }

func (n *neighbour) View(fn func(*fsm.State)) <-chan struct{} {
	fn(n.state)
	return nil
}

func (*neighbour) Peers() ([]raftnode.PeerStatus, error) {
	return []raftnode.PeerStatus{{ID: "node1", Alive: true}}, nil
}

func (n *neighbour) Ask(context.Context, string, string, string, []byte) ([]byte, error) {
	return json.Marshal(n.answer)
}

func TestAWitnessBorrowsTheRecalledContactUntilTheMemberMeasures(t *testing.T) {
	t.Parallel()
	const cluster = "dev@files"
	n := &neighbour{state: fsm.NewState()}
	if err := n.state.Apply(fsm.Meta{Index: 1, Term: 1, At: 1}, fsm.RegisterService{Host: "node1@files", Node: "node1", Cluster: cluster, Targets: []string{"site-b"}}); err != nil {
		t.Fatal(err)
	}
	m := &Members{node: "witness", process: n, hosts: &worker.Host{}, peers: n, handlers: map[string]handler{}}
	m.replication = declare(m, "replication", anyNode, m.replicationHere)
	m.lags = declare(m, "lags", anyNode, m.lagsHere)

	contact := fsm.Contact{At: fsm.TimeOf(time.Now()), LagKnown: true, LagMS: 1500}
	n.answer.Recalled = map[string][]api.Replication{cluster: {
		{BackendID: "site-b", Host: "node2@files", Recalled: true}, // node1 cannot speak for it
		{BackendID: "site-b", Host: "node1@files", Recalled: true, Contact: contact},
	}}
	m.Borrow(t.Context())
	if got := m.Recalled(cluster); len(got) != 1 || got[0].Contact != contact || !got[0].Recalled || m.Replication(cluster) != nil {
		t.Errorf("after the member's restart: recalled %+v, measured %+v", got, m.Replication(cluster))
	}

	n.answer = measurements{Now: time.Now(), ByCluster: map[string][]api.Replication{cluster: {{BackendID: "site-b", Host: "node1@files"}}}}
	m.Borrow(t.Context())
	if got := m.Recalled(cluster); got != nil || len(m.Replication(cluster)) != 1 {
		t.Errorf("after its first measurement: recalled %+v, measured %+v", got, m.Replication(cluster))
	}
}
