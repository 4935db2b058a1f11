package fsm

import (
	"cmp"
	"slices"

	"github.com/fxamacker/cbor/v2"
	"github.com/tidwall/btree"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

type volumeTable struct {
	volumes       tree.Map[string, *record]
	volumeOrder   tree.Map[uint64, string] // request index -> id, oldest first
	byCluster     ordered[*record]         // the volumes again, by cluster and id
	indexes       volumeIndexes
	volumesIn     tree.Map[string, uint64]     // cluster -> number of volumes
	disksIn       tree.Map[string, uint64]     // cluster -> how many of those are Nova's disks
	boundVolumes  tree.Map[string, struct{}]   // cluster/backend id/volume id of each volume that only one site stores
	missed        tree.Map[string, string]     // cluster/volume id -> site, for each replicated volume that has missed a failover
	adopting      tree.Map[string, string]     // volume id/adopter's id -> adopter's id; the adopter is the volume that takes over its file
	renamed       tree.Map[string, string]     // name id/volume id -> volume id
	internal      tree.Map[string, struct{}]   // the ids of the volumes with a role, except retained ones and disks
	disks         tree.Map[string, string]     // instance/volume id -> volume id, for each volume with [RoleDisk]
	retained      tree.Map[string, string]     // cluster/expiry/volume id -> volume id
	retainedDisks tree.Map[string, string]     // cluster/volume id -> volume id, for those of them that were disks of Nova
	allocated     tree.Map[string, Allocation] // by cluster/pool
	growing       tree.Map[string, int64]      // volume id -> GiB by which it is being extended
}

// ordered is a tree of values that are their own keys. It is an interface for the same reason as [entries].
type ordered[V any] interface {
	Set(v V) (old V, replaced bool)
	Load(v V) (old V, replaced bool)
	Delete(v V) (V, bool)
	Scan(yield func(V) bool)
	Reverse(yield func(V) bool)
	Ascend(from V, yield func(V) bool)
	Descend(from V, yield func(V) bool)
}

// copyOfRecords is [tree.Copy] for volumes in the order of [record.before].
func copyOfRecords(t ordered[*record]) ordered[*record] {
	if records, ok := t.(*btree.BTreeG[*record]); ok {
		return records.Copy()
	}
	return btree.NewBTreeGOptions((*record).before, btree.Options{NoLocks: true})
}

func (t *volumeTable) copyFrom(s *State) {
	t.volumes = tree.Copy(s.volumes)
	t.volumeOrder = tree.Copy(s.volumeOrder)
	t.byCluster = copyOfRecords(s.byCluster)
	t.indexes = s.indexes.copy()
	t.volumesIn = tree.Copy(s.volumesIn)
	t.disksIn = tree.Copy(s.disksIn)
	t.boundVolumes = tree.Copy(s.boundVolumes)
	t.missed = tree.Copy(s.missed)
	t.adopting = tree.Copy(s.adopting)
	t.renamed = tree.Copy(s.renamed)
	t.internal = tree.Copy(s.internal)
	t.disks = tree.Copy(s.disks)
	t.retained = tree.Copy(s.retained)
	t.retainedDisks = tree.Copy(s.retainedDisks)
	t.allocated = tree.Copy(s.allocated)
	t.growing = tree.Copy(s.growing)
}

func (t *volumeTable) sections(s *State) []section {
	write := writeEach(t.volumes, func(r *record) any { return new(r.unpack()) })
	return []section{{number: 8, count: t.volumes.Len(), write: write, read: s.decodeVolumes}}
}

// decodeVolumes reads the volumes, which come in the order of their ids. It fills the other
// trees at the end and in order, because a million insertions at random places take five times
// as long.
func (s *State) decodeVolumes(dec *cbor.Decoder, count uint64) error {
	type aged struct {
		index uint64
		r     *record
	}
	var order []aged
	var clusters buckets[string, []*record]
	var usage buckets[[2]string, Usage]         // by project and type
	var portions buckets[[2]string, Allocation] // by cluster and pool

	// Read the records, and collect what the other trees need.
	share := newSharer()
	var v Volume
	for range count {
		v = Volume{}
		if err := dec.Decode(&v); err != nil {
			return err
		}
		v.share(share)
		r := pack(&v)
		s.volumes.Load(r.id, r)
		s.indexVolume(&v, r)
		order = append(order, aged{v.Index, r})

		records := clusters.of(r.ClusterName())
		*records = append(*records, r)

		used := usage.of([2]string{v.chargedProject(), v.VolumeType})
		*used = used.plus(Usage{Volumes: 1, Gigabytes: v.Size})

		p := s.portionOf(r)
		sum := portions.of([2]string{p.cluster, p.pool})
		*sum = sum.plus(1, p.Allocation)
	}

	// Fill the indexes, first by age and then by cluster.
	slices.SortFunc(order, func(a, b aged) int { return cmp.Compare(a.index, b.index) })
	oldestFirst := make([]*record, len(order))
	for i, v := range order {
		s.volumeOrder.Load(v.index, v.r.id)
		oldestFirst[i] = v.r
	}
	s.indexes.load(oldestFirst)
	for _, name := range slices.Sorted(slices.Values(clusters.keys)) {
		for _, r := range *clusters.of(name) {
			s.byCluster.Load(r)
		}
	}

	// Store the sums for quotas and pools.
	for _, key := range usage.keys {
		s.use(key[0], key[1], *usage.of(key))
	}
	for _, key := range portions.keys {
		s.allocate(1, portion{*portions.of(key), key[0], key[1]})
	}
	return nil
}

// newSharer returns a function like intern, for many repeated texts.
func newSharer() func(string) string {
	shared := map[string]string{}
	return func(text string) string {
		kept, ok := shared[text]
		if !ok {
			kept = intern(text) // takes five times as long as the map
			shared[text] = kept
		}
		return kept
	}
}

// buckets is a map whose keys have an order: that of their first use.
type buckets[K comparable, V any] struct {
	keys   []K
	values map[K]*V
}

func (b *buckets[K, V]) of(key K) *V {
	v, ok := b.values[key]
	if !ok {
		if b.values == nil {
			b.values = map[K]*V{}
		}
		v = new(V)
		b.keys = append(b.keys, key)
		b.values[key] = v
	}
	return v
}

// share replaces each text that many volumes hold by its shared copy.
func (v *Volume) share(shared func(string) string) {
	v.ProjectID = shared(v.ProjectID)
	v.UserID = shared(v.UserID)
	v.VolumeType = shared(v.VolumeType)
	v.Host = shared(v.Host)
	v.Cluster = shared(v.Cluster)
	v.BackendID = shared(v.BackendID)
	v.GroupID = shared(v.GroupID)
	v.Status = VolumeStatus(shared(string(v.Status)))
	v.PreviousStatus = VolumeStatus(shared(string(v.PreviousStatus)))
}
