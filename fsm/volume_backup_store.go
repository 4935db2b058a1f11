package fsm

import (
	"cmp"
	"slices"
)

// BackupStores returns the stores that the members of any cluster have, in the order of their configuration.
func (s *State) BackupStores() (all []BackupStore) {
	for cl := range values(s.clusters) {
		offered, _ := s.Abilities(cl.Name)
		for _, st := range offered.Stores {
			if !slices.ContainsFunc(all, func(known BackupStore) bool { return known.Name == st.Name }) {
				all = append(all, st)
			}
		}
	}
	return all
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

// storeFor returns the store for a new backup of a volume. It prefers one that names its site, and
// then one that names any. If some stores are in the requested zone, it chooses among those.
func (s *State) storeFor(v *Volume, zone string) (BackupStore, error) {
	stores, err := s.storesOf(v.clusterName())
	if err != nil {
		return BackupStore{}, err
	}
	inZone := slices.DeleteFunc(slices.Clone(stores), func(st BackupStore) bool { return st.Zone != zone })
	if zone != "" && len(inZone) > 0 {
		stores = inZone
	}
	i := slices.IndexFunc(stores, func(st BackupStore) bool { return slices.Contains(st.For, v.Site) })
	if i < 0 {
		i = slices.IndexFunc(stores, func(st BackupStore) bool { return len(st.For) > 0 })
	}
	return stores[max(0, i)], nil
}

// storeOperation returns an operation that needs only the store of a backup. It prefers the cluster
// of the volume, whose storage may keep something for the backup.
func (s *State) storeOperation(kind OperationKind, b *VolumeBackup) (op *Operation, err error) {
	home, _ := s.clusterOfVolume(b.VolumeID)
	err = noStore(b)
	for cl := range values(s.clusters) {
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
