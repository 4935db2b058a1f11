package v1

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// listComputeHosts answers GET /v1/compute-hosts.
func (h *Handlers) listComputeHosts(x *web.Exchange) error {
	cluster := x.Query.Get("cluster")
	if err := x.Within(h.Timeout, func() error { return knownCluster(x, cluster) }); err != nil {
		return err
	}
	if h.Compute == nil {
		return noNova()
	}
	ctx, cancel := context.WithTimeout(x.Context(), novaPatience)
	defer cancel()
	survey, err := instances.AskHosts(ctx, h.Compute)
	if err != nil {
		return novaFault("list the compute hosts", err)
	}

	sites := survey.SitesOfHosts(x.State, cluster)
	views := []client.ComputeHost{}
	for _, host := range survey.Hosts() {
		views = append(views, client.ComputeHost{
			Name: host.Name, BackendID: sites[host.Name], Up: host.Up, Disabled: host.Disabled, ForcedDown: host.ForcedDown,
			Reporting: host.IsReporting(), UpdatedAt: host.Updated,
		})
	}
	return x.JSON(http.StatusOK, client.ComputeHostList{Hosts: views})
}

// forcedDownHosts asks Nova, and sorts the hosts by name.
func (h *Handlers) forcedDownHosts(ctx context.Context) ([]instances.Host, error) {
	if h.Compute == nil {
		return nil, noNova()
	}
	hosts, err := h.Compute.Hosts(ctx)
	if err != nil {
		return nil, novaFault("list the compute hosts", err)
	}
	hosts = slices.DeleteFunc(hosts, func(host instances.Host) bool { return !host.ForcedDown })
	slices.SortFunc(hosts, func(a, b instances.Host) int { return strings.Compare(a.Name, b.Name) })
	return hosts, nil
}

// listForcedDownHosts answers GET /v1/forced-down-hosts.
func (h *Handlers) listForcedDownHosts(x *web.Exchange) error {
	ctx, cancel := context.WithTimeout(x.Context(), novaPatience)
	defer cancel()
	hosts, err := h.forcedDownHosts(ctx)
	if err != nil {
		return err
	}
	views := []client.ForcedDownHost{}
	for _, host := range hosts {
		views = append(views, client.ForcedDownHost{Name: host.Name, Reporting: host.IsReporting()})
	}
	return x.JSON(http.StatusOK, client.ForcedDownHostList{Hosts: views})
}

// markHostUp answers DELETE /v1/forced-down-hosts/{host}.
func (h *Handlers) markHostUp(x *web.Exchange) error {
	ctx, cancel := context.WithTimeout(x.Context(), novaPatience)
	defer cancel()
	hosts, err := h.forcedDownHosts(ctx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(hosts, func(host instances.Host) bool { return host.Name == x.Param("host") })
	if i < 0 {
		x.WriteHeader(http.StatusNoContent)
		return nil
	}

	host := hosts[i]
	if !host.IsReporting() {
		return web.NewFault(http.StatusConflict, "compute host %s sends no heartbeats: start nova-compute there, and try again", host.Name)
	}
	marker, canMark := h.Compute.(instances.HostMarker)
	if !canMark {
		return web.NewFault(http.StatusConflict, "this node cannot mark compute host %s as up: do that with OpenStack's client", host.Name)
	}
	err = marker.MarkUp(ctx, host)
	switch {
	case errors.Is(err, instances.ErrRefused): // each start of nova-compute completes one evacuation record per instance
		return web.NewFault(http.StatusConflict, "Nova keeps compute host %s forced down (%s): restart nova-compute there, and try again",
			host.Name, web.Cut(err.Error()))
	case err != nil:
		return novaFault("mark compute host "+host.Name+" as up", err)
	}
	x.WriteHeader(http.StatusNoContent)
	return nil
}

func novaFault(action string, cause error) error {
	return &web.Fault{
		Status: http.StatusServiceUnavailable, Code: client.CodeNova,
		Message: fmt.Sprintf("Nova did not %s (%s): check Nova and openstack.nova", action, web.Cut(cause.Error())),
	}
}
