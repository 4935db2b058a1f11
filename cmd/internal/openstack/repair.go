package openstack

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/instances"
)

// maxMovesRead bounds the search for a move that has reached its destination.
const maxMovesRead = 12

var (
	_ instances.Repairer            = (*Nova)(nil)
	_ instances.EvacuationInspector = (*Nova)(nil)
	_ instances.PortBinder          = (*Nova)(nil)
)

// GuestRuns implements [instances.Repairer]. Nova has diagnostics only for a running guest.
func (n *Nova) GuestRuns(ctx context.Context, server string) (bool, error) {
	var found struct{ State string }
	path := "/servers/" + url.PathEscape(server) + "/diagnostics"
	err := n.service.ask(ctx, request{method: http.MethodGet, path: path, microversion: computeVersion}, &found)
	if Status(err) == http.StatusConflict {
		return false, nil
	}
	return found.State == "running", classify(err)
}

// MarkActive implements [instances.Repairer].
func (n *Nova) MarkActive(ctx context.Context, server string) error {
	return n.act(ctx, server, instances.Reset, computeVersion, map[string]any{"state": instances.Active})
}

// LastMove implements [instances.Repairer].
func (n *Nova) LastMove(ctx context.Context, server string) (instances.MoveResult, error) {
	actions, err := n.Actions(ctx, server)
	if err != nil {
		return instances.MoveUnrecorded, err
	}

	migrations := []string{"migrate", "resize"}
	otherMoves := []string{"create", "rebuild", "evacuate", "unshelve", "live-migration", "revertResize"}
	read := 0
	for _, action := range actions {
		if slices.Contains(otherMoves, action.Name) {
			return instances.MoveNotFailed, nil
		}
		if !slices.Contains(migrations, action.Name) {
			continue
		}

		read++
		if read > maxMovesRead {
			return instances.FailedAtUnknownStage, nil
		}
		events, err := n.events(ctx, server, action.Request)
		if err != nil || len(events) == 0 {
			return instances.MoveUnrecorded, err
		}

		// A migration without this event has not left its source.
		if i := slices.IndexFunc(events, func(e actionEvent) bool { return e.Event == "compute_finish_resize" }); i >= 0 {
			return events[i].moveResult(), nil
		}
	}
	return instances.MoveUnrecorded, nil
}

// FailedBeforeGuest implements [instances.EvacuationInspector]. Nova's libvirt driver starts a guest paused only if it
// waits for a port, and leaves it running after most later errors. So only these failures are a proof.
func (n *Nova) FailedBeforeGuest(ctx context.Context, server string) (bool, error) {
	actions, err := n.Actions(ctx, server)
	if err != nil || len(actions) == 0 || actions[0].Name != "evacuate" {
		return false, err
	}
	events, err := n.events(ctx, server, actions[0].Request)
	events = slices.DeleteFunc(events, func(e actionEvent) bool { return e.Event != "compute_rebuild_instance" })
	if err != nil || len(events) != 1 { // a host may get a message twice
		return false, err
	}

	e := &events[0]
	beforeLaunch := []string{"_create_image", "_get_guest_xml", "plug_vifs", "write_instance_config", "_create_configdrive"}
	hasStayedPaused := e.hasCalled("_create_guest_with_network") && strings.Contains(e.Traceback, "VirtualInterfaceCreateException(")
	switch {
	case hasStayedPaused, e.hasCalled("spawn") && slices.ContainsFunc(beforeLaunch, e.hasCalled):
		return true, nil
	case e.hasCalled("launch"):
		return n.wasLaunchRefused(ctx, server)
	}
	return false, nil
}

// wasLaunchRefused reports whether libvirt has answered that it could not start a guest. A launch also fails if Nova
// loses its connection to libvirt, which then starts the guest all the same. Only the fault has libvirt's message.
func (n *Nova) wasLaunchRefused(ctx context.Context, server string) (bool, error) {
	var found struct {
		Server struct{ Fault struct{ Details string } }
	}
	if _, err := n.read(ctx, "/servers/"+url.PathEscape(server), &found); err != nil {
		return false, err
	}

	refusals := []string{
		"process exited while connecting to monitor", "unexpectedly closed the monitor", "Secret not found", "Cannot access storage file",
	}
	_, message, isFromLibvirt := strings.CutLast(found.Server.Fault.Details, "libvirtError: ")
	return isFromLibvirt && slices.ContainsFunc(refusals, func(text string) bool { return strings.Contains(message, text) }), nil
}

