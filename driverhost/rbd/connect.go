//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"strings"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// connection is the connection info of a volume, in the form of Cinder's driver for RBD.
// It holds no key: a consumer has the key of its user already, in libvirt's secret or in a
// keyring.
type connection struct {
	Type string         `json:"driver_volume_type"`
	Data connectionData `json:"data"`
}

type connectionData struct {
	Name         string   `json:"name"` // POOL/IMAGE
	Hosts        []string `json:"hosts"`
	Ports        []string `json:"ports"`
	ClusterName  string   `json:"cluster_name"`
	AuthEnabled  bool     `json:"auth_enabled"`
	AuthUsername *string  `json:"auth_username"`
	SecretType   string   `json:"secret_type"`
	SecretUUID   string   `json:"secret_uuid"`
	VolumeID     string   `json:"volume_id"`
	Discard      bool     `json:"discard"`

	PhysicalBlockSize string `json:"physical_block_size,omitempty"`
	LogicalBlockSize  string `json:"logical_block_size,omitempty"`
}

// InitializeConnection implements [driverhost.Driver]. It changes nothing: Ceph gives access
// to users and pools, not to single consumers.
func (d *Driver) InitializeConnection(ctx context.Context, req driverhost.ConnectionRequest) (json.RawMessage, error) {
	s, err := d.siteOf(req.Volume)
	if err != nil {
		return nil, err
	}
	return s.connectionInfo(ctx, d.imageOf(req.Volume), req.Volume.ID)
}

// connectionInfo returns the connection info of an image that has the data of a volume.
func (s *site) connectionInfo(ctx context.Context, name, volumeID string) (json.RawMessage, error) {
	return runCancellable(ctx, func() (info json.RawMessage, err error) {
		err = s.withPool(ctx, func(p *pool) error {
			if err := p.viewImage(name, s.refuseReplica); err != nil {
				return err
			}

			data := connectionData{
				Name: s.cfg.Pool + "/" + name, ClusterName: cmp.Or(s.cfg.ClusterName, "ceph"),
				AuthEnabled: true, AuthUsername: new(cmp.Or(s.cfg.AuthUsername, s.cfg.User)), SecretType: "ceph",
				VolumeID: volumeID, Discard: true,
			}
			if s.cfg.cinder != nil {
				addCinderConnection(&data, s.cfg.cinder, s.id)
			}

			fsid, err := p.conn.GetFSID()
			if err != nil {
				return fmt.Errorf("read the id of the cluster: %w", err)
			}
			data.SecretUUID = cmp.Or(s.cfg.SecretUUID, fsid)
			if data.Hosts, data.Ports, err = p.monitorAddresses(); err != nil {
				return err
			}

			info, err = json.Marshal(connection{Type: "rbd", Data: data})
			return err
		})
		return info, err
	})
}

// refuseReplica returns an error if an image is mirrored and not primary, so that no server gets a
// connection to it. Unlike [poolPromotion.verifyWritable], it takes no lock, because other servers may
// be using the image.
func (s *site) refuseReplica(image *rbd.Image) error {
	info, err := image.GetMirrorImageInfo()
	if err == nil && info.State == rbd.MirrorImageEnabled && !info.Primary {
		return fmt.Errorf("%s is read-only at site %s: %w", image.GetName(), s.id, errStray)
	}
	return err
}

// TerminateConnection implements [driverhost.Driver]. It does nothing, because a connection grants no access.
func (*Driver) TerminateConnection(context.Context, driverhost.ConnectionRequest) error { return nil }

// monitorAddresses returns the addresses of the cluster's monitors.
func (p *pool) monitorAddresses() (hosts, ports []string, err error) {
	out, _, err := p.conn.MonCommand([]byte(`{"prefix": "mon dump", "format": "json"}`))
	if err != nil {
		return nil, nil, fmt.Errorf("list the monitors: %w", err)
	}

	var dump struct {
		Monitors []struct {
			Address string `json:"addr"` // such as 192.0.2.1:6789/0
		} `json:"mons"`
	}
	if err := json.Unmarshal(out, &dump); err != nil {
		return nil, nil, fmt.Errorf("list the monitors: %w", err)
	}

	for _, m := range dump.Monitors {
		address, _, _ := strings.Cut(m.Address, "/")
		host, port, err := net.SplitHostPort(address)
		if err != nil {
			return nil, nil, fmt.Errorf("address of a monitor: %w", err)
		}
		hosts = append(hosts, host)
		ports = append(ports, port)
	}
	return hosts, ports, nil
}
