package service

import (
	"cmp"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// listServices answers GET os-services.
func listServices(x *kit.Exchange) error {
	up, err := x.FreshPresence()
	if err != nil {
		return err
	}
	rows := []any{}
	for svc := range x.State.Services() {
		if host := last(x, "host"); host != "" && !web.MatchesHost(svc.Host, host) {
			continue
		}
		if x.Query.Has("binary") && last(x, "binary") != fsm.Binary {
			continue
		}
		if cl, ok := x.State.Cluster(svc.ClusterName()); ok {
			rows = append(rows, serviceRow(x, &cl, &svc, up[svc.Host]))
		}
	}
	return x.JSON(http.StatusOK, map[string]any{"services": rows})
}

// last returns a query parameter, and its last value if the client repeats it.
func last(x *kit.Exchange, name string) string {
	values := x.Query[name]
	if len(values) == 0 {
		return ""
	}
	return values[len(values)-1]
}

// serviceRow returns a service in Cinder's format. Its replication fields come from the
// cluster, unless the member's driver rejects the committed site.
func serviceRow(x *kit.Exchange, cl *fsm.Cluster, svc *fsm.Service, p web.Presence) map[string]any {
	seen := max(svc.UpdatedAt, p.LastSeen) // Cinder's heartbeats update the row as well
	row := map[string]any{
		"binary": fsm.Binary, "host": svc.Host, "zone": x.State.Zone(cl.Name, ""),
		"status": statusWord(svc.Disabled), "state": stateWord(works(svc, p)), "updated_at": kit.Stamp(seen),
		"disabled_reason":    disabledReason(cl, svc.DisabledReason),
		"replication_status": cl.ReplicationStatus, "active_backend_id": activeBackend(cl), "frozen": cl.Frozen,
	}
	if problem := web.ProblemOf(x.State, cl, svc); problem != "" {
		row["status"], row["disabled_reason"] = statusWord(true), problem
		row["replication_status"] = fsm.ReplicationError
	}
	if x.Version >= withClusters {
		row["cluster"] = kit.OrNull(svc.Cluster)
	}
	if x.Version >= withBackendState {
		row["backend_state"] = nil
	}
	return row
}

// actOnServices answers PUT os-services/{action}.
func actOnServices(x *kit.Exchange) error {
	var schema string
	var act func(*kit.Exchange, web.Object) error
	switch action := x.Param("action"); {
	case action == "enable":
		schema, act = "service_enable", enableService
	case action == "disable":
		schema, act = "service_enable", disableService
	case action == "disable-log-reason":
		schema, act = "service_disable_reason", disableService
	case action == "freeze":
		schema, act = "service_freeze", freeze
	case action == "thaw":
		schema, act = "service_freeze", thaw
	case action == "get-log" && x.Version >= withLogLevels:
		schema, act = "service_get_log", getLogLevels
	case action == "set-log" && x.Version >= withLogLevels:
		schema, act = "service_set_log", setLogLevels
	case action == "failover_host" || action == "failover" && x.Version >= withReplication:
		schema, act = "service_failover", failOver
	default:
		if _, err := x.Body(); err != nil {
			return err
		}
		return web.BadRequest(kit.PrefixInvalid + "Unknown action")
	}

	body, err := x.Valid(schema)
	if err != nil {
		return err
	}

	if action := x.Param("action"); action != "get-log" && action != "set-log" { // these help with a move that is stuck
		if err := x.Serving(); err != nil {
			return err
		}
	}
	return act(x, body)
}

func enableService(x *kit.Exchange, body web.Object) error {
	return setService(x, body, fsm.SetServiceDisabled{})
}

func disableService(x *kit.Exchange, body web.Object) error {
	return setService(x, body, fsm.SetServiceDisabled{Disabled: true})
}

const msgNoHost = "Host field is missing."

// switched is the answer to a request that enables or disables a service.
type switched struct {
	Binary   string `json:"binary"`
	Disabled bool   `json:"disabled"`
	Reason   *any   `json:"disabled_reason,omitempty"` // only for disable-log-reason, and then perhaps null
	Host     string `json:"host"`
	Service  string `json:"service"`
	Status   string `json:"status"`
}

// setService enables or disables the service that the body names.
func setService(x *kit.Exchange, body web.Object, cmd fsm.SetServiceDisabled) error {
	if !body.Has("host") {
		return web.BadRequest(kit.PrefixInvalid + msgNoHost)
	}

	answer := switched{
		Binary: body.Text("binary"), Host: body.Text("host"), Service: body.Text("service"), Disabled: cmd.Disabled, Status: statusWord(cmd.Disabled),
	}

	binary := cmp.Or(answer.Binary, answer.Service)
	var err error
	if cmd.Host, err = serviceOn(x, binary, answer.Host); err != nil {
		return err
	}
	if x.Param("action") == "disable-log-reason" {
		cmd.Reason = body.Text("disabled_reason")
		answer.Reason = new(kit.OrNull(cmd.Reason))
	}

	err = x.Commit(cmd.Host, cmd)
	if _, removed := web.RefusedFor(err, fsm.ErrNotFound); removed {
		return noService(binary, cmd.Host)
	}
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, answer)
}

// serviceOn returns the full name of a service. A host without @backend means its first
// service. A full name that this node knows needs no fresh state, because the log checks it.
func serviceOn(x *kit.Exchange, binary, host string) (string, error) {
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
