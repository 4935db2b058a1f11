package fsm

import "unique"

// record is the stored form of a [Volume]. Rare fields are kept apart and derived fields
// are left out. A million volumes take a third less memory that way.
type record struct {
	id, name, location        string
	project, user, volumeType string // shared by many volumes, as are the following
	host, cluster, backend    string
	status                    VolumeStatus
	size                      int64
	created, updated          Time
	index                     uint64
	cold                      *coldFields // nil if all its fields are empty
	replicated                bool
}

// coldFields holds the fields that most volumes leave empty.
type coldFields struct {
	description    string
	previousStatus VolumeStatus
	extendedStatus string
	driverData     string
	providerID     string
	metadata       []KeyValue
	failedEpoch    uint64
	coldest        *coldestFields
}

// coldestFields holds the fields that most volumes with a cold part leave empty.
type coldestFields struct {
	snapshotID, sourceVolumeID string
	migrationStatus            string
	group                      string // shared by few volumes
	adminMetadata              []KeyValue
	imageMetadata              []Property
	reference, nameID, pool    string
	origin                     unique.Handle[VolumeOrigin] // shared by many volumes
	providerAuth, providerData string
	keyID, cached              string
	rescuedFrom                string
	lifecycle                  *lifecycleFields // nil if all its fields are empty
	role                       VolumeRole
	bootable, multiattach      bool
	nominal, uncreated         bool
	copying, partial           bool
}

// lifecycleFields holds the fields that a volume gets only from a failover, a backup or its deletion, or as a disk of Nova.
type lifecycleFields struct {
	createdZone, requestedZone string
	retention                  VolumeRetention
	messagesAfter              Time
	initialStatus              VolumeStatus
	pendingAt                  string
	disk                       *InstanceDisk
}

func packLifecycle(v *Volume) *lifecycleFields {
	fields := lifecycleFields{v.CreatedZone, v.RequestedZone, v.Retention, v.MessagesAfter, v.InitialStatus, v.PendingAt, v.Disk}
	if fields == (lifecycleFields{}) {
		return nil
	}
	return new(fields)
}

func (f *lifecycleFields) unpackInto(v *Volume) {
	if f == nil {
		return
	}
	v.CreatedZone = f.createdZone
	v.RequestedZone = f.requestedZone
	v.Retention = f.retention
	v.MessagesAfter = f.messagesAfter
	v.InitialStatus = f.initialStatus
	v.PendingAt = f.pendingAt
	v.Disk = f.disk
}

// packColdest returns the coldest part of v, or nil if all its fields are empty.
func packColdest(v *Volume) *coldestFields {
	lifecycle := packLifecycle(v)
	if lifecycle == nil &&
		v.SnapshotID == "" && v.SourceVolumeID == "" && v.MigrationStatus == "" && v.GroupID == "" && len(v.AdminMetadata) == 0 && !v.Bootable && !v.Multiattach &&
		v.Reference == "" && !v.Nominal && !v.Uncreated && v.ProviderAuth == "" && v.ProviderData == "" && len(v.ImageMetadata) == 0 && !v.Copying && !v.Partial &&
		v.NameID == "" && v.Pool == "" && v.KeyID == "" && v.Role == "" && v.Cached == "" && v.RescuedFrom == "" && v.Origin == (VolumeOrigin{}) {
		return nil
	}
	return &coldestFields{
		snapshotID: v.SnapshotID, sourceVolumeID: v.SourceVolumeID, migrationStatus: v.MigrationStatus, group: v.GroupID,
		adminMetadata: v.AdminMetadata, bootable: v.Bootable, multiattach: v.Multiattach, reference: v.Reference, nominal: v.Nominal, uncreated: v.Uncreated,
		providerAuth: v.ProviderAuth, providerData: v.ProviderData, imageMetadata: v.ImageMetadata, copying: v.Copying, partial: v.Partial,
		nameID: v.NameID, pool: v.Pool, origin: unique.Make(v.Origin), keyID: v.KeyID, role: v.Role, cached: v.Cached,
		rescuedFrom: v.RescuedFrom, lifecycle: lifecycle,
	}
}

