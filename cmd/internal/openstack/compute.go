package openstack

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/room"
	"github.com/lockstep-storage/lockstep/cmd/internal/network/outbound"
)

const (
	// computeVersion is pinned: from 2.69 lists have partial rows, and later evacuations stop the server.
	computeVersion = "2.59"
	// withDownCells is the first microversion in which the list of services has the hosts of a cell that is down.
	withDownCells = "2.69"
	// maxListAnswer bounds a page, in bytes. Each server may have 64 KiB of user data, and as much metadata.
	maxListAnswer = 64 << 20
	// maxPages bounds a list of servers.
	maxPages = 4000
	// allCellsTimeout bounds a request for which Nova asks all its cells. It outlasts [instances.CellWait].
	allCellsTimeout = 90 * time.Second
	// The values of Nova's power_state that matter here.
	powerNoState, powerRunning, powerPaused = 0, 1, 3
	// novaTime is the layout of Nova's times, which are in UTC.
	novaTime = "2006-01-02T15:04:05"
)

// novaServer is a server in Nova's JSON.
type novaServer struct {
	ID, Name, Status string
	Project          string `json:"tenant_id"`
	Host             string `json:"OS-EXT-SRV-ATTR:host"`
	Zone             string `json:"OS-EXT-AZ:availability_zone"`
	State            string `json:"OS-EXT-STS:vm_state"`
	Task             string `json:"OS-EXT-STS:task_state"`
	Power            *int   `json:"OS-EXT-STS:power_state"`
	RootDevice       string `json:"OS-EXT-SRV-ATTR:root_device_name"`
	LaunchedAt       string `json:"OS-SRV-USG:launched_at"`
	Updated          string
	Locked           bool
	Image            any                        // "" if it boots from a volume
	ConfigDrive      string                     `json:"config_drive"` // "True" or ""
	Addresses        map[string]json.RawMessage // by network
	Metadata         map[string]string
	Fault            struct{ Message string }
	Volumes          []struct{ ID string } `json:"os-extended-volumes:volumes_attached"`
	Flavor           struct {
		VCPUs, RAM, Disk, Ephemeral, Swap int64
		Specs                             map[string]string `json:"extra_specs"`
	}
}

func (s *novaServer) hasPower(state int) bool { return s.Power != nil && *s.Power == state }

func (s *novaServer) server() instances.Server {
	f := &s.Flavor
	out := instances.Server{
		ID: s.ID, Name: s.Name, Project: s.Project, Host: s.Host, Zone: s.Zone, Status: s.Status, State: s.State, Task: s.Task,
		Fault: s.Fault.Message, Metadata: s.Metadata, PoweredOn: s.hasPower(powerRunning), Locked: s.Locked,
		GuestPaused: s.hasPower(powerPaused), NoGuest: s.hasPower(powerNoState), ConfigDrive: s.ConfigDrive != "", HasPorts: len(s.Addresses) > 0,
		LaunchedAt: s.LaunchedAt, UpdatedAt: s.Updated,
		LocalDisk: s.Image != "" || s.Flavor.Ephemeral > 0, TPM: s.Flavor.Specs["hw:tpm_version"] != "", RootDevice: s.RootDevice,
		Flavor: room.Flavor{CPUs: f.VCPUs, MemoryMB: f.RAM, RootGB: f.Disk, EphemeralGB: f.Ephemeral, SwapMB: f.Swap, Specs: f.Specs},
	}
	if s.Status == "DELETED" { // Nova deletes a server without a host, and leaves its vm_state
		out.State = instances.Deleted
	}
	if image, ok := s.Image.(map[string]any); ok {
		out.Image, _ = image["id"].(string)
	}
	for _, v := range s.Volumes {
		out.Volumes = append(out.Volumes, v.ID)
	}
	return out
}

// read asks in the node's own name, and returns Nova's time.
func (n *Nova) read(ctx context.Context, path string, into any) (time.Time, error) {
	return n.readWith(ctx, request{path: path, microversion: computeVersion}, into)
}

// readAllCells is read for a list that Nova gathers from all its cells.
func (n *Nova) readAllCells(ctx context.Context, microversion, path string, into any) (time.Time, error) {
	askedAt := time.Now()
	at, err := n.readWith(ctx, request{path: path, microversion: microversion, timeout: allCellsTimeout}, into)
	if Status(err) == http.StatusGatewayTimeout && time.Since(askedAt) >= instances.CellWait {
		return at, fmt.Errorf("%w: if a cell is down, Nova needs over 60 s: raise the timeout of its load balancer to 2 minutes, "+
			"or put the address of a nova-api into %s", err, n.service.key())
	}
	return at, err
}

