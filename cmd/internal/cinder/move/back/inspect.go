package back

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/fsm"
)

// inspect notes what the current records contain that Cinder's database cannot hold.
func (l losses) inspect(before, after *side) {
	for _, r := range after.records[fsm.RecordVolume] {
		l.inspectVolume(after, r)
	}
	for id, r := range after.records[fsm.RecordGroup] {
		l.inspectGroup(after, r, before.records[fsm.RecordGroup][id].Group)
	}
	for _, t := range after.endedTransfers {
		l.add(lostTransfer, "transfer "+t.ID)
	}
	l.inspectBackups(after)
	l.inspectKeys(after)
	l.inspectSites(before, after)
	l.inspectParents(before, after)
	l.inspectTypes(before, after)
	l.inspectSettings(before, after)
}

// inspectKeys notes the volumes and backups that share an encryption key. Cinder deletes a key with its first user.
func (l losses) inspectKeys(after *side) {
	users := map[string][]string{}
	for _, r := range after.records[fsm.RecordVolume] {
		users[r.Volume.KeyID] = append(users[r.Volume.KeyID], describe(r.Key()))
	}
	for _, r := range after.records[fsm.RecordBackup] {
		users[r.Backup.KeyID] = append(users[r.Backup.KeyID], describe(r.Key()))
	}
	for key, all := range users {
		if key != "" && len(all) > 1 {
			slices.Sort(all)
			l.add(lostKey, strings.Join(all, " and "))
		}
	}
}

// inspectDeleted notes imported records that Cinder has deleted since. Their data may be gone, and
// their ids are taken by soft-deleted rows, which a dump omits.
func (l losses) inspectDeleted(after *side, importedAt fsm.Time) {
	for kind, records := range after.records {
		table := tableOf(kind)
		if table == "" {
			continue
		}

		for id, r := range records {
			if len(after.db.rows[table][id]) > 0 {
				continue
			}
			// A record without a row is new, unless it is older than the import.
			createdAt, ok := after.rows(r)[0].values["created_at"].(fsm.Time)
			if ok && createdAt != 0 && createdAt < importedAt {
				l.add(lostRow, describe(r.Key()))
			}
		}
	}
}

// inspectPlace notes a volume or a group whose backend Cinder lacks, or whose driver data it cannot store.
func (l losses) inspectPlace(after *side, r fsm.Record, cluster, providerData string) {
	if _, known := after.backends[cluster]; !known && cluster != "" {
		l.add(lostBackend, describe(r.Key())+" on "+cluster)
	}
	if _, whole := parseDriverData(providerData); !whole {
		l.add(lostDriverData, describe(r.Key()))
	}
}

func (l losses) inspectVolume(after *side, r fsm.Record) {
	v := r.Volume
	l.inspectPlace(after, r, v.ClusterName(), v.ProviderData)
	if v.Partial {
		l.add(lostPartial, describe(r.Key()))
	}
	// Cinder's own failover leaves volumes at the first site, and at no other.
	if !v.Uncreated && !slices.Contains([]string{"", fsm.DefaultBackendID, after.site(v.ClusterName())}, v.BackendID) {
		l.add(lostSite, describe(r.Key())+" at "+v.BackendID)
	}
}

// inspectGroup notes a group that Lockstep has failed over to another site than that of its backend.
func (l losses) inspectGroup(after *side, r fsm.Record, imported *fsm.Group) {
	g := r.Group
	l.inspectPlace(after, r, g.Cluster, g.ProviderData)

	isAtOtherSite := g.Replicated && r.Shown.Site != "" && r.Shown.Site != after.site(g.Cluster)
	leftByCinder := imported != nil && imported.Switch.BackendID == r.Shown.Site
	if isAtOtherSite && !leftByCinder {
		l.add(lostGroupSite, describe(r.Key())+" at "+r.Shown.Site)
	}
}