// pack returns the record of v.
func pack(v *Volume) *record {
	r := &record{
		id: v.ID, name: v.Name, location: v.ProviderLocation,
		project: v.ProjectID, user: v.UserID, volumeType: v.VolumeType,
		host: v.Host, cluster: v.Cluster, backend: v.BackendID,
		status: v.Status, size: v.Size, replicated: v.Replicated,
		created: v.CreatedAt, updated: v.UpdatedAt, index: v.Index,
	}
	more := packColdest(v)
	if more != nil || v.Description != "" || v.PreviousStatus != "" || v.ReplicationExtendedStatus != "" ||
		v.ReplicationDriverData != "" || v.ProviderID != "" || len(v.Metadata) > 0 || v.FailedEpoch != 0 {
		r.cold = &coldFields{
			description: v.Description, previousStatus: v.PreviousStatus, extendedStatus: v.ReplicationExtendedStatus,
			driverData: v.ReplicationDriverData, providerID: v.ProviderID, metadata: v.Metadata, failedEpoch: v.FailedEpoch,
			coldest: more,
		}
	}
	return r
}

// unpack is the inverse of pack.
func (r *record) unpack() Volume {
	v := Volume{
		ID: r.id, Name: r.name, ProviderLocation: r.location,
		ProjectID: r.project, UserID: r.user, VolumeType: r.volumeType,
		Host: r.host, Cluster: r.cluster, BackendID: r.backend,
		Status: r.status, Size: r.size, Replicated: r.replicated,
		CreatedAt: r.created, UpdatedAt: r.updated, Index: r.index,
	}

	if r.cold == nil {
		return v
	}

	v.Description, v.PreviousStatus, v.ReplicationExtendedStatus = r.cold.description, r.cold.previousStatus, r.cold.extendedStatus
	v.ReplicationDriverData, v.ProviderID = r.cold.driverData, r.cold.providerID
	v.Metadata, v.FailedEpoch = r.cold.metadata, r.cold.failedEpoch

	if more := r.cold.coldest; more != nil {
		v.SnapshotID, v.SourceVolumeID, v.MigrationStatus = more.snapshotID, more.sourceVolumeID, more.migrationStatus
		v.GroupID = more.group
		v.AdminMetadata, v.Bootable, v.Multiattach = more.adminMetadata, more.bootable, more.multiattach
		v.Reference, v.Nominal, v.Uncreated = more.reference, more.nominal, more.uncreated
		v.ProviderAuth, v.ProviderData = more.providerAuth, more.providerData
		v.ImageMetadata, v.Copying, v.Partial = more.imageMetadata, more.copying, more.partial
		v.NameID, v.Pool, v.Origin = more.nameID, more.pool, more.origin.Value()
		v.KeyID, v.Role, v.Cached = more.keyID, more.role, more.cached
		v.RescuedFrom = more.rescuedFrom
		more.lifecycle.unpackInto(&v)
	}
	return v
}

// coldest returns the rarest fields, which the caller must not change.
func (r *record) coldest() *coldestFields {
	if r.cold == nil || r.cold.coldest == nil {
		return &coldestFields{}
	}
	return r.cold.coldest
}

func (r *record) clusterName() string { return clusterNameOf(r.cluster, r.host) }

// before orders records by cluster and id.
func (r *record) before(other *record) bool {
	if mine, theirs := r.clusterName(), other.clusterName(); mine != theirs {
		return mine < theirs
	}
	return r.id < other.id
}

// store puts a record into all trees, and returns the one that it replaces. Both must have
// the same cluster, see [State.replaceVolume].
func (s *State) store(r *record) (old *record, replaced bool) {
	s.byCluster.Set(r)
	s.noteMissed(r)
	old, replaced = s.volumes.Set(r.id, r)
	s.indexes.replace(old, r)
	s.reallocate(s.portionOf(old), s.portionOf(r))
	return old, replaced
}

// stored returns the volume that is stored under an id, without the fields that its
// cluster determines.
func (s *State) stored(id string) (Volume, bool) {
	r, ok := s.volumes.Get(id)
	if !ok {
		return Volume{}, false
	}
	return r.unpack(), true
}
