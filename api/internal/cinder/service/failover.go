package service

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// clusterFor returns the cluster that the body names by host or by cluster. Versions
// below 3.26 know only host. A name without @backend must match one cluster, so that no
// failover, freeze or thaw hits a cluster that the caller did not mean.
func clusterFor(x *kit.Exchange, body web.Object) (fsm.Cluster, error) {
	host, cluster := body.Text("host"), body.Text("cluster")
	if x.Version < withReplication {
		if host == "" {
			return fsm.Cluster{}, web.BadRequest(kit.PrefixInvalid + msgNoHost)
		}
		cluster = ""
	}
	switch {
	case host == "" && cluster == "" && x.Param("action") == "failover_host":
		return fsm.Cluster{}, web.BadRequest(kit.PrefixInvalid + msgNoHost) // Cinder knows no cluster field in this action
	case (host == "") == (cluster == ""):
		return fsm.Cluster{}, web.BadRequest(kit.PrefixInvalid + "One and only one of cluster and host must be set.")
	}

	if err := x.EnsureFresh(); err != nil {
		return fsm.Cluster{}, err
	}
	found := clustersNamed(x.State, cluster)
	if host != "" {
		found = web.ClustersOnHost(x.State, host)
	}

	switch {
	case len(found) > 1: // a name without @backend can match several //mutant:bare-host-means-the-first-cluster
		return fsm.Cluster{}, web.BadRequest("Services from different clusters found.")
	case len(found) > 0:
		return found[0], nil
	case host != "":
		fault := web.BadRequest("No service found with host=%s", host)
		return fsm.Cluster{}, web.WithCause(fault, web.Cause{Code: client.CodeNotFound})
	}
	fault := web.BadRequest("No service found with cluster=%s", cluster)
	return fsm.Cluster{}, web.WithCause(fault, web.Cause{Code: client.CodeNotFound})
}

func freeze(x *kit.Exchange, body web.Object) error {
	return setFrozen(x, body, fsm.SetFrozen{Frozen: true})
}

func thaw(x *kit.Exchange, body web.Object) error {
	return setFrozen(x, body, fsm.SetFrozen{})
}

func setFrozen(x *kit.Exchange, body web.Object, cmd fsm.SetFrozen) error {
	cl, err := clusterFor(x, body)
	if err != nil {
		return err
	}
	if cl.Frozen == cmd.Frozen && !x.Repeated {
		wanted := "True"
		if cmd.Frozen {
			wanted = "False"
		}
		return web.BadRequest("%sfrozen in %s must be %s to failover.", kit.PrefixInvalid, cl.Name, wanted)
	}
	cmd.Cluster, cmd.Owner = cl.Name, x.Local(cl.Name)
	if err := x.Commit(cl.Name, cmd); err != nil {
		return err
	}
	x.Empty(http.StatusOK, web.TypeJSON)
	return nil
}

// failOver answers PUT os-services/failover and failover_host. A failover to a secondary
// site is forced, as in Cinder. A failback is planned because both sites should be up;
// /v1 can force it.
func failOver(x *kit.Exchange, body web.Object) error {
	x.MayBegin()
	id := x.NewID("failover")
	if x.Repeated {
		x.AnswerFailover(id)
		return nil
	}

	cl, err := clusterFor(x, body)
	if err != nil {
		return err
	}

	mode := fsm.Forced
	if body.Text("backend_id") == fsm.DefaultBackendID {
		mode = fsm.Planned
	}
	if slices.Contains([]fsm.ReplicationStatus{fsm.ReplicationDisabled, fsm.ReplicationNotCapable, fsm.ReplicationError}, cl.ReplicationStatus) {
		return web.BadRequest(msgNoFailover, kit.PrefixInvalid, cl.Name)
	}

	cmd := fsm.RequestFailover{
		ID: id, Cluster: cl.Name, Target: targetFor(x, &cl, body.Text("backend_id")), Mode: mode, RequestedBy: x.User,
	}
	if err := x.RequestFailover(cl.Name, cmd); err != nil {
		return cinderFailoverRefusal(cl.Name, err)
	}
	x.AnswerFailover(id)
	return nil
}

// targetFor returns the target site of a Cinder request. The failover's record then names
// that site.
func targetFor(x *kit.Exchange, cl *fsm.Cluster, asked string) string {
	return cmp.Or(asked, kit.FirstTarget(x.State, cl.Name, cl.ActiveBackendID))
}

// msgNoFailover is Cinder's only message for a cluster that cannot fail over in its
// current state.
const msgNoFailover = "%sreplication_status in %s must be ['enabled', 'failed-over'] and must be up to failover."

func cinderFailoverRefusal(cluster string, err error) error {
	if r, ok := web.RefusedFor(err, fsm.ErrNotFound); ok {
		return web.BadRequest("%s", explain.Refusal(r))
	}
	if r, ok := web.RefusedFor(err, fsm.ErrFailingOver); ok {
		return web.BadRequest(msgNoFailover+" %s", kit.PrefixInvalid, cluster, explain.Refusal(r))
	}
	return fmt.Errorf("fail over %s: %w", cluster, err)
}
