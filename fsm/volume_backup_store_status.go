package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// StoreMarker identifies a backup store. The first deployment that uses a store writes the marker into it,
// and no deployment changes it later. A store without its marker is not mounted, or has been replaced.
type StoreMarker struct {
	Deployment string `cbor:"1,keyasint,omitempty"`
	Origin     uint32 `cbor:"2,keyasint,omitempty"` // see [State.Origin]
	Store      string `cbor:"3,keyasint,omitempty"` // the store's name in that deployment
}

// IsZero reports whether there is no marker.
func (m StoreMarker) IsZero() bool { return m == StoreMarker{} }

// StoreStatus is what members have found out about a backup store, and what operators have decided.
type StoreStatus struct {
	Name     string        `cbor:"1,keyasint"`
	Marker   StoreMarker   `cbor:"2,keyasint,omitzero"`  // the first one that a member has reported
	Adopted  bool          `cbor:"3,keyasint,omitempty"` // see [AdoptBackupStore]
	Replaced bool          `cbor:"4,keyasint,omitempty"` // see [ResetBackupStore]
	Outages  []StoreOutage `cbor:"5,keyasint,omitempty"` // at most one for each member, the oldest first
}

// StoreOutage says that a member cannot use a backup store.
type StoreOutage struct {
	Host  string `cbor:"1,keyasint"`
	Error string `cbor:"2,keyasint,omitempty"`
	Since Time   `cbor:"3,keyasint,omitempty"`
}

type storeTable struct {
	stores tree.Map[string, *StoreStatus]
}

func (t *storeTable) copyFrom(s *State) { t.stores = tree.Copy(s.stores) }

func (t *storeTable) sections(*State) []section {
	return []section{sectionOf(56, t.stores, func(v *StoreStatus) { t.stores.Set(v.Name, v) })}
}

// StoreStatus returns the status of a backup store. It has only a name until a member has reported.
func (s *State) StoreStatus(store string) StoreStatus {
	status, _ := deref(s.stores.Get(store))
	status.Name = store
	return status
}

// StoreOutage returns why a member cannot use a backup store, if it has reported that.
func (s *State) StoreOutage(store, host string) (StoreOutage, bool) {
	for _, outage := range s.StoreStatus(store).Outages {
		if outage.Host == host {
			return outage, true
		}
	}
	return StoreOutage{}, false
}

// IsForeignStore reports whether another deployment owns a backup store, and no operator has adopted it.
func (s *State) IsForeignStore(store string) bool {
	status := s.StoreStatus(store)
	return !status.Marker.IsZero() && status.Marker.Origin != s.origin && !status.Adopted
}

// refuseForeignDeletion protects the data of another deployment, which may still list the backup as available.
func (s *State) refuseForeignDeletion(b *VolumeBackup) error {
	if b.Imported && s.IsForeignStore(b.Store) { //mutant:foreign-backup-deleted
		owner := s.StoreStatus(b.Store).Marker.Deployment
		return refuseField(ErrConflict, BackupStoreForeign, "store", b.Store, b.ID, owner)
	}
	return nil
}

// ReportBackupStore records whether a member can use a backup store. Repeating the command is harmless.
type ReportBackupStore struct {
	Host   string      `cbor:"1,keyasint"`
	Store  string      `cbor:"2,keyasint"`
	Marker StoreMarker `cbor:"3,keyasint,omitzero"`               // ignored if the state has one
	Error  string      `cbor:"4,keyasint,omitempty" chars:"4096"` // empty ends the member's outage
}

func (c ReportBackupStore) service() string { return c.Host }

func (c ReportBackupStore) apply(s *State, m Meta) error {
	svc, ok := s.services.Get(c.Host)
	if !ok {
		return serviceNotFound(c.Host)
	}
	if !svc.HasStore(c.Store) {
		return refuseField(ErrNotFound, BackupStoreNotFound, "store", c.Store)
	}
	status := s.StoreStatus(c.Store)
	if status.Marker.IsZero() {
		status.Marker = c.Marker
	}

	// Drop an outage that has ended, and those of deleted members. One that continues keeps its start.
	status.Outages = slices.DeleteFunc(slices.Clone(status.Outages), func(outage StoreOutage) bool {
		_, isMember := s.services.Get(outage.Host)
		return !isMember || (outage.Host == c.Host && c.Error == "")
	})
	own := slices.IndexFunc(status.Outages, func(outage StoreOutage) bool { return outage.Host == c.Host })
	switch {
	case own >= 0:
		status.Outages[own].Error = c.Error
	case c.Error != "":
		status.Outages = append(status.Outages, StoreOutage{Host: c.Host, Error: c.Error, Since: m.At})
	case len(status.Outages) == 0:
		status.Outages = nil // as after reading a snapshot
	}
	s.stores.Set(c.Store, &status)
	return nil
}

// HasStore reports whether the member is configured with a backup store.
func (v *Service) HasStore(name string) bool {
	isNamed := func(st BackupStore) bool { return st.Name == name }
	return v.Abilities != nil && slices.ContainsFunc(v.Abilities.Stores, isNamed)
}

// AdoptBackupStore is an operator's consent to delete imported backups in the store of another deployment.
// The consent holds for the store's present marker.
type AdoptBackupStore struct {
	Store string `cbor:"1,keyasint"`
}

func (c AdoptBackupStore) apply(s *State, _ Meta) error {
	if _, err := s.BackupStoreNamed(c.Store); err != nil {
		return err
	}
	status := s.StoreStatus(c.Store)
	if status.Marker.IsZero() {
		return refuseField(ErrConflict, BackupStoreUnmarked, "store", c.Store)
	}
	status.Adopted = true
	s.stores.Set(c.Store, &status)
	return nil
}

// ResetBackupStore forgets the marker of a store that an operator has replaced. Members then accept what
// they find at its location, even if that lacks the backups on record. So those are in doubt until they
// pass a check.
type ResetBackupStore struct {
	Store string `cbor:"1,keyasint"`
}

func (c ResetBackupStore) apply(s *State, _ Meta) error {
	if _, err := s.BackupStoreNamed(c.Store); err != nil {
		return err
	}
	s.stores.Set(c.Store, &StoreStatus{Name: c.Store, Replaced: true})
	if !s.has(protectsBackups) {
		return nil
	}
	stores := s.BackupStores()
	for b := range tree.Values(tree.Copy(s.backups)) {
		if store, _ := b.StoreAmong(stores); store.Name == c.Store && b.Usable() && b.Problem == nil {
			b.Problem = refuse(ErrConflict, BackupUnchecked) //mutant:replaced-store-trusted
			s.setBackup(&b)
		}
	}
	return nil
}
