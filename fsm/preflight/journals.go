package preflight

import "time"

// Journals is the space that replication journals take at one site. A journal keeps each write until
// the replica has it, so the journals grow during a link outage.
type Journals struct {
	BackendID string
	Bytes     uint64
	FreeBytes uint64 // that the pool of the journals can still store

	// UntilFull estimates when that pool is full, at its recent growth. It is 0 unless replication is
	// behind and the journals grow.
	UntilFull time.Duration
}

// Journals returns the journals of all sites, as a member has last measured them.
func (e Evidence) Journals() []Journals {
	var all []Journals
	for _, m := range e.Measured {
		if !e.stale(m) {
			all = append(all, m.Journals...)
		}
	}
	return all
}
