package fsm

// storageFacts are the fields of a volume that describe the storage. A backup does not give
// them back, because the storage is not restored.
type storageFacts struct {
	size                                 int64
	status, previous                     VolumeStatus
	replicated, uncreated, nominal       bool
	backend                              string
	failedEpoch                          uint64
	providerID, location, data, extended string
	auth, providerData                   string
	copying, partial                     bool
	pendingAt                            string
}

func (v *Volume) facts() storageFacts {
	return storageFacts{
		v.Size, v.Status, v.PreviousStatus, v.Replicated, v.Uncreated, v.Nominal, v.BackendID, v.FailedEpoch,
		v.ProviderID, v.ProviderLocation, v.ReplicationDriverData, v.ReplicationExtendedStatus, v.ProviderAuth, v.ProviderData,
		v.Copying, v.Partial, v.PendingAt,
	}
}

func (v *Volume) setFacts(f storageFacts) {
	v.Size, v.Status, v.PreviousStatus, v.Replicated, v.Uncreated, v.Nominal = f.size, f.status, f.previous, f.replicated, f.uncreated, f.nominal
	v.BackendID, v.FailedEpoch = f.backend, f.failedEpoch
	v.PendingAt = f.pendingAt
	v.ProviderID, v.ProviderLocation, v.ReplicationDriverData, v.ReplicationExtendedStatus = f.providerID, f.location, f.data, f.extended
	v.ProviderAuth, v.ProviderData, v.Copying, v.Partial = f.auth, f.providerData, f.copying, f.partial
}

// home is what a volume's record says about the storage that has its data, beside [storageFacts].
type home struct {
	host, cluster, pool, nameID, key string
	origin                           VolumeOrigin
}

func (v *Volume) home() home { return home{v.Host, v.Cluster, v.Pool, v.NameID, v.KeyID, v.Origin} }

func (v *Volume) setHome(h home) {
	v.Host, v.Cluster, v.Pool, v.NameID, v.KeyID, v.Origin = h.host, h.cluster, h.pool, h.nameID, h.key, h.origin
}
