package v1

import (
	"net/http"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// measured returns the evidence of a cluster's measurements alone.
func (t viewContext) measured(cluster string) preflight.Evidence {
	return preflight.Evidence{Now: t.now, Measured: Measurements(t.replication(cluster))}
}

func (t viewContext) groupReplication(cl *fsm.Cluster) (all []client.GroupReplication) {
	for _, r := range preflight.GroupReplications(t.State, cl, t.measured(cl.Name)) {
		all = append(all, client.GroupReplication{
			Group: client.GroupSite(r.Group), BackendID: r.BackendID, Health: string(r.Health), Lag: explain.Lag(r.LossLag()), Error: r.Error,
			Replicas: t.replicaCounts(r.Replicas), Naming: web.NamingOf(t.State, cl.Name),
		})
	}
	return all
}

// strays returns nil for a cluster without any.
func (t viewContext) strays(cluster string) *client.Strays {
	named, count := t.measured(cluster).Strays(t.State)
	if count == 0 {
		return nil
	}
	all, settling := &client.Strays{Count: count}, t.Settling()
	naming := web.NamingOf(t.State, cluster)
	for _, s := range named {
		v, _ := t.Volume(s.VolumeID)
		one := client.Stray{
			ID: v.ID, Name: explain.VolumeName(&v), Site: s.Site, OpenAt: s.OpenAt, Twice: s.Twice,
			Message: explain.Stray(s, naming), Settling: settling[v.ID],
		}
		if why := t.VolumeProblem(v.ID); why != nil && why.Reason == fsm.SettlingFailed {
			one.Error = explain.Refusal(why)
		}
		all.Volumes = append(all.Volumes, one)
	}
	return all
}

// doubts returns what is wrong with the copies of a volume.
func doubts(x *web.Exchange, v *fsm.Volume, naming client.Naming) (all []string) {
	if s, switched := x.Stray(v); switched {
		all = append(all, "someone has switched it at the storage: it "+explain.Stray(s, naming))
	}
	for _, f := range x.State.RelevantSuspects(v) {
		all = append(all, explain.Suspect(f, v.Site, naming))
	}
	return all
}

// settle answers POST /v1/clusters/{name}/settle.
func (h *Handlers) settle(x *web.Exchange) error {
	var asked client.SettleRequest
	if err := x.Decode(h.schemas, "cluster_settle", &asked); err != nil {
		return err
	}
	name := x.Param("name")
	if err := x.Commit(name, fsm.SettleVolumes{Cluster: name, Volumes: asked.Volumes}); err != nil {
		return err
	}
	h.Log.Warn("settling of volumes requested", "cluster", name, "volumes", len(asked.Volumes), "user", x.User)
	x.WriteHeader(http.StatusNoContent)
	return nil
}
