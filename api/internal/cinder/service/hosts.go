package service

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/fsm"
)

// listHosts answers GET os-hosts, Cinder's older view of the services that are enabled.
func listHosts(x *kit.Exchange) error {
	up, err := x.FreshPresence()
	if err != nil {
		return err
	}

	rows := []any{}
	for svc := range x.State.Services() {
		zone := x.State.Zone(svc.ClusterName(), "")
		if wanted := last(x, "zone"); svc.Disabled || wanted != "" && wanted != zone {
			continue
		}

		status := "unavailable"
		if works(&svc, up[svc.Host]) {
			status = "available"
		}
		rows = append(rows, map[string]any{
			"host_name": svc.Host, "service": fsm.Binary, "zone": zone, "service-status": status, "service-state": statusWord(false),
			"last-update": kit.Stamp(max(svc.UpdatedAt, up[svc.Host].LastSeen)),
		})
	}
	return x.JSON(http.StatusOK, map[string]any{"hosts": rows})
}

// allProjects stands for the project in the row with a host's sums.
const allProjects = "(total)"

// holdings are what a project has on a host.
type holdings struct{ volumes, volumeGiB, snapshots, snapshotGiB int64 }

func (h holdings) plus(o holdings) holdings {
	return holdings{h.volumes + o.volumes, h.volumeGiB + o.volumeGiB, h.snapshots + o.snapshots, h.snapshotGiB + o.snapshotGiB}
}

func (h holdings) row(host, project string) any {
	return map[string]any{"resource": map[string]string{
		"host": host, "project": project,
		"volume_count": strconv.FormatInt(h.volumes, 10), "total_volume_gb": strconv.FormatInt(h.volumeGiB, 10),
		"snapshot_count": strconv.FormatInt(h.snapshots, 10), "total_snapshot_gb": strconv.FormatInt(h.snapshotGiB, 10),
	}}
}

// showHost answers GET os-hosts/{host} with the sums, and a row for each project that the caller sees.
func showHost(x *kit.Exchange) error {
	if err := x.EnsureFresh(); err != nil {
		return err
	}

	host, err := serviceOn(x, fsm.Binary, x.Param("host"))
	if err != nil {
		return err
	}
	byProject, err := holdingsOn(x, host)
	if err != nil {
		return err
	}

	var total holdings
	var rows []any
	for _, project := range slices.Sorted(maps.Keys(byProject)) {
		total = total.plus(byProject[project])
		if x.Sees(project) {
			rows = append(rows, byProject[project].row(host, project))
		}
	}
	return x.JSON(http.StatusOK, map[string]any{"host": slices.Insert(rows, 0, total.row(host, allProjects))})
}

func holdingsOn(x *kit.Exchange, host string) (map[string]holdings, error) {
	byProject := map[string]holdings{}
	for v := range kit.During(x, x.State.Volumes)(0) {
		if v.Host == host {
			byProject[v.ProjectID] = byProject[v.ProjectID].plus(holdings{volumes: 1, volumeGiB: v.Size})
		}
	}
	for sn := range kit.During(x, x.State.Snapshots)(0) {
		if v, _ := x.State.Volume(sn.VolumeID); v.Host == host {
			byProject[sn.ProjectID] = byProject[sn.ProjectID].plus(holdings{snapshots: 1, snapshotGiB: sn.Size})
		}
	}
	if err := x.Context().Err(); err != nil { // the sums lack some records
		return nil, fmt.Errorf("sum up host %s: %w", host, err)
	}
	return byProject, nil
}

// updateHost answers PUT os-hosts/{host}, which enables or disables its service.
func updateHost(x *kit.Exchange) error {
	body, err := x.Valid("host_update")
	if err != nil {
		return err
	}
	host, err := serviceOn(x, fsm.Binary, x.Param("host"))
	if err != nil {
		return err
	}
	cmd := fsm.SetServiceDisabled{Host: host, Disabled: body.Text("status") == "disable"}
	if err := x.Commit(host, cmd); err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]string{"host": host, "status": statusWord(cmd.Disabled)})
}
