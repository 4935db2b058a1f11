package back

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/fsm"
)

// inspect notes what today's records say, and no row of Cinder can.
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
// their ids are taken by rows that no dump has.
func (l losses) inspectDeleted(after *side, imported fsm.Time) {
	for kind, records := range after.records {
		for id, r := range records {
			if table := tableOf(kind); table == "" || len(after.db.rows[table][id]) > 0 {
				continue
			}
			if created, ok := after.rows(r)[0].values["created_at"].(fsm.Time); ok && created != 0 && created < imported {
				l.add(lostRow, describe(r.Key()))
			}
		}
	}
}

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
	l.inspectPlace(after, r, homeOf(v), v.ProviderData)
	if v.Partial {
		l.add(lostPartial, describe(r.Key()))
	}
	// Cinder's own failover leaves volumes at the first site, and at no other.
	if !v.Uncreated && !slices.Contains([]string{"", fsm.DefaultBackendID, after.site(homeOf(v))}, v.BackendID) {
		l.add(lostSite, describe(r.Key())+" at "+v.BackendID)
	}
}

func (l losses) inspectGroup(after *side, r fsm.Record, was *fsm.Group) {
	g := r.Group
	l.inspectPlace(after, r, g.Cluster, g.ProviderData)
	leftByCinder := was != nil && was.Switch.BackendID == r.Shown.Site
	if g.Replicated && r.Shown.Site != "" && r.Shown.Site != after.site(g.Cluster) && !leftByCinder {
		l.add(lostGroupSite, describe(r.Key())+" at "+r.Shown.Site)
	}
}

func (l losses) inspectSites(before, after *side) {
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
	for _, stored := range leftBehind(before, after, fsm.RecordVolume) {
		if name := clusterOf(stored); moved[name] { // no failover of Lockstep knew of it
			l.add(lostSite, "volume "+stored.Text("id")+" at "+cmp.Or(before.site(name), fsm.DefaultBackendID))
		}
	}
}

func (l losses) inspectParents(before, after *side) {
	parents := map[string]fsm.RecordKind{"volume_id": fsm.RecordVolume, "volume_type_id": fsm.RecordVolumeType, "group_id": fsm.RecordGroup, "qos_specs_id": fsm.RecordQoS}
	kinds := slices.DeleteFunc(fsm.RecordKinds(), func(k fsm.RecordKind) bool { return k == fsm.RecordBackup }) // it outlives its volume
	for _, kind := range kinds {
		for _, stored := range leftBehind(before, after, kind) {
			if kind == fsm.RecordAttachment && isFailedAttachment(stored) {
				continue // it is deleted with its volume
			}
			for column, parent := range parents {
				_, was := before.records[parent][stored.Text(column)]
				if _, is := after.records[parent][stored.Text(column)]; was && !is {
					l.add(lostParent, describe(fsm.RecordKey{Kind: kind, ID: stored.Text("id")}))
				}
			}
		}
	}
}

func (l losses) inspectTypes(before, after *side) {
	seen := map[string]string{}
	for _, name := range slices.Sorted(maps.Values(typeNames(before, after))) {
		key := name
		if after.db.Dialect == dump.MariaDB {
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
	return cmp.Or(s.records[fsm.RecordQuota][fsm.DefaultQuota].Quota, &fsm.Quota{}).Limits
}