// actionEvent is one service's part of an action.
type actionEvent struct {
	Event     string
	Result    string // empty until it has ended
	Traceback string // only for administrators
}

func (n *Nova) events(ctx context.Context, server, requestID string) ([]actionEvent, error) {
	var found struct {
		InstanceAction struct{ Events []actionEvent }
	}
	path := "/servers/" + url.PathEscape(server) + "/os-instance-actions/" + url.PathEscape(requestID)
	err := n.service.ask(ctx, request{method: http.MethodGet, path: path, microversion: computeVersion}, &found)
	if Status(err) == http.StatusNotFound {
		return nil, nil
	}
	return found.InstanceAction.Events, classify(err)
}

func (e *actionEvent) hasCalled(function string) bool {
	return strings.Contains(e.Traceback, ", in "+function+"\n")
}

// moveResult reads the stage from the traceback, because Nova's API does not show the stored connections.
func (e *actionEvent) moveResult() instances.MoveResult {
	switch {
	case e.Result == "Success":
		return instances.MoveNotFailed
	case e.hasCalled("finish_migration"), e.hasCalled("_complete_volume_attachments"):
		return instances.FailedAfterConnections
	case e.hasCalled("_finish_resize"):
		return instances.FailedBeforeConnections
	}
	return instances.FailedAtUnknownStage
}

// Bindings implements [instances.PortBinder].
func (n *Nova) Bindings(ctx context.Context, server string) ([]instances.Binding, error) {
	var found struct {
		Ports []struct {
			neutronPort

			Type string `json:"binding:vif_type"`
		}
	}
	query := url.Values{"device_id": {server}, "fields": {"id", "binding:host_id", "binding:vif_type", "binding:vnic_type"}}
	if err := n.listInNeutron(ctx, "ports", query, &found); err != nil {
		return nil, err
	}
	var all []instances.Binding
	for _, p := range found.Ports {
		inactive, err := n.inactiveBindings(ctx, p.ID)
		if err != nil {
			return nil, err
		}
		failed := p.Type == "binding_failed" || p.Type == "unbound"
		all = append(all, instances.Binding{Port: p.ID, Host: p.Host, Failed: failed, Passthrough: p.port().Passthrough})
		all = append(all, inactive...)
	}
	return all, nil
}

func (n *Nova) inactiveBindings(ctx context.Context, port string) (inactive []instances.Binding, err error) {
	var found struct {
		Bindings []struct{ Host, Status string }
	}
	err = n.askNeutron(ctx, request{method: http.MethodGet, path: "/ports/" + url.PathEscape(port) + "/bindings"}, &found)
	if Status(err) == http.StatusNotFound { // some of Neutron's plugins have one binding for each port
		return nil, nil
	}
	for _, b := range found.Bindings {
		if b.Status == "INACTIVE" {
			inactive = append(inactive, instances.Binding{Port: port, Host: b.Host, Inactive: true})
		}
	}
	return inactive, err
}

// Bind implements [instances.PortBinder]. Neutron repeats a failed binding at each update of the port.
func (n *Nova) Bind(ctx context.Context, port, host string) error {
	update := map[string]any{"port": map[string]string{"binding:host_id": host}}
	return n.askNeutron(ctx, request{method: http.MethodPut, path: "/ports/" + url.PathEscape(port), json: update}, nil)
}

// DeleteBinding implements [instances.PortBinder].
func (n *Nova) DeleteBinding(ctx context.Context, port, host string) error {
	path := "/ports/" + url.PathEscape(port) + "/bindings/" + url.PathEscape(host)
	return n.askNeutron(ctx, request{method: http.MethodDelete, path: path}, nil)
}
