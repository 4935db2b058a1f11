package fsm

import (
	"cmp"
	"slices"
	"strings"
)

// Arrange sorts all records of a dump by key, and fills in what Lockstep derives from them
// together. It edits the records. An empty site stands for the one that the record follows.
//
// Lists get Cinder's order, by creation and id. A record's place in its list is its time of creation, or the
// next free microsecond. Unlike a rank, that stays the same when older records are deleted, so a
// later pass need not send the record again.
func Arrange(records []Record) {
	a := make(arrangement, len(records))
	for i, r := range records {
		a[i] = keyed{r, r.Key()}
	}
	slices.SortStableFunc(a, func(x, y keyed) int { return x.key.Compare(y.key) })
	for i := range a {
		records[i] = a[i].Record
		a.fillDerivedFields(records[i])
	}
	a.assignPlaces()
}

type keyed struct {
	Record

	key RecordKey
}

// arrangement holds records by key.
type arrangement []keyed

// find returns the record with a key, or the zero record.
func (a arrangement) find(kind RecordKind, id string) Record {
	compareKey := func(x keyed, key RecordKey) int { return x.key.Compare(key) }
	if at, ok := slices.BinarySearchFunc(a, RecordKey{kind, id}, compareKey); ok {
		return a[at].Record
	}
	return Record{}
}

// assignPlaces gives each record a unique place in the list of its kind.
func (a arrangement) assignPlaces() {
	type item struct {
		place   *uint64
		created Time
		rank    int // by key
	}
	var lists buckets[RecordKind, []item]
	for i := range a {
		if place, created := a[i].listPosition(); place != nil {
			list := lists.of(a[i].key.Kind)
			*list = append(*list, item{place, created, i})
		}
	}

	for _, kind := range lists.keys {
		list := *lists.of(kind)
		slices.SortFunc(list, func(x, y item) int { return cmp.Or(cmp.Compare(x.created, y.created), x.rank-y.rank) })

		// Even with a wrong time of creation, the whole list must fit below the records that Lockstep creates.
		latest := firstOwnPlace - 1 - Time(len(list))
		var previous Time
		for _, each := range list {
			place := max(previous+1, min(each.created, latest))
			*each.place = uint64(place) //nolint:gosec // it is positive
			previous = place
		}
	}
}

// listPosition returns the field with the record's place in its list, and when it was created. The field
// is nil for a kind without places.
func (r Record) listPosition() (place *uint64, created Time) {
	switch {
	case r.QoS != nil:
		return &r.QoS.Index, r.QoS.CreatedAt
	case r.GroupType != nil:
		return &r.GroupType.Index, r.GroupType.CreatedAt
	case r.Group != nil:
		return &r.Group.Index, r.Group.CreatedAt
	case r.GroupSnapshot != nil:
		return &r.GroupSnapshot.Index, r.GroupSnapshot.CreatedAt
	case r.Volume != nil:
		return &r.Volume.Index, r.Volume.CreatedAt
	case r.Snapshot != nil:
		return &r.Snapshot.Index, r.Snapshot.CreatedAt
	case r.Attachment != nil:
		return &r.Attachment.Index, r.Attachment.CreatedAt
	case r.Transfer != nil:
		return &r.Transfer.Index, r.Transfer.CreatedAt
	case r.Backup != nil:
		return &r.Backup.Index, r.Backup.CreatedAt
	}
	return nil, 0
}

// fillDerivedFields completes a record, and sorts its lists. The records that it refers to must be complete.
func (a arrangement) fillDerivedFields(r Record) {
	switch {
	case r.Backend != nil:
		r.Backend.Site = cmp.Or(r.Backend.Site, DefaultBackendID)
	case r.VolumeType != nil:
		r.VolumeType.ExtraSpecs = setPairs(nil, r.VolumeType.ExtraSpecs)
	case r.QoS != nil:
		r.QoS.Specs = setPairs(nil, r.QoS.Specs)
		r.QoS.Consumer = cmp.Or(r.QoS.Consumer, ConsumerBackEnd)
		slices.Sort(r.QoS.Types)
	case r.Quota != nil:
		slices.SortStableFunc(r.Quota.Limits, func(x, y Limit) int { return strings.Compare(x.Resource, y.Resource) })
	case r.GroupType != nil:
		r.GroupType.Specs = setPairs(nil, r.GroupType.Specs)
	case r.Group != nil:
		a.completeGroup(r.Group)
	case r.GroupSnapshot != nil:
		r.GroupSnapshot.Nominal = r.GroupSnapshot.Status.busy()
		r.GroupSnapshot.Snapshots = nil
	case r.Volume != nil:
		a.completeVolume(r.Volume)
	case r.Snapshot != nil:
		a.completeSnapshot(r.Snapshot)
	case r.Attachment != nil:
		a.completeAttachment(r.Attachment)
	case r.Backup != nil:
		r.Backup.Metadata = setPairs(nil, r.Backup.Metadata)
	}
}

func (a arrangement) activeSite(cluster string) string {
	b, _ := deref(a.find(RecordBackend, cluster).Backend, true)
	return b.Site
}

func (a arrangement) completeGroup(g *Group) {
	site := g.Switch.BackendID
	g.Nominal = g.Status.changing()
	g.Switch = GroupSwitch{}
	if g.Replicated && site != "" && site != a.activeSite(g.Cluster) {
		g.Switch = GroupSwitch{BackendID: site, Epoch: firstEpoch, Own: true}
	}
	if g.Status == GroupDeleting { // no operation would end it
		g.Status = GroupErrorDeleting
	}
}

func (a arrangement) completeVolume(v *Volume) {
	v.Metadata = setPairs(nil, v.Metadata)
	v.AdminMetadata = setPairs(nil, v.AdminMetadata)
	sortProperties(v.ImageMetadata)
	v.Nominal = v.Status.busy() || v.Status.failed()
	v.ReplicationStatus = ""
	if !v.Replicated && !v.Uncreated {
		v.BackendID = cmp.Or(v.BackendID, a.activeSite(v.ClusterName()))
	}
}

func (a arrangement) completeSnapshot(sn *Snapshot) {
	sn.Metadata = setPairs(nil, sn.Metadata)
	sn.Nominal = sn.Status.busy() || sn.Status.failed()
	sortProperties(sn.ImageMetadata)
	if gs := a.find(RecordGroupSnapshot, sn.GroupSnapshotID).GroupSnapshot; gs != nil {
		gs.Snapshots = append(gs.Snapshots, sn.ID)
	}
}

func sortProperties(all []Property) {
	slices.SortStableFunc(all, func(x, y Property) int { return strings.Compare(x.Key, y.Key) })
}

// completeAttachment gives an attachment what [State.reach] will say of its volume.
func (a arrangement) completeAttachment(at *Attachment) {
	v := a.find(RecordVolume, at.VolumeID).Volume
	if v == nil {
		return
	}

	// Find the volume's site. A replicated volume is at the site of its group, or else of its cluster.
	site := v.BackendID
	var epoch uint64
	if v.Replicated {
		g, _ := deref(a.find(RecordGroup, v.GroupID).Group, true)
		site = cmp.Or(site, g.Switch.BackendID, a.activeSite(v.ClusterName()))
		epoch = firstEpoch
	}
	site = cmp.Or(at.Site, site)

	at.ProjectID = v.ProjectID
	if at.Connected || at.Status != AttachReserved {
		at.Site = site
		at.SiteEpoch = epoch
	}
	if at.Export.Info != "" {
		at.Export.Site = cmp.Or(at.Export.Site, site)
		at.Export.SiteEpoch = epoch
	}
}
