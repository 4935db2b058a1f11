package fsm

import (
	"cmp"
	"slices"
	"strings"
)

// Arrange sorts all records of a dump by key, and fills in what Lockstep derives from them
// together. It edits the records. An empty site stands for the one that the record follows.
//
// Lists get Cinder's order, by creation and id. The place of a record is its time of creation, or the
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
		a.complete(records[i])
	}
	a.assignPlaces()
}

type keyed struct {
	Record

	key RecordKey
}

// arrangement holds records by key.
type arrangement []keyed

func (a arrangement) find(kind RecordKind, id string) Record {
	if at, ok := slices.BinarySearchFunc(a, RecordKey{kind, id}, func(x keyed, key RecordKey) int { return x.key.Compare(key) }); ok {
		return a[at].Record
	}
	return Record{}
}

func (a arrangement) assignPlaces() {
	type item struct {
		place   *uint64
		created Time
		rank    int
	}
	var lists buckets[RecordKind, []item]
	for i := range a {
		if place, created := a[i].listed(); place != nil {
			list := lists.of(a[i].key.Kind)
			*list = append(*list, item{place, created, i})
		}
	}
	for _, kind := range lists.keys {
		list, last := *lists.of(kind), Time(0)
		slices.SortFunc(list, func(x, y item) int { return cmp.Or(cmp.Compare(x.created, y.created), x.rank-y.rank) })
		for _, each := range list {
			last = max(last+1, min(each.created, firstOwnPlace-1-Time(len(list))))
			*each.place = uint64(last) //nolint:gosec // it is positive
		}
	}
}

// listed returns the field with the record's place in its list, and when it was created. The field
// is nil for a kind without places.
func (r Record) listed() (place *uint64, created Time) {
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

// complete fills in a record. Those that it belongs to are complete.
func (a arrangement) complete(r Record) {
	switch {
	case r.Backend != nil:
		r.Backend.Site = cmp.Or(r.Backend.Site, DefaultBackendID)
	case r.VolumeType != nil:
		r.VolumeType.ExtraSpecs = setPairs(nil, r.VolumeType.ExtraSpecs)
	case r.QoS != nil:
		r.QoS.Specs, r.QoS.Consumer = setPairs(nil, r.QoS.Specs), cmp.Or(r.QoS.Consumer, ConsumerBackEnd)
		slices.Sort(r.QoS.Types)
	case r.Quota != nil:
		slices.SortStableFunc(r.Quota.Limits, func(x, y Limit) int { return strings.Compare(x.Resource, y.Resource) })
	case r.GroupType != nil:
		r.GroupType.Specs = setPairs(nil, r.GroupType.Specs)
	case r.Group != nil:
		a.completeGroup(r.Group)
	case r.GroupSnapshot != nil:
		r.GroupSnapshot.Nominal, r.GroupSnapshot.Snapshots = r.GroupSnapshot.Status.busy(), nil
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
	g.Nominal, g.Switch = g.Status.changing(), GroupSwitch{}
	if g.Replicated && site != "" && site != a.activeSite(g.Cluster) {
		g.Switch = GroupSwitch{BackendID: site, Epoch: firstEpoch, Own: true}
	}
	if g.Status == GroupDeleting { // no operation would end it
		g.Status = GroupErrorDeleting
	}
}

func (a arrangement) completeVolume(v *Volume) {
	v.Metadata, v.AdminMetadata = setPairs(nil, v.Metadata), setPairs(nil, v.AdminMetadata)
	sortProperties(v.ImageMetadata)
	v.Nominal, v.ReplicationStatus = v.Status.busy() || v.Status.failed(), ""
	if !v.Replicated && !v.Uncreated {
		v.BackendID = cmp.Or(v.BackendID, a.activeSite(v.clusterName()))
	}
}

func (a arrangement) completeSnapshot(sn *Snapshot) {
	sn.Metadata, sn.Nominal = setPairs(nil, sn.Metadata), sn.Status.busy() || sn.Status.failed()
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
	site, epoch := v.BackendID, uint64(0)
	if v.Replicated {
		g, _ := deref(a.find(RecordGroup, v.GroupID).Group, true)
		site, epoch = cmp.Or(site, g.Switch.BackendID, a.activeSite(v.clusterName())), firstEpoch
	}
	at.ProjectID, site = v.ProjectID, cmp.Or(at.Site, site)
	if at.Connected || at.Status != AttachReserved {
		at.Site, at.SiteEpoch = site, epoch
	}
	if at.Export.Info != "" {
		at.Export.Site, at.Export.SiteEpoch = cmp.Or(at.Export.Site, site), epoch
	}
}
