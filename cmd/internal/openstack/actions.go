package openstack

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/instances"
)

// withStoppedEvacuation is the first microversion whose evacuation leaves a server stopped.
const withStoppedEvacuation = "2.95"

// Act implements [instances.Compute].
func (n *Nova) Act(ctx context.Context, server string, action instances.Action) error {
	var fields map[string]any
	if action == instances.Evacuate {
		fields = map[string]any{}
	}
	if action == instances.Reset {
		fields = map[string]any{"state": instances.Broken}
	}
	return n.act(ctx, server, action, computeVersion, fields)
}

// Place implements [instances.Placer].
func (n *Nova) Place(ctx context.Context, server string, action instances.Action, to instances.Destination) error {
	if action == instances.Unshelve {
		return n.unshelve(ctx, server, to)
	}
	fields := map[string]any{"host": to.Host}
	if action != instances.Evacuate {
		return n.act(ctx, server, action, computeVersion, fields)
	}
	if to.Host == "" {
		return n.evacuate(ctx, server, to, map[string]any{})
	}
	providers, err := n.releaseAbandonedClaims(ctx, server)
	if err != nil { // not wrapped: whatever the cause, the evacuation was not sent
		return fmt.Errorf("%w: release the allocations of an earlier evacuation: %s", instances.ErrNotNow, err.Error())
	}
	if to.Force && providers <= 1 && !n.mayEnter(ctx, server, to.Zone) {
		fields["force"] = true
		to.Stopped = false // no microversion can do both
	}
	return n.evacuate(ctx, server, to, fields)
}

// evacuate leaves the server stopped if that is asked, and Nova can. Even then Nova starts the guest, but powers it
// off at once. An older Nova answers 406, and one with older compute hosts 400 or 409.
func (n *Nova) evacuate(ctx context.Context, server string, to instances.Destination, fields map[string]any) error {
	if to.Stopped {
		err := n.act(ctx, server, instances.Evacuate, withStoppedEvacuation, fields)
		if !slices.Contains([]int{http.StatusNotAcceptable, http.StatusBadRequest, http.StatusConflict}, Status(err)) {
			return err
		}
	}
	if to.OnlyStopped {
		return instances.ErrWouldBoot
	}
	return n.act(ctx, server, instances.Evacuate, computeVersion, fields)
}

// mayEnter reports whether Nova shows that no pin keeps a server from a zone. It can from 2.96.
func (n *Nova) mayEnter(ctx context.Context, server, zone string) bool {
	var found struct {
		Server struct {
			Pin string `json:"pinned_availability_zone"`
		}
	}
	err := n.service.ask(ctx, request{method: http.MethodGet, path: "/servers/" + url.PathEscape(server), microversion: "2.96"}, &found)
	return err == nil && (found.Server.Pin == "" || found.Server.Pin == zone)
}

// unshelve names the zone only if it must, because that pins the server.
func (n *Nova) unshelve(ctx context.Context, server string, to instances.Destination) error {
	err := n.act(ctx, server, instances.Unshelve, "2.91", map[string]any{"host": to.Host})
	switch status := Status(err); {
	case status == http.StatusConflict && strings.Contains(err.Error(), "availability zone"):
		return n.act(ctx, server, instances.Unshelve, "2.91", map[string]any{"host": to.Host, "availability_zone": to.Zone})
	case status == http.StatusNotAcceptable: // this Nova takes no host
		return n.act(ctx, server, instances.Unshelve, "2.77", map[string]any{"availability_zone": to.Zone})
	}
	return err
}

func (n *Nova) act(ctx context.Context, server string, action instances.Action, version string, fields map[string]any) error {
	err := n.service.ask(ctx, serverAction(server, action, version, fields), nil)
	if action == instances.Unshelve && isOverQuota(err) {
		return fmt.Errorf("%w: %w: %s", instances.ErrRefused, err, instances.QuotaRemedy)
	}
	if status := Status(err); status >= http.StatusInternalServerError && status != http.StatusGatewayTimeout {
		return fmt.Errorf("%w: %w", instances.ErrUnavailable, err)
	}
	return classify(err)
}

func serverAction(server string, action instances.Action, version string, fields any) request {
	path := "/servers/" + url.PathEscape(server) + "/action"
	body := map[instances.Action]any{action: fields}
	return request{method: http.MethodPost, path: path, microversion: version, json: body}
}