// inspectSites notes what the failovers since the import make unreachable for Cinder.
func (l losses) inspectSites(before, after *side) {
	// The new site of a backend must be a replication_device in cinder.conf.
	moved := map[string]bool{}
	for name, b := range after.backends {
		site := after.site(name)
		moved[name] = site != "" && site != cmp.Or(before.site(name), fsm.DefaultBackendID)
		_, configured := after.db.Config[b.section] // if not, the section is on another machine
		targets := strings.Split(after.db.backendOption(b.section, "replication_device"), ",")
		if moved[name] && configured && site != fsm.DefaultBackendID && !slices.Contains(targets, site) {
			l.add(lostTarget, name+" at "+site)
		}
	}

	// A volume that was never imported has missed those failovers.
	for _, stored := range leftBehind(before, after, fsm.RecordVolume) {
		if name := clusterOf(stored); moved[name] {
			l.add(lostSite, "volume "+stored.Text("id")+" at "+cmp.Or(before.site(name), fsm.DefaultBackendID))
		}
	}
}

// inspectParents notes the rows that were never imported, and refer to a record that users have deleted since.
func (l losses) inspectParents(before, after *side) {
	parentKinds := map[string]fsm.RecordKind{ // by column
		"volume_id":      fsm.RecordVolume,
		"volume_type_id": fsm.RecordVolumeType,
		"group_id":       fsm.RecordGroup,
		"qos_specs_id":   fsm.RecordQoS,
	}

	for _, kind := range fsm.RecordKinds() {
		if kind == fsm.RecordBackup {
			continue // a backup outlives its volume
		}
		for _, stored := range leftBehind(before, after, kind) {
			if kind == fsm.RecordAttachment && isFailedAttachment(stored) {
				continue // it is deleted with its volume
			}
			for column, parentKind := range parentKinds {
				_, wasImported := before.records[parentKind][stored.Text(column)]
				_, stillExists := after.records[parentKind][stored.Text(column)]
				if wasImported && !stillExists {
					l.add(lostParent, describe(fsm.RecordKey{Kind: kind, ID: stored.Text("id")}))
				}
			}
		}
	}
}

// inspectTypes notes volume types whose names collide in Cinder's database, or that need snapshot mirroring.
func (l losses) inspectTypes(before, after *side) {
	seen := map[string]string{}
	for _, name := range slices.Sorted(maps.Values(typeNames(before, after))) {
		key := name
		if after.db.Dialect == dump.MariaDB { // it ignores case
			key = strings.ToLower(fitText(name, width("volume_types", "name")))
		}
		if other, twice := seen[key]; twice {
			l.add(lostTypeName, other+" and "+name)
		}
		seen[key] = name
	}
	for _, r := range after.records[fsm.RecordVolumeType] {
		if slices.Contains(r.VolumeType.ExtraSpecs, fsm.KeyValue{Key: "rbd:mirroring", Value: "snapshot"}) {
			l.add(lostMirroring, "volume type "+r.VolumeType.Name)
		}
	}
}

// inspectSettings notes changed defaults that Cinder takes from cinder.conf, and not from its database.
func (l losses) inspectSettings(before, after *side) {
	if name := after.defaultType(); name != before.defaultType() {
		l.add(lostSetting, "default_volume_type = "+name)
	}
	if !after.db.flag("use_default_quota_class", "true") && !slices.Equal(before.defaultLimits(), after.defaultLimits()) {
		l.add(lostSetting, "use_default_quota_class = true")
	}
}

// defaultType returns the name of the type of projects that have chosen none.
func (s *side) defaultType() string {
	if d := s.records[fsm.RecordDefaultType][fsm.DefaultQuota].DefaultType; d != nil {
		if t := s.records[fsm.RecordVolumeType][d.TypeID].VolumeType; t != nil {
			return t.Name
		}
	}
	return fsm.DefaultTypeName
}

func (s *side) defaultLimits() []fsm.Limit {
	if q := s.records[fsm.RecordQuota][fsm.DefaultQuota].Quota; q != nil {
		return q.Limits
	}
	return nil
}
