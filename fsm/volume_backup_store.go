package fsm

import (
	"cmp"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// BackupStores returns the stores that the members of any cluster have, in the order of their configuration.
func (s *State) BackupStores() (all []BackupStore) {
	for cl := range tree.Values(s.clusters) {
		offered, _ := s.Abilities(cl.Name)
		for _, st := range offered.Stores {
			if !slices.ContainsFunc(all, func(known BackupStore) bool { return known.Name == st.Name }) {
				all = append(all, st)
			}
		}
	}
	return all
}

// BackupStoreNamed returns a store that a member has, or [ErrNotFound].
func (s *State) BackupStoreNamed(name string) (BackupStore, error) {
	for _, st := range s.BackupStores() {
		if st.Name == name {
			return st, nil
		}
	}
	return BackupStore{}, refuseField(ErrNotFound, BackupStoreNotFound, "store", name)
}

// StoreOf returns the store of a backup, if a member has it.
func (s *State) StoreOf(b *VolumeBackup) (BackupStore, bool) { return b.StoreAmong(s.BackupStores()) }

// StoreAmong finds the backup's store in a list. Cinder has no names for stores, so an imported
// backup is in the first store of its format.
func (b *VolumeBackup) StoreAmong(stores []BackupStore) (BackupStore, bool) {
	for _, st := range stores {
		if sameFormat(st.Service, b.Service) && (b.Store == "" || b.Store == st.Name) {
			return st, true
		}
	}
	return BackupStore{}, false
}

// Outlives reports whether the backup is in one of the stores, and that store is not lost with a location.
func (b *VolumeBackup) Outlives(lost Location, stores []BackupStore) bool {
	store, isKnown := b.StoreAmong(stores)
	return isKnown && !lost.MayBe(store.Site)
}

// ClusterReaching returns a cluster whose member can work on the store of a backup now, if there is one.
func (s *State) ClusterReaching(backup string) (cluster string, ok bool) {
	b, _ := s.VolumeBackup(backup)
	op, err := s.storeOperation(OpDeleteBackup, &b)
	if err != nil {
		return "", false
	}
	store, _ := s.StoreOf(&b)
	_, isDown := s.StoreOutage(store.Name, op.Host)
	return op.Cluster, !isDown
}

// sameFormat reports whether one of Cinder's backup drivers reads what another has written.
func sameFormat(service, other string) bool {
	directories := []string{
		"cinder.backup.drivers.posix.PosixBackupDriver",
		"cinder.backup.drivers.nfs.NFSBackupDriver",
		"cinder.backup.drivers.glusterfs.GlusterfsBackupDriver",
	}
	return service == other || (slices.Contains(directories, service) && slices.Contains(directories, other))
}

func noStore(b *VolumeBackup) error {
	return refuseField(ErrConflict, BackupStoreUnknown, "store", cmp.Or(b.Store, b.Service), b.ID)
}

// storesOf returns the stores to and from which a cluster can copy volumes, or why it cannot.
func (s *State) storesOf(cluster string) ([]BackupStore, error) {
	offered, _ := s.Abilities(cluster)
	switch {
	case len(offered.Stores) == 0:
		return nil, refuseField(ErrConflict, BackupStoreMissing, "cluster", cluster)
	case !offered.Blocks:
		return nil, refuseField(ErrConflict, BlocksUnsupported, "cluster", cluster)
	default:
		return offered.Stores, nil
	}
}

// storeFor returns the store for a new backup of a volume: the most preferred one that the member can use.
// If the member can use none, the backup waits for the most preferred one. If some stores are in the
// requested zone, it chooses only among those.
func (s *State) storeFor(v *Volume, zone, host string) (BackupStore, error) {
	stores, err := s.storesOf(v.ClusterName())
	if err != nil {
		return BackupStore{}, err
	}
	inZone := slices.DeleteFunc(slices.Clone(stores), func(st BackupStore) bool { return st.Zone != zone })
	if zone != "" && len(inZone) > 0 {
		stores = inZone
	}
	at := s.VolumeLocation(v)
	candidates := StoresFor(stores, at)
	if _, isDown := s.StoreOutage(candidates[0].Name, host); !isDown {
		return candidates[0], nil
	}

	// A store at the volume's own site is the last resort, because one disaster would take both.
	var offSite, onSite []BackupStore
	for _, st := range candidates {
		_, isDown := s.StoreOutage(st.Name, host)
		switch {
		case isDown:
		case at.MayBe(st.Site):
			onSite = append(onSite, st)
		default:
			offSite = append(offSite, st)
		}
	}
	return slices.Concat(offSite, onSite, candidates)[0], nil
}

// StoresFor returns the stores that take new backups from a location, in the order of preference: those that
// name it, and then those that name another. If none names any, it returns the first store.
func StoresFor(stores []BackupStore, at Location) []BackupStore {
	var matching, beside, others []BackupStore
	for _, st := range stores {
		// By default a store takes every site but its own, and its node cannot know that "default" is its own too.
		isBesideByDefault := at.MayBe(st.Site) && !slices.Contains(st.For, st.Site)
		switch isNamed := slices.ContainsFunc(st.For, at.isCalled); {
		case isNamed && isBesideByDefault:
			beside = append(beside, st)
		case isNamed:
			matching = append(matching, st)
		case len(st.For) > 0:
			others = append(others, st)
		}
	}
	if all := slices.Concat(matching, beside, others); len(all) > 0 {
		return all
	}
	return stores[:min(1, len(stores))]
}

// storeOperation returns an operation that needs only the store of a backup. It prefers the cluster
// of the volume, whose storage may keep something for the backup.
func (s *State) storeOperation(kind OperationKind, b *VolumeBackup) (op *Operation, err error) {
	home, _ := s.clusterOfVolume(b.VolumeID)
	err = noStore(b)
	for cl := range tree.Values(s.clusters) {
		offered, _ := s.Abilities(cl.Name)
		if _, has := b.StoreAmong(offered.Stores); !has {
			continue
		}
		svc, _ := s.Service(s.ownerFor(&Volume{Cluster: cl.Name}, ""))
		err = s.serves(&cl)
		if err != nil {
			continue
		}

		// A member that cannot work now is the last resort: the operation then waits.
		able := svc.CannotWork(&cl) == nil
		if op == nil || able {
			op = &Operation{Kind: kind, Cluster: cl.Name, Host: svc.Host, Job: Job{BackupID: b.ID}}
		}
		if able && cl.Name == home {
			break
		}
	}
	if op == nil {
		return nil, err
	}
	return op, nil
}
