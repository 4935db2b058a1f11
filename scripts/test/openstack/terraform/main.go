// Command terraform makes the requests of Terraform's OpenStack provider with gophercloud, the provider's own
// library. It acts on one instance with a root volume and a data volume, and logs in with the OS_ variables.
//
//	terraform refresh SERVER ROOT DATA   prints the fields that the provider compares, as JSON
//	terraform destroy SERVER ROOT DATA   deletes the resources, as the provider does before it replaces them
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/gophercloud/gophercloud/v2"
	"github.com/gophercloud/gophercloud/v2/openstack"
	"github.com/gophercloud/gophercloud/v2/openstack/blockstorage/v3/volumes"
	"github.com/gophercloud/gophercloud/v2/openstack/compute/v2/servers"
	"github.com/gophercloud/gophercloud/v2/openstack/compute/v2/tags"
	"github.com/gophercloud/gophercloud/v2/openstack/compute/v2/volumeattach"
)

const timeout = 2 * time.Minute

// resources are what one Terraform configuration manages.
type resources struct {
	nova, cinder       *gophercloud.ServiceClient
	server, root, data string
}

// fields are the attributes of a resource, by the provider's names.
type fields map[string]any

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "terraform:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 4 || (args[0] != "refresh" && args[0] != "destroy") {
		return errors.New("usage: terraform refresh|destroy SERVER ROOT DATA")
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	r := &resources{server: args[1], root: args[2], data: args[3]}
	if err := r.logIn(ctx); err != nil {
		return fmt.Errorf("log in: %w", err)
	}
	if args[0] == "destroy" {
		return r.destroy(ctx)
	}
	return r.refresh(ctx)
}

func (r *resources) logIn(ctx context.Context) error {
	options, err := openstack.AuthOptionsFromEnv()
	if err != nil {
		return err
	}
	session, err := openstack.AuthenticatedClient(ctx, options)
	if err != nil {
		return err
	}
	r.nova, err = openstack.NewComputeV2(session, gophercloud.EndpointOpts{})
	if err != nil {
		return err
	}
	r.cinder, err = openstack.NewBlockStorageV3(session, gophercloud.EndpointOpts{})
	return err
}

func (r *resources) refresh(ctx context.Context) error {
	server, serverErr := r.readServer(ctx)
	root, rootErr := r.readVolume(ctx, r.root)
	data, dataErr := r.readVolume(ctx, r.data)
	attachment, attachmentErr := volumeattach.Get(ctx, r.nova, r.server, r.data).Extract()
	if err := errors.Join(serverErr, rootErr, dataErr, attachmentErr); err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(map[string]fields{
		"server": server, "root": root, "data": data,
		"attachment": {"instance_id": attachment.ServerID, "volume_id": attachment.VolumeID, "device": attachment.Device},
	})
}

// readServer omits "updated", which the provider stores, but which no configuration can declare.
func (r *resources) readServer(ctx context.Context) (fields, error) {
	s, err := servers.Get(ctx, r.nova, r.server).Extract()
	if err != nil {
		return nil, err
	}
	withTags := *r.nova
	withTags.Microversion = "2.26"
	serverTags, err := tags.List(ctx, &withTags, r.server).Extract()
	return fields{
		"name": s.Name, "created": s.Created, "availability_zone": s.AvailabilityZone, "power_state": s.Status,
		"network": s.Addresses, "access_ip_v4": s.AccessIPv4, "access_ip_v6": s.AccessIPv6,
		"all_metadata": s.Metadata, "tags": serverTags, "security_groups": s.SecurityGroups, "key_pair": s.KeyName,
		"flavor_id": s.Flavor["id"], "image_id": s.Image["id"], "hypervisor_hostname": s.HypervisorHostname,
	}, err
}

func (r *resources) readVolume(ctx context.Context, id string) (fields, error) {
	v, err := volumes.Get(ctx, r.cinder, id).Extract()
	if err != nil {
		return nil, err
	}
	attachments := make([]fields, len(v.Attachments))
	for i, a := range v.Attachments {
		attachments[i] = fields{"id": a.ID, "instance_id": a.ServerID, "device": a.Device}
	}
	return fields{
		"name": v.Name, "description": v.Description, "size": v.Size, "availability_zone": v.AvailabilityZone,
		"snapshot_id": v.SnapshotID, "backup_id": v.BackupID, "source_vol_id": v.SourceVolID,
		"volume_type": v.VolumeType, "metadata": v.Metadata, "attachment": attachments,
	}, nil
}

// destroy leaves the root volume to Nova, which deletes it because of delete_on_termination.
func (r *resources) destroy(ctx context.Context) error {
	if err := volumeattach.Delete(ctx, r.nova, r.server, r.data).ExtractErr(); err != nil {
		return fmt.Errorf("detach the data volume: %w", err)
	}
	if err := awaitNotFound(ctx, func() error { return volumeattach.Get(ctx, r.nova, r.server, r.data).Err }); err != nil {
		return fmt.Errorf("wait for the detachment: %w", err)
	}
	if err := volumes.Delete(ctx, r.cinder, r.data, nil).ExtractErr(); err != nil {
		return fmt.Errorf("delete the data volume: %w", err)
	}
	if err := servers.Delete(ctx, r.nova, r.server).ExtractErr(); err != nil {
		return fmt.Errorf("delete the instance: %w", err)
	}
	return errors.Join(
		awaitNotFound(ctx, func() error { return volumes.Get(ctx, r.cinder, r.data).Err }),
		awaitNotFound(ctx, func() error { return servers.Get(ctx, r.nova, r.server).Err }),
	)
}

func awaitNotFound(ctx context.Context, get func() error) error {
	return gophercloud.WaitFor(ctx, func(context.Context) (bool, error) {
		err := get()
		if gophercloud.ResponseCodeIs(err, http.StatusNotFound) {
			return true, nil
		}
		return false, err
	})
}
