package openstack

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/drills"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// withFlavorID is the last microversion that shows the id of a server's flavor.
	withFlavorID = "2.46"
	// withChosenHost is the first in which a new server can name a host that the scheduler still checks.
	withChosenHost = "2.74"
)

var _ drills.Nova = (*Nova)(nil)

// TwinOf returns the name, the flavor, the image properties and the volumes of a server, the root first. If Nova
// keeps the root disk itself, the first disk has no volume.
func (n *Nova) TwinOf(ctx context.Context, server string) (fsm.Twin, error) {
	type attached struct{ VolumeID, Device string }
	var found struct {
		Server struct {
			Name   string
			Flavor struct{ ID string }
			Image  any    // an object, or "" if the server was created from a volume
			Root   string `json:"OS-EXT-SRV-ATTR:root_device_name"`
		}
		VolumeAttachments []attached
	}

	// Both answers are decoded into the same value, and fill different fields.
	for _, part := range []string{"", "/os-volume_attachments"} {
		r := request{method: http.MethodGet, path: "/servers/" + url.PathEscape(server) + part, microversion: withFlavorID}
		if err := n.service.ask(ctx, r, &found); err != nil {
			return fsm.Twin{}, classify(err)
		}
	}

	twin, all := fsm.Twin{Server: server, Name: found.Server.Name, Flavor: found.Server.Flavor.ID}, found.VolumeAttachments
	slices.SortFunc(all, func(a, b attached) int { // vdz precedes vdaa
		return cmp.Or(cmp.Compare(len(a.Device), len(b.Device)), cmp.Compare(a.Device, b.Device))
	})
	twin.Disks = []fsm.TwinDisk{{}} // the root, which has no volume if Nova keeps it
	for _, a := range all {
		if a.Device == found.Server.Root {
			twin.Disks[0].Volume = a.VolumeID
		} else {
			twin.Disks = append(twin.Disks, fsm.TwinDisk{Volume: a.VolumeID})
		}
	}

	image, _ := found.Server.Image.(map[string]any)
	id, _ := image["id"].(string)
	if id == "" { // the root volume has the properties
		return twin, nil
	}
	var err error
	twin.Image, err = n.twinProperties(ctx, server, id)
	return twin, err
}

// Networks returns the ids of the networks in which a server has a port.
func (n *Nova) Networks(ctx context.Context, server string) (ids []string, err error) {
	var found struct {
		InterfaceAttachments []struct {
			Network string `json:"net_id"`
		}
	}
	_, err = n.read(ctx, "/servers/"+url.PathEscape(server)+"/os-interface", &found)
	for _, port := range found.InterfaceAttachments {
		ids = append(ids, port.Network)
	}
	return ids, err
}

// twinTag lets Nova list the test instances of a cluster. A tag is too short for the cluster's name.
func twinTag(cluster string) string {
	return fmt.Sprintf("lockstep-twin-%.8x", sha256.Sum256([]byte(cluster)))
}

// Boot implements [drills.Nova].
func (n *Nova) Boot(ctx context.Context, o drills.Order) error {
	var disks []any
	for i, id := range o.Disks {
		disk := map[string]any{"uuid": id, "source_type": "volume", "destination_type": "volume", "boot_index": -1}
		if i == 0 {
			disk["boot_index"] = 0
		}
		disks = append(disks, disk)
	}

	server := map[string]any{
		"name": o.Name, "flavorRef": o.Flavor, "block_device_mapping_v2": disks, "metadata": o.Metadata, "tags": []string{twinTag(o.Cluster)},
		"networks": "none", //mutant:twin-on-any-network
	}
	if o.Network != "" {
		server["networks"] = []any{map[string]string{"uuid": o.Network}}
		group, err := n.testSecurityGroup(ctx, o.Network)
		if err != nil {
			return classifyBoot(err)
		}
		if group != "" {
			server["security_groups"] = []any{map[string]string{"name": group}} // Nova takes an id as the name
		}
	}

	for key, value := range map[string]string{"availability_zone": o.Zone, "host": o.Host} {
		if value != "" {
			server[key] = value
		}
	}

	err := n.service.ask(ctx, request{method: http.MethodPost, path: "/servers", microversion: withChosenHost, json: map[string]any{"server": server}}, nil)
	return classifyBoot(err)
}

// classifyBoot marks a refusal. Unlike classify, it does not blame the account's role for a full quota.
func classifyBoot(err error) error {
	if Final(err) {
		return fmt.Errorf("%w: %w", instances.ErrRefused, err)
	}
	return err
}

// Twins implements [drills.Nova].
func (n *Nova) Twins(ctx context.Context, cluster string) (some []instances.Server, err error) {
	var page struct{ Servers []novaServer }
	query := url.Values{"tags": {twinTag(cluster)}, "limit": {"50"}} //mutant:twins-of-all-projects
	_, err = n.read(ctx, "/servers/detail?"+query.Encode(), &page)
	for _, s := range page.Servers {
		some = append(some, s.server())
	}
	return some, err
}

// Console implements [drills.Nova].
func (n *Nova) Console(ctx context.Context, server string) (string, error) {
	var found struct{ Output string }
	err := n.service.ask(ctx, serverAction(server, "os-getConsoleOutput", computeVersion, struct{}{}), &found)
	return found.Output, err
}

// Delete implements [drills.Nova]. A plain deletion would wait for Nova's reclaim_instance_interval.
func (n *Nova) Delete(ctx context.Context, server string) error {
	if err := n.service.ask(ctx, serverAction(server, "forceDelete", computeVersion, nil), nil); !unknownToNova(err) {
		return err
	}
	return nil
}
