package members

import (
	"context"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// maxKeyProblems bounds each list of a report, so that it fits into an answer.
const maxKeyProblems = 1000

// KeyCheck reads the keys of some volumes until its context ends.
type KeyCheck func(context.Context, []fsm.Volume) preflight.KeyReport

type keysQuestion struct {
	Cluster string        `json:"cluster"`
	Group   string        `json:"group"`
	Within  time.Duration `json:"within"`
}

// VolumeKeys finds out within some time which keys a failover would lack. It prefers a node at the target,
// which may have another Barbican, or no way to this one.
func (m *Members) VolumeKeys(ctx context.Context, cluster, group, target string, within time.Duration) preflight.KeyReport {
	q := keysQuestion{cluster, group, within}
	ctx, cancel := context.WithTimeout(ctx, within+within/2)
	defer cancel()
	peers, _ := m.process.Peers() // this node is left
	for _, p := range peers {
		if !p.Alive || p.Site != target || !m.serves(p.ID, cluster) {
			continue
		}
		if report, err := m.volumeKeys.ask(ctx, p, q); err == nil {
			report.AtTarget = true
			return report
		}
	}
	report, _ := m.volumeKeysHere(ctx, q)
	return report
}

func (m *Members) volumeKeysHere(ctx context.Context, q keysQuestion) (preflight.KeyReport, error) {
	ctx, cancel := context.WithTimeout(ctx, q.Within)
	defer cancel()
	r := m.CheckKeys(ctx, preflight.NeedKeys(m.process.Applied(), q.Cluster, q.Group))
	r.Node, r.More = m.node, max(len(r.Lacking)-maxKeyProblems, 0)+max(len(r.Unchecked)-maxKeyProblems, 0)
	r.Lacking, r.Unchecked = r.Lacking[:min(len(r.Lacking), maxKeyProblems)], r.Unchecked[:min(len(r.Unchecked), maxKeyProblems)]
	return r, nil
}

// withoutBarbican is the check of a node that has no Keystone.
func withoutBarbican(_ context.Context, volumes []fsm.Volume) preflight.KeyReport {
	report := preflight.KeyReport{Volumes: len(volumes)}
	for _, v := range volumes {
		report.Lacking = append(report.Lacking, fsm.Straggler{ID: v.ID, Name: v.Name, Why: "the node reaches no Barbican: set auth.keystone in its configuration"})
	}
	return report
}
