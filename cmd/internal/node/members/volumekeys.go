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

// VolumeKeys finds out, in about the time within, which encryption keys a failover would lack. It prefers to ask a
// node at the target site, which may use another Barbican, or may be unable to reach this node's.
func (m *Members) VolumeKeys(ctx context.Context, cluster, group, target string, within time.Duration) preflight.KeyReport {
	q := keysQuestion{cluster, group, within}
	ctx, cancel := context.WithTimeout(ctx, within+within/2)
	defer cancel()

	peers, _ := m.process.Peers() // after an error, this node checks the keys itself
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

// volumeKeysHere checks the keys from this node.
func (m *Members) volumeKeysHere(ctx context.Context, q keysQuestion) (preflight.KeyReport, error) {
	ctx, cancel := context.WithTimeout(ctx, q.Within)
	defer cancel()
	r := m.CheckKeys(ctx, preflight.NeedKeys(m.process.Applied(), q.Cluster, q.Group))
	r.Node = m.node

	// Cut both lists, and count what is left out.
	total := len(r.Lacking) + len(r.Unchecked)
	r.Lacking = r.Lacking[:min(len(r.Lacking), maxKeyProblems)]
	r.Unchecked = r.Unchecked[:min(len(r.Unchecked), maxKeyProblems)]
	r.More = total - len(r.Lacking) - len(r.Unchecked)
	return r, nil
}

// withoutBarbican is the check of a node that has no Keystone.
func withoutBarbican(_ context.Context, volumes []fsm.Volume) preflight.KeyReport {
	const why = "the node reaches no Barbican: set auth.keystone in its configuration"
	report := preflight.KeyReport{Volumes: len(volumes)}
	for _, v := range volumes {
		report.Lacking = append(report.Lacking, fsm.Straggler{ID: v.ID, Name: v.Name, Why: why})
	}
	return report
}
