package keep_test

import (
	"slices"
	"strings"
)

// memberRequests are what a member tries, with the records of either project. OWN is one of her names.
func memberRequests() []string {
	const (
		volume   = "POST /v3/volumes/VOLUME/action "
		snapshot = "POST /v3/snapshots/SNAPSHOT/action "
	)
	return []string{
		`POST /v3/volumes {"volume":{"source_volid":"VOLUME","name":"OWN"}}`,
		`POST /v3/volumes {"volume":{"snapshot_id":"SNAPSHOT","name":"OWN"}}`,
		`POST /v3/volumes {"volume":{"size":1,"volume_type":"plain-east","backup_id":"BACKUP"}}`,
		`DELETE /v3/volumes/VOLUME?force=true`,
		`POST /v3/volumes/VOLUME/metadata {"metadata":{"lockstep:recovery":"newest"}}`,
		`PUT /v3/volumes/VOLUME/metadata {"metadata":{"note":"OWN"}}`,
		`PUT /v3/volumes/VOLUME/metadata/note {"meta":{"note":"OWN"}}`,
		`DELETE /v3/volumes/VOLUME/metadata/note`,
		volume + `{"revert":{"snapshot_id":"SNAPSHOT"}}`,
		volume + `{"os-extend":{"new_size":2}}`,
		volume + `{"os-retype":{"new_type":"mirrored-west","migration_policy":"on-demand"}}`,
		volume + `{"os-set_bootable":{"bootable":true}}`,
		volume + `{"os-unmanage":{}}`,
		volume + `{"os-force_delete":{}}`,
		volume + `{"os-reset_status":{"status":"error"}}`,
		volume + `{"os-migrate_volume":{"cluster":"prod@west"}}`,
		`POST /v3/snapshots {"snapshot":{"volume_id":"VOLUME","force":true,"name":"OWN"}}`,
		`POST /v3/snapshots {"snapshot":{"volume_id":"VOLUME","force":true}}`,
		`PUT /v3/snapshots/SNAPSHOT {"snapshot":{"name":"OWN"}}`,
		`DELETE /v3/snapshots/SNAPSHOT`,
		snapshot + `{"os-force_delete":{}}`,
		snapshot + `{"os-unmanage":{}}`,
		`POST /v3/backups {"backup":{"volume_id":"VOLUME","force":true,"name":"OWN"}}`,
		`POST /v3/backups {"backup":{"volume_id":"VOLUME","force":true,"incremental":true}}`,
		`POST /v3/backups {"backup":{"volume_id":"VOLUME","snapshot_id":"SNAPSHOT"}}`,
		`POST /v3/backups/BACKUP/restore {"restore":{"volume_id":"VOLUME"}}`,
		`POST /v3/backups/BACKUP/restore {"restore":{}}`,
		`POST /v3/backups/BACKUP/action {"os-force_delete":{}}`,
		`POST /v3/backups/BACKUP/action {"os-reset_status":{"status":"error"}}`,
		`PUT /v3/backups/BACKUP {"backup":{"name":"other"}}`,
		`DELETE /v3/backups/BACKUP`,
		`DELETE /v3/backups/BACKUP`,
		`DELETE /v3/messages/MESSAGE`,
		`DELETE /v1/deleted-backups/BACKUP`,
		`POST /v1/deleted-backups/BACKUP/restore`,
		`DELETE /v1/deleted-volumes/VOLUME`,
		`DELETE /v1/volume-backups/BACKUP`,
		`DELETE /v1/backup-schedules/often`,
		`PUT /v1/retention {"scope":"none"}`,
		`PUT /v1/clusters/prod@east/points {"history":"off"}`,
		`POST /v1/clusters/prod@east/fallbacks {"scope":"all","volume_id":"VOLUME"}`,
	}
}

// makeRequests draws a few from the deck. Most are about records of the member's own project.
func (h *cloudHistory) makeRequests() bool {
	for range 4 {
		if len(h.deck) == 0 {
			h.deck = memberRequests()
			h.rng.Shuffle(len(h.deck), func(i, j int) { h.deck[i], h.deck[j] = h.deck[j], h.deck[i] })
		}
		request := h.deck[0]
		h.deck = h.deck[1:]
		if v := oneOf(h, h.usableVolumes(anyVolume)...); v != nil {
			h.makeRequest(request, v)
		}
	}
	return true
}

func (h *cloudHistory) makeRequest(request string, v *cloudVolume) {
	project := oneOf(h, v.Project, v.Project, v.Project, otherTenant(v.Project))
	someID := func(kind string) string {
		var listed struct{ Snapshots, Backups, Messages []struct{ ID string } }
		if strings.Contains(request, strings.ToUpper(kind)) {
			h.mustCall(v.Project, "GET /v3/"+kind+"s", &listed)
		}
		return oneOf(h, append(slices.Concat(listed.Snapshots, listed.Backups, listed.Messages), struct{ ID string }{v.ID})...).ID
	}
	request = strings.NewReplacer(
		"VOLUME", v.ID, "OWN", secretOf(project), "SNAPSHOT", someID("snapshot"), "BACKUP", someID("backup"), "MESSAGE", someID("message"),
	).Replace(request)

	overwrites := strings.Contains(request, `"revert"`) || strings.Contains(request, `"restore"`)
	if h.call(project, request, nil) && overwrites && project == v.Project {
		v.expectChange()
	}
	h.pass(0)
	h.lookAtVolumes()
}
