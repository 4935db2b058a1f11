package members

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// catchUpWithin limits a member's wait for the Raft log, so that its driver still has time to answer.
const catchUpWithin = 15 * time.Second

// previewQuestion asks what the check of an import would report about the volumes after the one with the ID After.
type previewQuestion struct {
	Cluster string `json:"cluster"`
	After   string `json:"after"`
	Index   uint64 `json:"index"` // of the asker's state, which has the records
}

// PreviewImport returns what the check of an import would report about the volumes after a marker. For the first
// page it asks every live member, because each has its own driver and configuration.
func (m *Members) PreviewImport(ctx context.Context, cluster, after string) (fsm.ReportChecked, error) {
	q := previewQuestion{cluster, after, m.process.Applied().Index()}
	if after != "" {
		return m.preview.askAny(ctx, cluster, q)
	}

	live, err := m.others(cluster)
	if err != nil {
		return fsm.ReportChecked{}, err
	}
	if m.serves(m.node, cluster) {
		live = slices.Insert(live, 0, raftnode.PeerStatus{ID: m.node})
	}
	if len(live) == 0 {
		return fsm.ReportChecked{}, errors.New("no member is up: start its nodes")
	}

	reports := make([]fsm.ReportChecked, len(live))
	errs := make([]error, len(live))
	var wg sync.WaitGroup
	for i, p := range live {
		wg.Go(func() {
			reports[i], errs[i] = m.preview.ask(ctx, p, q)
			if errs[i] != nil {
				errs[i] = fmt.Errorf("node %s: %s", p.ID, explain.Error(errs[i]))
			}
		})
	}
	wg.Wait()

	// All members see the same storage, but each may lack another backup store or ability.
	report := reports[0]
	for _, other := range reports[1:] {
		report.Unchecked = fsm.JoinUnchecked(report.Unchecked, other.Unchecked)
	}
	return report, errors.Join(errs...)
}

// withoutStore names the backups that are in none of the stores, or returns "".
func withoutStore(s *fsm.State, stores []fsm.BackupStore) string {
	var example fsm.VolumeBackup
	count := 0
	for b := range s.VolumeBackups(0) {
		if _, has := b.StoreAmong(stores); b.Stored && !has {
			example = b
			count++
		}
	}
	if count == 0 {
		return ""
	}
	return fmt.Sprintf("%s whose store is not in volume_backups, such as %s of %s", explain.Count(count, "backup"), example.ID, example.Service)
}

func (m *Members) previewHere(ctx context.Context, q previewQuestion) (fsm.ReportChecked, error) {
	if err := m.awaitIndex(ctx, q.Index); err != nil {
		return fsm.ReportChecked{}, asRefusal(err)
	}
	report, err := m.hosts.PreviewImport(ctx, q.Cluster, q.After)
	if err != nil {
		return report, asRefusal(err)
	}
	if q.After == "" { // a member reports its stores only once its driver is open
		report.Unchecked = fsm.JoinUnchecked(report.Unchecked, withoutStore(m.process.Applied(), m.hosts.BackupStores()))
	}
	return report, nil
}

// awaitIndex waits until this node has applied a log entry.
func (m *Members) awaitIndex(ctx context.Context, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, catchUpWithin)
	defer cancel()
	for {
		var reached bool
		changed := m.process.View(func(s *fsm.State) { reached = s.Index() >= index })
		if reached {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("it has not applied the imported records yet: %w", ctx.Err())
		}
	}
}
