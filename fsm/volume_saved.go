package fsm

import (
	"cmp"
	"slices"
)

// PairChanges change some keys of metadata. Keys that a user has changed meanwhile stay as they are.
type PairChanges struct {
	Set  []KeyValue `cbor:"1,keyasint,omitempty"`
	Drop []string   `cbor:"2,keyasint,omitempty"`
}

// on returns old with the changes, and leaves old unchanged.
func (c PairChanges) on(old []KeyValue) ([]KeyValue, error) {
	kept := slices.DeleteFunc(slices.Clone(old), func(kv KeyValue) bool { return slices.Contains(c.Drop, kv.Key) })
	return Edit{Metadata: c.Set}.metadata(kept)
}

// SaveRecord records what a driver has saved in the middle of a call, as Cinder's drivers do with
// their database. It names one record, which need not be the subject of the call. Fields that are
// nil or empty, or that this kind of record lacks, change nothing.
type SaveRecord struct {
	Host  string `cbor:"1,keyasint"`
	Epoch uint64 `cbor:"2,keyasint"` // under which the driver was called

	VolumeID     string `cbor:"3,keyasint,omitempty"`
	SnapshotID   string `cbor:"4,keyasint,omitempty"`
	GroupID      string `cbor:"5,keyasint,omitempty"`
	AttachmentID string `cbor:"6,keyasint,omitempty"`

	Name          *string      `cbor:"7,keyasint,omitempty"`
	Description   *string      `cbor:"8,keyasint,omitempty"`
	Update        VolumeUpdate `cbor:"9,keyasint,omitzero"`
	Metadata      PairChanges  `cbor:"10,keyasint,omitzero"`
	AdminMetadata PairChanges  `cbor:"11,keyasint,omitzero"`
	Bootable      *bool        `cbor:"12,keyasint,omitempty"`

	Info       string  `cbor:"13,keyasint,omitempty" json:"-" chars:"98304"` // sealed connection info
	Connector  string  `cbor:"14,keyasint,omitempty" bytes:"16384"`
	Mountpoint *string `cbor:"15,keyasint,omitempty"`

	AwaitAssist bool `cbor:"16,keyasint,omitempty"` // the driver is about to ask Nova for help with the snapshot
}

func (c SaveRecord) service() string { return c.Host }

func (c SaveRecord) apply(s *State, m Meta) error {
	cluster, err := s.calledIn(c.Host, c.Epoch)
	if err != nil {
		return err
	}
	if home, ok := c.home(s); ok && home != cluster { //mutant:save-in-another-cluster
		return overtaken()
	}
	switch {
	case c.SnapshotID != "":
		return c.saveSnapshot(s, m)
	case c.GroupID != "":
		return c.saveGroup(s, m)
	case c.AttachmentID != "":
		return c.saveAttachment(s, m)
	}
	return s.editVolumeWith(c.VolumeID, m, c.saveVolume)
}

// home returns the cluster of the record, if that exists.
func (c SaveRecord) home(s *State) (string, bool) {
	switch {
	case c.SnapshotID != "":
		sn, _ := deref(s.snapshots.Get(c.SnapshotID))
		return s.clusterOfVolume(sn.VolumeID)
	case c.GroupID != "":
		g, ok := deref(s.groups.Get(c.GroupID))
		return g.Cluster, ok
	case c.AttachmentID != "":
		a, _ := deref(s.attachments.Get(c.AttachmentID))
		return s.clusterOfVolume(a.VolumeID)
	}
	return s.clusterOfVolume(c.VolumeID)
}

// setFrom sets a field if there is a value.
func setFrom[T any](field, value *T) {
	if value != nil {
		*field = *value
	}
}

func (c SaveRecord) saveVolume(v, _ *Volume) error {
	var errs [2]error
	v.Metadata, errs[0] = c.Metadata.on(v.Metadata)
	v.AdminMetadata, errs[1] = c.AdminMetadata.on(v.AdminMetadata)
	setFrom(&v.Name, c.Name)
	setFrom(&v.Description, c.Description)
	setFrom(&v.Bootable, c.Bootable)
	v.update(c.Update)
	return cmp.Or(errs[:]...)
}

func (c SaveRecord) saveSnapshot(s *State, m Meta) (err error) {
	sn, ok := deref(s.snapshots.Get(c.SnapshotID))
	if !ok {
		return noSnapshot(c.SnapshotID)
	}
	if sn.Metadata, err = c.Metadata.on(sn.Metadata); err != nil {
		return err
	}
	if c.AwaitAssist {
		s.noteAssist(sn.ID, "", AssistAwaited)
	}
	setFrom(&sn.Name, c.Name)
	setFrom(&sn.Description, c.Description)
	c.Update.set(&sn.ProviderID, c.Update.ProviderID, FieldProviderID)
	c.Update.set(&sn.ProviderLocation, c.Update.ProviderLocation, FieldProviderLocation)
	s.putSnapshot(&sn, m)
	return nil
}

func (c SaveRecord) saveGroup(s *State, m Meta) error {
	g, ok := deref(s.groups.Get(c.GroupID))
	if !ok {
		return noGroup(c.GroupID)
	}
	setFrom(&g.Name, c.Name)
	setFrom(&g.Description, c.Description)
	s.putGroup(&g, m)
	return nil
}

func (c SaveRecord) saveAttachment(s *State, m Meta) error {
	a, ok := deref(s.attachments.Get(c.AttachmentID))
	if !ok {
		return noAttachment(c.AttachmentID)
	}
	// Changed info leads where the old one did, so after a switch it is as outdated.
	if v, ok := s.stored(a.VolumeID); ok && c.Info != "" && a.Export.Info == "" {
		a.Export.Site, a.Export.SiteEpoch = s.reach(&v)
	}
	a.Export.Info, a.Connector, a.UpdatedAt = cmp.Or(c.Info, a.Export.Info), cmp.Or(c.Connector, a.Connector), max(a.UpdatedAt, m.At)
	setFrom(&a.Mountpoint, c.Mountpoint)
	s.putAttachment(&a)
	return nil
}
