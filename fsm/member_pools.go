package fsm

import "slices"

// MaxPools is how many pools a member may report.
const MaxPools = 256

// Pool is a part of a backend that volumes are placed in. These are its settings, and [PoolSpace]
// has its figures.
type Pool struct {
	Name         string     `cbor:"1,keyasint,omitempty"`             // empty if the backend has no other
	Capabilities []KeyValue `cbor:"2,keyasint,omitempty" items:"512"` // if it has a name; else those of [Abilities]
	Reserved     int64      `cbor:"3,keyasint,omitempty"`             // percent that stay free
	Ratio        string     `cbor:"4,keyasint,omitempty"`             // of over-subscription: a number or auto; empty: its space limits nothing
	Filter       string     `cbor:"5,keyasint,omitempty" chars:"4096"`
	Goodness     string     `cbor:"6,keyasint,omitempty" chars:"4096"`
}

func (p Pool) equal(q Pool) bool {
	return p.Name == q.Name && slices.Equal(p.Capabilities, q.Capabilities) && p.Reserved == q.Reserved && p.Ratio == q.Ratio &&
		p.Filter == q.Filter && p.Goodness == q.Goodness
}

// Amount is an amount of space, in hundredths of a GiB.
type Amount int64

// Amounts with a name. The last two are no numbers.
const (
	OneGiB         Amount = 100
	AmountUnknown  Amount = -1
	AmountInfinite Amount = -2
)

// PoolSpace is a measurement of a pool.
type PoolSpace struct {
	Pool        string `cbor:"1,keyasint,omitempty"`
	Total       Amount `cbor:"2,keyasint,omitempty"`
	Free        Amount `cbor:"3,keyasint,omitempty"`
	Provisioned Amount `cbor:"4,keyasint,omitempty"` // sum of the sizes of all that the pool holds
	Thin        bool   `cbor:"5,keyasint,omitempty"`

	// Settled is how many GiB of the log's volumes the pool held when the measurement began. The
	// figures lack any further allocation.
	Settled int64 `cbor:"6,keyasint,omitempty"`

	Figures []KeyValue `cbor:"7,keyasint,omitempty"` // further measurements that the pool's functions read

	// Journals is the space that the site's replication journals take. It is free again once the replicas catch up.
	Journals Amount `cbor:"8,keyasint,omitempty" json:",omitempty" since:"7"`
}

// ReportSpace replaces a member's measurement of the active site. Repeating the command is harmless.
type ReportSpace struct {
	Host  string      `cbor:"1,keyasint"`
	Epoch uint64      `cbor:"2,keyasint"` // in which it measured
	Pools []PoolSpace `cbor:"3,keyasint,omitempty" items:"256"`
}

// Space is a member's last [ReportSpace].
type Space struct {
	Epoch uint64      `cbor:"1,keyasint,omitempty"`
	Pools []PoolSpace `cbor:"2,keyasint,omitempty" items:"256"`
	At    Time        `cbor:"3,keyasint,omitempty"`
	Index uint64      `cbor:"4,keyasint,omitempty"`
}

func (c ReportSpace) service() string { return c.Host }

func (c ReportSpace) apply(s *State, m Meta) error {
	svc, ok := s.Service(c.Host)
	if !ok {
		return serviceNotFound(c.Host)
	}
	svc.Space = &Space{Epoch: c.Epoch, Pools: c.Pools, At: m.At, Index: m.Index}
	s.restoreService(&svc) // a measurement does not count as a change of the service
	return nil
}

// Space returns the newest measurement of a cluster's active site. After a switch it is the zero
// value, until a member has measured again.
func (s *State) Space(cluster string) (newest Space) {
	cl, _ := s.Cluster(cluster)
	for svc := range s.Members(cluster) {
		if svc.Space != nil && svc.Space.Epoch == cl.Epoch && svc.Space.Index > newest.Index {
			newest = *svc.Space
		}
	}
	return newest
}

// With returns the figures that the pool is expected to have once so many GiB are allocated in it.
func (p PoolSpace) With(allocated int64) PoolSpace {
	more := Amount(allocated-p.Settled) * OneGiB
	if p.Free >= 0 {
		p.Free = max(0, min(p.Free-more, max(p.Free, p.Total)))
	}
	p.Provisioned, p.Settled = max(0, p.Provisioned+more), allocated
	return p
}

// Of returns the measurement of a pool, if there is one.
func (s Space) Of(pool string) (PoolSpace, bool) {
	for _, p := range s.Pools {
		if p.Pool == pool {
			return p, true
		}
	}
	return PoolSpace{Pool: pool, Total: AmountUnknown, Free: AmountUnknown}, false
}
