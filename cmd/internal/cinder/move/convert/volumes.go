package convert

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/fsm"
)

// volume is a volume's record, with the columns that are needed to link it to its type, backend and attachments.
type volume struct {
	*fsm.Volume

	at          place
	typeID      string
	previous    fsm.VolumeStatus // the column previous_status
	replication fsm.ReplicationStatus
	usesQuota   bool
	launched    bool
	attached    bool // according to its own row

	attachments []*fsm.Attachment

	site  string // the site that has its data
	moves bool   // it is migrated
}

func (v *volume) String() string { return label("volume", v.ID, v.Name) }

// takeVolume converts a row of the table volumes. addVolumes decides later whether the volume is migrated.
func (c *converter) takeVolume(row dump.Row) {
	v := &volume{
		at:          c.placeOf(row),
		typeID:      c.shared(row, "volume_type_id"),
		previous:    fsm.VolumeStatus(row.Text("previous_status")),
		replication: replicationOf(row),
		usesQuota:   unlessFalse(row, "use_quota"),
		launched:    !row.Null("launched_at"),
		attached:    row.Text("attach_status") == string(fsm.AttachAttached),
	}
	v.Volume = &fsm.Volume{
		ID:              row.Text("id"),
		NameID:          row.Text("_name_id"),
		ProjectID:       c.shared(row, "project_id"),
		UserID:          c.shared(row, "user_id"),
		Name:            described(row, "display_name"),
		Description:     described(row, "display_description"),
		Size:            row.Int("size"),
		Status:          statusOf(row),
		MigrationStatus: row.Text("migration_status"),
		Host:            v.at.host,
		SnapshotID:      row.Text("snapshot_id"),
		SourceVolumeID:  row.Text("source_volid"),
		GroupID:         row.Text("group_id"),
		Bootable:        row.Bool("bootable"),
		Multiattach:     row.Bool("multiattach"),
		KeyID:           row.Text("encryption_key_id"),

		ProviderID:                row.Text("provider_id"),
		ProviderLocation:          row.Text("provider_location"),
		ProviderAuth:              row.Text("provider_auth"),
		ProviderData:              providerData(v.at.pool, row.Text("provider_geometry")),
		ReplicationDriverData:     row.Text("replication_driver_data"),
		ReplicationExtendedStatus: row.Text("replication_extended_status"),

		CreatedAt: timeOf(row, "created_at"),
		UpdatedAt: timeOf(row, "updated_at"),
	}

	v.Origin = fsm.VolumeOrigin{
		Host:          c.shared(row, "host"),
		Cluster:       c.shared(row, "cluster_name"),
		ServiceUUID:   c.shared(row, "service_uuid"),
		SharedTargets: "null",
	}
	if !row.Null("shared_targets") {
		v.Origin.SharedTargets = strconv.FormatBool(row.Bool("shared_targets"))
	}

	c.volumes[v.ID] = v
	c.inOrder = append(c.inOrder, v)
}

// addVolumes adds a record for each volume that is migrated, and a finding for each other one.
func (c *converter) addVolumes() {
	for _, v := range c.inOrder {
		v.Metadata = c.pairsOf("volume_metadata", v.ID)
		v.AdminMetadata = c.pairsOf("volume_admin_metadata", v.ID)
		v.ImageMetadata = c.imageOf(v.ID)
		if !v.temporary() {
			c.userVolumes = append(c.userVolumes, v.Volume)
		}

		idle := c.idleFor(v.CreatedAt, v.UpdatedAt)
		volumeType := c.types[v.typeID]
		switch {
		case c.lockedIn(v) != "": //mutant:encrypted-volume-moves-as-plain
			c.notes.Addf(plan.EncryptedVolumes, "%s %s", v, c.lockedIn(v))
		case v.temporary():
			c.noteTransient(plan.Temporary, v.String(), idle)

		// If `cinder manage` has failed or not ended, deleting the volume must spare its data. Lockstep would not.
		case strings.HasPrefix(string(v.Status), string(fsm.StatusErrorManaging)):
			c.notes.Addf(plan.Orphans, "%s, whose adoption has failed", v)
		case v.Status == "managing", v.Size == 0 && !settled(v.Status):
			c.noteIncomplete(v.String()+" is not adopted yet", v.Status, idle)

		case volumeType == nil:
			c.notes.Addf(plan.UnknownType, "%s has type %s", v, cmp.Or(v.typeID, "NULL"))
			v.VolumeType = fsm.DefaultTypeName
			c.addVolume(v)
		default:
			v.VolumeType = volumeType.Name
			v.Replicated = volumeType.Replicated()
			c.addVolume(v)
		}
	}
}