// readWith is read for a request that has its path, its microversion and its timeout.
func (n *Nova) readWith(ctx context.Context, r request, into any) (time.Time, error) {
	at := time.Now()
	r.method = http.MethodGet
	r.date = &at
	r.limit = maxListAnswer
	err := n.service.ask(ctx, r, into)
	if n.service.Settings != "" {
		return at, err // the advice of classify is for a node
	}
	return at, classify(err)
}

// classify marks the errors which prove that a request has no effect.
func classify(err error) error {
	network, ok := errors.AsType[*net.OpError](err)
	dialFailed := ok && network.Op == "dial"
	notSent := dialFailed || errors.Is(err, errLogin) || outbound.ProxyFailure(err) != nil
	switch status := Status(err); {
	case notSent, status == http.StatusConflict, status == http.StatusTooManyRequests, status == http.StatusUnauthorized:
		return fmt.Errorf("%w: %w", instances.ErrNotNow, err)
	case status == http.StatusForbidden:
		return fmt.Errorf("%w: %w: check that the account of auth.keystone has the role admin", instances.ErrRefused, err)
	case Final(err):
		return fmt.Errorf("%w: %w", instances.ErrRefused, err)
	}
	return err
}

// Server implements [instances.Compute].
func (n *Nova) Server(ctx context.Context, id string) (instances.Server, error) {
	var found struct{ Server novaServer }
	_, err := n.read(ctx, "/servers/"+url.PathEscape(id), &found)
	switch {
	case unknownToNova(err):
		return instances.Server{ID: id, State: instances.Deleted}, nil
	case err == nil && found.Server.ID != id:
		return instances.Server{}, errors.New("the answer of Nova does not name the server: check openstack.nova")
	}
	return found.Server.server(), err
}

// Attachments implements [instances.Compute].
func (n *Nova) Attachments(ctx context.Context, server string) (map[string]string, error) {
	var found struct {
		VolumeAttachments []struct {
			VolumeID string
			ID       string `json:"attachment_id"`
		}
	}
	path := "/servers/" + url.PathEscape(server) + "/os-volume_attachments"
	err := n.service.ask(ctx, request{method: http.MethodGet, path: path, microversion: "2.89"}, &found)
	used := map[string]string{}
	for _, a := range found.VolumeAttachments {
		used[a.VolumeID] = a.ID
	}
	return used, classify(err)
}

// Hosts implements [instances.Compute].
func (n *Nova) Hosts(ctx context.Context) ([]instances.Host, error) {
	var found struct {
		Services []struct {
			ID, Host, Zone, State, Status string
			ForcedDown                    bool   `json:"forced_down"`
			Updated                       string `json:"updated_at"`
		}
	}
	now, err := n.readAllCells(ctx, withDownCells, "/os-services?binary=nova-compute", &found)
	var all []instances.Host
	allCellsDown := found.Services != nil
	for _, s := range found.Services {
		if s.Status == "UNKNOWN" {
			all = append(all, instances.Host{Name: s.Host, CellDown: true})
			continue
		}
		allCellsDown = false
		updated, _ := time.Parse(novaTime, s.Updated) // null before the first heartbeat
		all = append(all, instances.Host{
			ID: s.ID, Name: s.Host, Zone: s.Zone, Up: s.State == "up", Disabled: s.Status != "enabled", ForcedDown: s.ForcedDown,
			Updated: updated, Silent: now.Sub(updated),
		})
	}

	if allCellsDown {
		return nil, fmt.Errorf("%w: Nova knows the state of no compute host: check its cell database, "+
			"and `openstack compute service list`", instances.ErrUnavailable)
	}
	return all, err
}

// ForceDown implements [instances.Compute].
func (n *Nova) ForceDown(ctx context.Context, host instances.Host) error {
	return n.updateService(ctx, host, map[string]bool{"forced_down": true})
}

var _ instances.HostMarker = (*Nova)(nil)

// MarkUp implements [instances.HostMarker].
func (n *Nova) MarkUp(ctx context.Context, host instances.Host) error {
	return n.updateService(ctx, host, map[string]bool{"forced_down": false})
}

func (n *Nova) updateService(ctx context.Context, host instances.Host, body map[string]bool) error {
	path := "/os-services/" + url.PathEscape(host.ID)
	return classify(n.service.ask(ctx, request{method: http.MethodPut, path: path, microversion: computeVersion, json: body}, nil))
}
