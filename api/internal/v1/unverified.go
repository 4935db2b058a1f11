package v1

import (
	"cmp"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// maxNamedUnverified is how many volumes with unverified changes the view of a failover names.
const maxNamedUnverified = 10

// listUnverified answers GET /v1/failovers/{id}/unverified-volumes.
func (h *Handlers) listUnverified(x *web.Exchange) error {
	limit, err := x.Number("limit", web.MaxLimit)
	if err != nil {
		return err
	}
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	f, ok := findFailover(x.State, x.Param("id"))
	if !ok {
		return noFailover(x.Param("id"))
	}

	rows, next := unverifiedVolumes(x.State, &f, x.Sees, x.Query.Get("marker"), min(limit, web.MaxLimit))
	return x.JSON(http.StatusOK, client.UnverifiedVolumePage{Volumes: rows, Next: next})
}

// unverifiedVolumes returns up to limit of the volumes that a failover has promoted with unverified changes.
// If more follow, next is the marker of the next page. A nil sees selects all projects.
func unverifiedVolumes(state *fsm.State, f *fsm.Failover, sees func(project string) bool, marker string, limit int) (rows []client.UnverifiedVolume, next string) {
	rows = []client.UnverifiedVolume{}
	if f.DamageRisk.Volumes == 0 || limit == 0 {
		return rows, ""
	}
	for id, changes := range state.UnverifiedVolumes(f.ID, marker) {
		if len(rows) == limit {
			return rows, rows[limit-1].ID
		}

		// A volume that has stayed behind still has its own data.
		v, exists := state.Volume(id)
		isHidden := sees != nil && !sees(v.OwningProject())
		if _, stayed := state.LostAt(id); !exists || stayed || isHidden {
			continue
		}
		row := client.UnverifiedVolume{ID: id, Name: explain.VolumeName(&v), ProjectID: v.OwningProject(), ComparedAt: changes.ComparedAt.Time()}
		if v.Disk != nil {
			row.Instance = cmp.Or(v.Disk.Owner.Name, v.Disk.Owner.ID)
		}
		rows = append(rows, row)
	}
	return rows, ""
}
