package host

import (
	"fmt"
	"slices"
	"sync"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

// leastReporters is how many nodes must report a revocation. One node could otherwise cut the guard off from
// all others for good. A majority of the voters would prove less, because each node says who the voters are.
const leastReporters = 2

// revocations holds the node keys that a guard refuses. It is safe for concurrent use.
type revocations struct {
	store Store

	mu      sync.Mutex // never held during I/O
	revoked []lease.NodeKey
	saved   int                   // how many of revoked the store has
	reports map[string]nodeReport // the last of each node, by its name
}

// nodeReport is what a node has said about revocations.
type nodeReport struct {
	from    lease.NodeKey
	revoked []lease.NodeKey
}

// revokedRecord is the content of [revokedFile].
type revokedRecord struct {
	Keys []lease.NodeKey `json:"keys"`
}

// loadRevocations returns usable revocations even with an error, because the nodes repeat what they know.
func loadRevocations(store Store) (*revocations, error) {
	r := &revocations{store: store, reports: map[string]nodeReport{}}
	var record revokedRecord
	if err := store.Load(revokedFile, &record); err != nil {
		return r, err
	}
	r.revoked = record.Keys
	r.saved = len(record.Keys)
	return r, nil
}

// check returns an error if a key is revoked.
func (r *revocations) check(key lease.NodeKey) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if slices.Contains(r.revoked, key) {
		return fmt.Errorf("the certificate of node %q is revoked: give the node a new one, or remove it from nodes in the guard's configuration", key.Node)
	}
	return nil
}

// learn takes the report of an authenticated node, and reports whether that has revoked further keys.
func (r *revocations) learn(from lease.NodeKey, reported []lease.NodeKey) (hasRevoked bool) {
	reported = slices.Clone(reported[:min(len(reported), lease.MaxRevoked)])
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reports[from.Node] = nodeReport{from: from, revoked: reported}
	for _, key := range reported {
		if !slices.Contains(r.revoked, key) && r.countReporters(key) >= leastReporters {
			r.revoked = append(r.revoked, key)
			hasRevoked = true
		}
	}
	return hasRevoked
}

// countReporters returns how many nodes report a revocation, and are not revoked themselves.
func (r *revocations) countReporters(key lease.NodeKey) (count int) {
	for _, report := range r.reports {
		if slices.Contains(report.revoked, key) && !slices.Contains(r.revoked, report.from) {
			count++
		}
	}
	return count
}

// save stores new revocations. It has a loop of its own, so that a hanging disk delays no lease.
func (r *revocations) save() error {
	r.mu.Lock()
	keys := slices.Clone(r.revoked)
	isSaved := r.saved == len(keys)
	r.mu.Unlock()
	if isSaved {
		return nil
	}
	if err := r.store.Save(revokedFile, revokedRecord{Keys: keys}); err != nil {
		return err
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.saved = len(keys)
	return nil
}
