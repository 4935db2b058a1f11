package cinder

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// listServices answers GET os-services.
func (h *Handlers) listServices(x *exchange) error {
	up, err := x.presence()
	if err != nil {
		return err
	}
	rows := []any{}
	for svc := range x.State.Services() {
		if host := x.last("host"); host != "" && !web.MatchesHost(svc.Host, host) {
			continue
		}
		if x.Query.Has("binary") && x.last("binary") != fsm.Binary {
			continue
		}
		if cl, ok := x.State.Cluster(svc.ClusterName()); ok {
			rows = append(rows, x.serviceRow(&cl, &svc, up[svc.Host]))
		}
	}
	return x.JSON(http.StatusOK, map[string]any{"services": rows})
}

// last returns a query parameter, and its last value if the client repeats it.
func (x *exchange) last(name string) string {
	values := x.Query[name]
	if len(values) == 0 {
		return ""
	}
	return values[len(values)-1]
}

// serviceRow returns a service in Cinder's format. Its replication fields come from the
// cluster, unless the member's driver rejects the committed site.
func (x *exchange) serviceRow(cl *fsm.Cluster, svc *fsm.Service, p web.Presence) map[string]any {
	seen := max(svc.UpdatedAt, p.LastSeen) // Cinder's heartbeats update the row as well
	row := map[string]any{
		"binary": fsm.Binary, "host": svc.Host, "zone": "nova",
		"status": statusWord(svc.Disabled), "state": stateWord(works(svc, p)), "updated_at": stamp(seen),
		"disabled_reason":    disabledReason(cl, svc.DisabledReason),
		"replication_status": cl.ReplicationStatus, "active_backend_id": activeBackend(cl), "frozen": cl.Frozen,
	}
	if problem := web.ProblemOf(x.State, cl, svc); problem != "" {
		row["status"], row["disabled_reason"] = statusWord(true), problem
		row["replication_status"] = fsm.ReplicationError
	}
	if x.version >= withClusters {
		row["cluster"] = orNull(svc.Cluster)
	}
	if x.version >= withBackendState {
		row["backend_state"] = nil
	}
	return row
}

// actOnServices answers PUT os-services/{action}.
func (h *Handlers) actOnServices(x *exchange) error {
	var schema string
	var act func(*exchange, web.Object) error
	switch action := x.Param("action"); {
	case action == "enable":
		schema, act = "service_enable", h.enableService
	case action == "disable":
		schema, act = "service_enable", h.disableService
	case action == "disable-log-reason":
		schema, act = "service_disable_reason", h.disableService
	case action == "freeze":
		schema, act = "service_freeze", h.freeze
	case action == "thaw":
		schema, act = "service_freeze", h.thaw
	case action == "get-log" && x.version >= withLogLevels:
		schema, act = "service_get_log", h.getLogLevels
	case action == "set-log" && x.version >= withLogLevels:
		schema, act = "service_set_log", h.setLogLevels
	case action == "failover_host" || action == "failover" && x.version >= withReplication:
		schema, act = "service_failover", h.failOver
	default:
		if _, err := x.Body(); err != nil {
			return err
		}
		return web.BadRequest(prefixInvalid + "Unknown action")
	}
	body, err := x.valid(schema)
	if err != nil {
		return err
	}
	return act(x, body)
}

func (h *Handlers) enableService(x *exchange, body web.Object) error {
	return h.setService(x, body, fsm.SetServiceDisabled{})
}

func (h *Handlers) disableService(x *exchange, body web.Object) error {
	return h.setService(x, body, fsm.SetServiceDisabled{Disabled: true})
}

const msgNoHost = "Host field is missing."

// setService enables or disables the service that the body names.
func (h *Handlers) setService(x *exchange, body web.Object, cmd fsm.SetServiceDisabled) error {
	if !body.Has("host") {
		return web.BadRequest(prefixInvalid + msgNoHost)
	}
	answer := map[string]any{"service": body.Text("service"), "binary": body.Text("binary"), "host": body.Text("host")}
	binary := cmp.Or(body.Text("binary"), body.Text("service"))
	var err error
	if cmd.Host, err = x.serviceOn(binary, body.Text("host")); err != nil {
		return err
	}
	if x.Param("action") == "disable-log-reason" {
		cmd.Reason = body.Text("disabled_reason")
		answer["disabled_reason"] = orNull(cmd.Reason)
	}
	err = x.Commit(cmd.Host, cmd)
	if _, removed := web.RefusedFor(err, fsm.ErrNotFound); removed {
		return noService(binary, cmd.Host)
	}
	if err != nil {
		return err
	}
	answer["disabled"], answer["status"] = cmd.Disabled, statusWord(cmd.Disabled)
	return x.JSON(http.StatusOK, answer)
}

// serviceOn returns the full name of a service. A host without @backend means its first
// service. A full name that this node knows needs no fresh state, because the log checks it.
func (x *exchange) serviceOn(binary, host string) (string, error) {
	_, known := x.Known().Service(host)
	if !known {
		if err := x.EnsureFresh(); err != nil {
			return "", err
		}
		for svc := range x.State.Services() {
			if known = web.MatchesHost(svc.Host, host); known {
				host = svc.Host
				break
			}
		}
	}
	if !known || binary != fsm.Binary {
		return "", noService(binary, host)
	}
	return host, nil
}