// temporary reports whether Cinder made the volume for its own work. The target of a migration can
// name the same storage as a user's volume, so deleting it in Lockstep could destroy that.
func (v *volume) temporary() bool {
	isMigrationTarget := strings.HasPrefix(v.MigrationStatus, "target:")
	isMarked := slices.Contains(v.AdminMetadata, fsm.KeyValue{Key: "temporary", Value: "True"})
	return !v.usesQuota || isMigrationTarget || isMarked
}

func (c *converter) addVolume(v *volume) {
	name := v.String()
	if v.GroupID != "" && (c.groups[v.GroupID] == nil || v.Host == "") {
		c.notes.Addf(plan.Orphans, "the membership of %s in group %s", name, v.GroupID)
		v.GroupID = ""
	}

	if v.Host == "" {
		v.Uncreated = true
		v.Replicated = false
	} else if !c.placeVolume(v, name) {
		return
	}

	idle := c.idleFor(v.CreatedAt, v.UpdatedAt)
	c.noteStatus(name, v.Status, idle)
	if settled(v.Status) && !slices.Contains([]string{"", "success", "error", "none"}, v.MigrationStatus) {
		c.noteUnfinished(name+" has the migration status "+v.MigrationStatus, idle)
	}
	if v.KeyID != "" {
		c.notes.Addf(plan.Keys, "%s", name)
	}

	v.moves = true
	c.add(fsm.Record{Volume: v.Volume})
}

// placeVolume gives a volume its cluster and its site, and reports whether it has a backend.
func (c *converter) placeVolume(v *volume, name string) bool {
	b := c.backendAt(v.at, name)
	if b == nil {
		return false
	}

	b.Volumes++
	v.Cluster = b.Cluster
	v.site = b.Site
	c.applyReplicationStatus(v, b)

	// A replicated volume is at the site of its group, if that has failed over alone.
	if g := c.groups[v.GroupID]; g != nil {
		if g.Cluster != b.Cluster {
			c.notes.Addf(plan.Unfit, "%s is on %s, and its group %s on %s", name, b.Cluster, g.ID, g.Cluster)
		} else if v.Replicated {
			v.site = cmp.Or(g.Switch.BackendID, b.Site)
		}
	}
	c.locateVolume(v)

	interrupted := slices.Contains([]fsm.VolumeStatus{fsm.StatusCreating, fsm.StatusDownloading, fsm.StatusDeleting}, v.Status)
	v.Uncreated = !v.launched && (failed(v.Status) || interrupted)
	return true
}

// volumeOf returns the volume of a record, or nil if the record stays in Cinder. If the volume itself stays, its
// finding also covers the record.
func (c *converter) volumeOf(id, record string) *volume {
	v := c.volumes[id]
	if v == nil {
		c.notes.Addf(plan.Orphans, "%s of the deleted volume %s", record, id)
	}
	if v == nil || !v.moves {
		return nil
	}
	return v
}

func (c *converter) addTransfers() {
	for _, row := range c.rows["transfers"] {
		name := label("transfer", row.Text("id"), row.Text("display_name"))
		v := c.volumeOf(row.Text("volume_id"), name)
		if v == nil {
			continue
		}

		isPending := v.Status == fsm.StatusAwaitingTransfer && !row.Bool("accepted")
		sourceProject := cmp.Or(row.Text("source_project_id"), v.ProjectID)
		if !isPending || sourceProject != v.ProjectID {
			c.notes.Addf(plan.Orphans, "%s, which %s does not await", name, v)
			continue
		}

		c.add(fsm.Record{Transfer: &fsm.Transfer{
			ID:          row.Text("id"),
			VolumeID:    v.ID,
			ProjectID:   v.ProjectID,
			Name:        described(row, "display_name"),
			KeyHash:     "hmac-sha1:" + row.Text("salt") + ":" + row.Text("crypt_hash"),
			NoSnapshots: row.Bool("no_snapshots"),
			CreatedAt:   timeOf(row, "created_at"),
		}})
	}
}
