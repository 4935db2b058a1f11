package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// keepContactEvery is how often a service writes its contact file while the active site works.
const keepContactEvery = 15 * time.Second

// contactVersion is the format of the contact file. A file of another version is ignored.
const contactVersion = 1

// keptContact is the content of [Service].ContactFile: the last measurement in which the active
// site worked. It lets an operator see what a failover loses after the agent has restarted.
type keptContact struct {
	Version int                      `json:"version"`
	Cluster string                   `json:"cluster"`
	Token   driverhost.Token         `json:"token"` // of the epoch in which it was measured
	At      time.Time                `json:"at"`
	Lags    map[string]time.Duration `json:"lags"`  // by target, in nanoseconds; negative if unknown
	Final   bool                     `json:"final"` // the next measurement failed

	// Replicas is by target. With a report, the target's entry in Lags is the report's WorstLag.
	Replicas map[string]*preflight.ReplicaReport `json:"replicas,omitempty"`
}

// contactKeeper keeps the last measurement in which the active site worked, in memory and in
// [Service].ContactFile.
type contactKeeper struct {
	*member

	writeDue chan struct{} // capacity one

	// Guarded by mu.
	last             *keptContact // nil until the active site has worked, or the file has been used
	restored         *keptContact // from the file of an earlier agent, until the first measurement
	writeRequestedAt time.Time
}

func newContactKeeper(m *member) *contactKeeper {
	return &contactKeeper{member: m, writeDue: make(chan struct{}, 1)}
}

// contactIn returns the record of a measurement under the committed epoch.
func (ck *contactKeeper) contactIn(s *fsm.State, stats *driverhost.Stats, replicas replicaReports) *keptContact {
	c := &keptContact{
		Version: contactVersion,
		Cluster: ck.clusterName(s),
		Token:   tokenOf(s, ck.svc.Host),
		At:      stats.At,
		Lags:    map[string]time.Duration{},
	}
	c.Replicas = map[string]*preflight.ReplicaReport{}
	for _, target := range stats.Targets {
		c.Lags[target.BackendID] = replicas.worstLag(target)
		if report := replicas[link{backendID: target.BackendID}]; report != nil {
			c.Replicas[target.BackendID] = report
		}
	}
	return c
}

// bounded returns the contact as of the first measurement that failed after a restart. If the contact is not
// final, the site may have taken writes since. Its lags then grow by the time in between, but not beyond the
// lags that the targets report.
func (c keptContact) bounded(failed *keptContact) *keptContact {
	returned := false // a target has synced long after the contact
	for _, lag := range failed.Lags {
		returned = returned || (lag >= 0 && failed.At.Add(-lag).After(c.At.Add(keepContactEvery)))
	}
	if c.Final && !returned {
		return &c
	}

	gap := max(failed.At.Sub(c.At), 0)
	aged := func(lag time.Duration) time.Duration {
		if lag >= 0 {
			lag += gap //mutant:restart-understates-the-loss
		}
		return lag
	}

	lags := map[string]time.Duration{}
	for id, lag := range c.Lags {
		lags[id] = aged(lag)
		if told, ok := failed.Lags[id]; ok && told >= 0 && c.coveredByTargetLag(id) {
			lags[id] = min(lags[id], told)
		}
	}

	// The recovery points stay the same, but writes may be lost up to a later time.
	agedReport := func(report preflight.ReplicaReport) *preflight.ReplicaReport {
		report.At = report.At.Add(gap)
		report.Lag = aged(report.Lag)
		report.WorstLag = aged(report.WorstLag)
		return &report
	}
	replicas := map[string]*preflight.ReplicaReport{}
	for id, kept := range c.Replicas {
		if kept == nil {
			continue // the file is damaged
		}
		replicas[id] = agedReport(*kept)
		if kept.Newest != nil {
			replicas[id].Newest = agedReport(*kept.Newest)
		}
	}

	c.Lags = lags
	c.Replicas = replicas
	c.Final = true
	return &c
}

// coveredByTargetLag reports whether a later lag of a target can replace that of the contact. Without
// the active site, a driver may no longer see the replicas that were broken or being copied again. It
// never sees the age of recovery points.
func (c keptContact) coveredByTargetLag(backendID string) bool {
	report := c.Replicas[backendID]
	return report == nil || (report.Excluded() == report.New && report.Newest == nil)
}

// stats returns the contact as a measurement that knows only when it was made.
func (c keptContact) stats() *driverhost.Stats {
	stats := &driverhost.Stats{At: c.At, TotalCapacityGiB: -1, FreeCapacityGiB: -1}
	for _, id := range slices.Sorted(maps.Keys(c.Lags)) {
		stats.Targets = append(stats.Targets, driverhost.TargetStats{BackendID: id, Unknown: true, Lag: -1})
	}
	return stats
}

