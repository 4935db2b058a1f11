package fsm

import "unique"

// record is the stored form of a [Volume]. Derived fields are left out. Fields that are often empty are in three
// nested parts, each allocated only if needed: [optionalFields], [rareFields] and [lifecycleFields]. A million volumes
// take a third less memory that way.
type record struct {
	id, name, location        string
	project, user, volumeType string // shared by many volumes, as are the following
	host, cluster, backend    string
	status                    VolumeStatus
	size                      int64
	created, updated          Time
	index                     uint64
	optional                  *optionalFields // nil if all its fields are empty
	replicated                bool
}

// optionalFields holds the fields that most volumes leave empty.
type optionalFields struct {
	description    string
	previousStatus VolumeStatus
	extendedStatus string
	driverData     string
	providerID     string
	metadata       []KeyValue
	failedEpoch    uint64
	rare           *rareFields
}

// rareFields holds the fields that most volumes with optional fields leave empty.
type rareFields struct {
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

// packRare returns the rare fields of v, or nil if they are all empty.
func packRare(v *Volume) *rareFields {
	lifecycle := packLifecycle(v)

	noSource := v.SnapshotID == "" && v.SourceVolumeID == "" && v.Reference == "" && v.RescuedFrom == "" &&
		v.Origin == (VolumeOrigin{})
	noMetadata := len(v.AdminMetadata) == 0 && len(v.ImageMetadata) == 0
	noStorageDetails := v.ProviderAuth == "" && v.ProviderData == "" && v.NameID == "" && v.Pool == "" && v.KeyID == ""
	noSpecialUse := v.MigrationStatus == "" && v.GroupID == "" && v.Role == "" && v.Cached == ""
	noFlags := !v.Bootable && !v.Multiattach && !v.Nominal && !v.Uncreated && !v.Copying && !v.Partial
	if lifecycle == nil && noSource && noMetadata && noStorageDetails && noSpecialUse && noFlags {
		return nil
	}

	return &rareFields{
		snapshotID:      v.SnapshotID,
		sourceVolumeID:  v.SourceVolumeID,
		migrationStatus: v.MigrationStatus,
		group:           v.GroupID,
		adminMetadata:   v.AdminMetadata,
		bootable:        v.Bootable,
		multiattach:     v.Multiattach,
		reference:       v.Reference,
		nominal:         v.Nominal,
		uncreated:       v.Uncreated,
		providerAuth:    v.ProviderAuth,
		providerData:    v.ProviderData,
		imageMetadata:   v.ImageMetadata,
		copying:         v.Copying,
		partial:         v.Partial,
		nameID:          v.NameID,
		pool:            v.Pool,
		origin:          unique.Make(v.Origin),
		keyID:           v.KeyID,
		role:            v.Role,
		cached:          v.Cached,
		rescuedFrom:     v.RescuedFrom,
		lifecycle:       lifecycle,
	}
}

// pack returns the record of v.
func pack(v *Volume) *record {
	r := &record{
		id:         v.ID,
		name:       v.Name,
		location:   v.ProviderLocation,
		project:    v.ProjectID,
		user:       v.UserID,
		volumeType: v.VolumeType,
		host:       v.Host,
		cluster:    v.Cluster,
		backend:    v.BackendID,
		status:     v.Status,
		size:       v.Size,
		replicated: v.Replicated,
		created:    v.CreatedAt,
		updated:    v.UpdatedAt,
		index:      v.Index,
	}

	// The rare fields are reached through the optional fields, so they need those too.
	rare := packRare(v)
	hasUserData := v.Description != "" || len(v.Metadata) > 0
	hasDriverData := v.ReplicationExtendedStatus != "" || v.ReplicationDriverData != "" || v.ProviderID != ""
	hasHistory := v.PreviousStatus != "" || v.FailedEpoch != 0
	if rare != nil || hasUserData || hasDriverData || hasHistory {
		r.optional = &optionalFields{
			description:    v.Description,
			previousStatus: v.PreviousStatus,
			extendedStatus: v.ReplicationExtendedStatus,
			driverData:     v.ReplicationDriverData,
			providerID:     v.ProviderID,
			metadata:       v.Metadata,
			failedEpoch:    v.FailedEpoch,
			rare:           rare,
		}
	}
	return r
}

// unpack is the inverse of pack.
func (r *record) unpack() Volume {
	v := Volume{
		ID:               r.id,
		Name:             r.name,
		ProviderLocation: r.location,
		ProjectID:        r.project,
		UserID:           r.user,
		VolumeType:       r.volumeType,
		Host:             r.host,
		Cluster:          r.cluster,
		BackendID:        r.backend,
		Status:           r.status,
		Size:             r.size,
		Replicated:       r.replicated,
		CreatedAt:        r.created,
		UpdatedAt:        r.updated,
		Index:            r.index,
	}

	if r.optional == nil {
		return v
	}

	v.Description = r.optional.description
	v.PreviousStatus = r.optional.previousStatus
	v.ReplicationExtendedStatus = r.optional.extendedStatus
	v.ReplicationDriverData = r.optional.driverData
	v.ProviderID = r.optional.providerID
	v.Metadata = r.optional.metadata
	v.FailedEpoch = r.optional.failedEpoch

	if rare := r.optional.rare; rare != nil {
		v.SnapshotID = rare.snapshotID
		v.SourceVolumeID = rare.sourceVolumeID
		v.MigrationStatus = rare.migrationStatus
		v.GroupID = rare.group
		v.AdminMetadata = rare.adminMetadata
		v.Bootable = rare.bootable
		v.Multiattach = rare.multiattach
		v.Reference = rare.reference
		v.Nominal = rare.nominal
		v.Uncreated = rare.uncreated
		v.ProviderAuth = rare.providerAuth
		v.ProviderData = rare.providerData
		v.ImageMetadata = rare.imageMetadata
		v.Copying = rare.copying
		v.Partial = rare.partial
		v.NameID = rare.nameID
		v.Pool = rare.pool
		v.Origin = rare.origin.Value()
		v.KeyID = rare.keyID
		v.Role = rare.role
		v.Cached = rare.cached
		v.RescuedFrom = rare.rescuedFrom
		rare.lifecycle.unpackInto(&v)
	}
	return v
}

// rare returns the rare fields, which the caller must not change.
func (r *record) rare() *rareFields {
	if r.optional == nil || r.optional.rare == nil {
		return &rareFields{}
	}
	return r.optional.rare
}

func (r *record) ClusterName() string { return clusterNameOf(r.cluster, r.host) }

// before orders records by cluster and id.
func (r *record) before(other *record) bool {
	mine := r.ClusterName()
	if theirs := other.ClusterName(); mine != theirs {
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