func noService(binary, host string) error {
	return web.NewFault(http.StatusNotFound, "Service %s could not be found on host %s.", binary, host)
}

// clusterFor returns the cluster that the body names by host or by cluster. Versions
// below 3.26 know only host. A name without @backend must match one cluster, so that no
// failover, freeze or thaw hits a cluster that the caller did not mean.
func (x *exchange) clusterFor(body web.Object) (fsm.Cluster, error) {
	host, cluster := body.Text("host"), body.Text("cluster")
	if x.version < withReplication {
		if host == "" {
			return fsm.Cluster{}, web.BadRequest(prefixInvalid + msgNoHost)
		}
		cluster = ""
	}
	switch {
	case host == "" && cluster == "" && x.Param("action") == "failover_host":
		return fsm.Cluster{}, web.BadRequest(prefixInvalid + msgNoHost) // Cinder knows no cluster field in this action
	case (host == "") == (cluster == ""):
		return fsm.Cluster{}, web.BadRequest(prefixInvalid + "One and only one of cluster and host must be set.")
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
		return fsm.Cluster{}, web.BadRequest("No service found with host=%s", host)
	}
	return fsm.Cluster{}, web.BadRequest("No service found with cluster=%s", cluster)
}

func (h *Handlers) freeze(x *exchange, body web.Object) error {
	return h.setFrozen(x, body, fsm.SetFrozen{Frozen: true})
}

func (h *Handlers) thaw(x *exchange, body web.Object) error {
	return h.setFrozen(x, body, fsm.SetFrozen{})
}

func (h *Handlers) setFrozen(x *exchange, body web.Object, cmd fsm.SetFrozen) error {
	cl, err := x.clusterFor(body)
	if err != nil {
		return err
	}
	if cl.Frozen == cmd.Frozen && !x.Repeated {
		return web.BadRequest("%sfrozen in %s must be %s to failover.", prefixInvalid, cl.Name, map[bool]string{true: "False", false: "True"}[cmd.Frozen])
	}
	cmd.Cluster, cmd.Owner = cl.Name, h.Local(cl.Name)
	if err := x.Commit(cl.Name, cmd); err != nil {
		return err
	}
	x.empty(http.StatusOK, web.TypeJSON)
	return nil
}

// failOver answers PUT os-services/failover and failover_host. A failover to a secondary
// site is forced, as in Cinder. A failback is planned because both sites should be up;
// /v1 can force it.
func (h *Handlers) failOver(x *exchange, body web.Object) error {
	id := x.NewID("failover")
	if x.Repeated {
		x.answerFailover(id)
		return nil
	}
	cl, err := x.clusterFor(body)
	if err != nil {
		return err
	}
	mode := fsm.Forced
	if body.Text("backend_id") == fsm.DefaultBackendID {
		mode = fsm.Planned
	}
	if slices.Contains([]fsm.ReplicationStatus{fsm.ReplicationDisabled, fsm.ReplicationNotCapable, fsm.ReplicationError}, cl.ReplicationStatus) {
		return web.BadRequest(msgNoFailover, prefixInvalid, cl.Name)
	}
	cmd := fsm.RequestFailover{
		ID: id, Cluster: cl.Name, Target: x.targetFor(&cl, body.Text("backend_id")), Mode: mode, RequestedBy: x.User,
	}
	if err := x.RequestFailover(cl.Name, cmd); err != nil {
		return cinderFailoverRefusal(cl.Name, err)
	}
	x.answerFailover(id)
	return nil
}

// answerFailover answers with the location of the failover's record.
func (x *exchange) answerFailover(id string) {
	x.Header().Set("Location", "/v1/failovers/"+id)
	x.Header().Set(web.HeaderFailover, id)
	x.empty(http.StatusAccepted, web.TypeHTML)
}

// targetFor returns the target site of a Cinder request. The failover's record then names
// that site.
func (x *exchange) targetFor(cl *fsm.Cluster, asked string) string {
	return cmp.Or(asked, firstTarget(x.State, cl.Name, cl.ActiveBackendID))
}

// firstTarget returns the site for a request that names none: the first target that is not
// in use, as Cinder's drivers do. A site that the cluster has left comes last, because its
// data is old.
func firstTarget(state *fsm.State, cluster, inUse string) string {
	left := map[string]bool{}
	for old := range state.OldSites(cluster) {
		left[old.BackendID] = true
	}
	last := ""
	for _, target := range state.Targets(cluster) {
		switch {
		case target == inUse:
		case !left[target]: //mutant:old-site-by-default
			return target
		case last == "":
			last = target
		}
	}
	return last
}

// msgNoFailover is Cinder's only message for a cluster that cannot fail over in its
// current state.
const msgNoFailover = "%sreplication_status in %s must be ['enabled', 'failed-over'] and must be up to failover."

func cinderFailoverRefusal(cluster string, err error) error {
	if r, ok := web.RefusedFor(err, fsm.ErrNotFound); ok {
		return web.BadRequest("%s", explain.Refusal(r))
	}
	if r, ok := web.RefusedFor(err, fsm.ErrFailingOver); ok {
		return web.BadRequest(msgNoFailover+" %s", prefixInvalid, cluster, explain.Refusal(r))
	}
	return fmt.Errorf("fail over %s: %w", cluster, err)
}