// noteContact keeps a measurement in which the active site worked, and has it written when that
// is due. After a problem it falls back on the file. The caller holds mu.
func (ck *contactKeeper) noteContact(now *keptContact, problem error) {
	switch earlier := ck.restored; {
	case problem == nil:
		due := ck.last == nil || ck.last.Final || ck.last.Token != now.Token ||
			time.Since(ck.writeRequestedAt) >= keepContactEvery
		ck.last = now
		if due && len(now.Lags) > 0 && now.Token.Epoch != 0 {
			ck.requestWrite()
		}
	case ck.last != nil && !ck.last.Final:
		final := *ck.last
		final.Final = true
		ck.last = &final
		ck.requestWrite()
	case ck.last == nil && earlier != nil && earlier.Cluster == now.Cluster && earlier.Token == now.Token: //mutant:contact-of-another-epoch
		ck.last = earlier.bounded(now)
		ck.requestWrite()
	}
	ck.restored = nil
}

// lastContact returns the last measurement of this epoch in which the active site worked, or nil.
func (ck *contactKeeper) lastContact() *keptContact {
	s := ck.cfg.State.Applied()
	ck.mu.Lock()
	defer ck.mu.Unlock()
	contact := ck.last
	if contact == nil && ck.restored != nil {
		contact = ck.restored.bounded(&keptContact{At: time.Now()})
	}
	if contact == nil || contact.Cluster != ck.clusterName(s) || contact.Token != tokenOf(s, ck.svc.Host) {
		return nil
	}
	return contact
}

// forget drops the contacts in memory. The caller holds mu.
func (ck *contactKeeper) forget() {
	ck.last = nil
	ck.restored = nil
}

// requestWrite wakes [contactKeeper.runWriter]. The caller holds mu.
func (ck *contactKeeper) requestWrite() {
	ck.writeRequestedAt = time.Now()
	select {
	case ck.writeDue <- struct{}{}:
	default:
	}
}

// restoreFromFile reads the file of an earlier agent.
func (ck *contactKeeper) restoreFromFile() {
	var c keptContact
	data, err := os.ReadFile(ck.svc.ContactFile)
	if err == nil {
		err = json.Unmarshal(data, &c)
	}
	if err == nil && c.Version != contactVersion {
		err = fmt.Errorf("version %d is not %d", c.Version, contactVersion)
	}
	if err == nil {
		ck.mu.Lock()
		defer ck.mu.Unlock()
		ck.restored = &c
	} else if !errors.Is(err, fs.ErrNotExist) {
		ck.logger.Warn("ignored the last contact", "path", ck.svc.ContactFile, "error", err)
	}
}

// Recalled returns the last contact that an earlier agent has left on disk, until this node's service
// in a cluster has measured. Each result has only a target, a host, a contact and its replicas.
func (h *Host) Recalled(cluster string) []Replication {
	w, err := h.workerIn(cluster)
	if err != nil {
		return nil
	}
	return w.contacts.recalled(cluster)
}

// recalled implements [Host.Recalled].
func (ck *contactKeeper) recalled(cluster string) (all []Replication) {
	var token driverhost.Token
	ck.state.View(func(s *fsm.State) { token = tokenOf(s, ck.svc.Host) })
	ck.mu.Lock()
	defer ck.mu.Unlock()
	if ck.restored == nil || ck.restored.Cluster != cluster || ck.restored.Token != token {
		return nil
	}
	c := ck.restored.bounded(&keptContact{At: time.Now()})
	for _, target := range c.stats().Targets {
		all = append(all, Replication{
			TargetStats: target,
			Host:        ck.svc.Host,
			Contact:     contactAt(c.At, c.Lags[target.BackendID]),
			Replicas:    c.Replicas[target.BackendID],
		})
	}
	return all
}

func contactAt(at time.Time, lag time.Duration) fsm.Contact {
	return fsm.Contact{At: fsm.TimeOf(at), LagKnown: lag >= 0, LagMS: max(lag, 0).Milliseconds()}
}

// runWriter writes the file until ctx ends, so that no measurement waits for a slow disk.
func (ck *contactKeeper) runWriter(ctx context.Context) {
	var logged lastLogged
	for receive(ctx, ck.writeDue) {
		ck.mu.Lock()
		c := ck.last
		ck.mu.Unlock()
		if c == nil || c.Token.Epoch == 0 {
			continue
		}
		if err := c.write(ck.svc.ContactFile); err != nil && logged.changes(err.Error()) {
			ck.logger.Warn("last contact not kept", "error", err)
		}
	}
}

// write replaces the file. It syncs only a final contact, because an idle node should not sync. An outdated file
// is safe: it never makes the data loss look smaller than it is.
func (c keptContact) write(path string) error {
	data, err := json.Marshal(c)
	if err == nil {
		err = os.MkdirAll(filepath.Dir(path), 0o700)
	}
	if err != nil {
		return err
	}
	f, err := os.OpenFile(path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if _, err = f.Write(data); err == nil && c.Final {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}
