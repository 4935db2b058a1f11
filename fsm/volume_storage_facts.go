package fsm

// storageFacts are the fields of a volume that describe its state on the storage. Restoring a state backup
// does not reset them, because the storage is not restored with it.
type storageFacts struct {
	size           int64
	status         VolumeStatus
	previousStatus VolumeStatus
	uncreated      bool
	nominal        bool
	copying        bool
	partial        bool

	replicated  bool
	backendID   string
	failedEpoch uint64
	pendingAt   string

	providerID                string
	providerLocation          string
	providerAuth              string
	providerData              string
	replicationDriverData     string
	replicationExtendedStatus string
}

func (v *Volume) facts() storageFacts {
	return storageFacts{
		size:           v.Size,
		status:         v.Status,
		previousStatus: v.PreviousStatus,
		uncreated:      v.Uncreated,
		nominal:        v.Nominal,
		copying:        v.Copying,
		partial:        v.Partial,

		replicated:  v.Replicated,
		backendID:   v.BackendID,
		failedEpoch: v.FailedEpoch,
		pendingAt:   v.PendingAt,

		providerID:                v.ProviderID,
		providerLocation:          v.ProviderLocation,
		providerAuth:              v.ProviderAuth,
		providerData:              v.ProviderData,
		replicationDriverData:     v.ReplicationDriverData,
		replicationExtendedStatus: v.ReplicationExtendedStatus,
	}
}

func (v *Volume) setFacts(f storageFacts) {
	v.Size = f.size
	v.Status = f.status
	v.PreviousStatus = f.previousStatus
	v.Uncreated = f.uncreated
	v.Nominal = f.nominal
	v.Copying = f.copying
	v.Partial = f.partial

	v.Replicated = f.replicated
	v.BackendID = f.backendID
	v.FailedEpoch = f.failedEpoch
	v.PendingAt = f.pendingAt

	v.ProviderID = f.providerID
	v.ProviderLocation = f.providerLocation
	v.ProviderAuth = f.providerAuth
	v.ProviderData = f.providerData
	v.ReplicationDriverData = f.replicationDriverData
	v.ReplicationExtendedStatus = f.replicationExtendedStatus
}

// dataLocation has the fields of a volume that say where its data are stored, and with which key. A migration
// changes them.
type dataLocation struct {
	host, cluster, pool, nameID, keyID string
	origin                             VolumeOrigin
}

func (v *Volume) dataLocation() dataLocation {
	return dataLocation{host: v.Host, cluster: v.Cluster, pool: v.Pool, nameID: v.NameID, keyID: v.KeyID, origin: v.Origin}
}

func (v *Volume) setDataLocation(l dataLocation) {
	v.Host = l.host
	v.Cluster = l.cluster
	v.Pool = l.pool
	v.NameID = l.nameID
	v.KeyID = l.keyID
	v.Origin = l.origin
}
