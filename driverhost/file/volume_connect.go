package file

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// InitializeConnection names a volume's file within the NFS export of its site. It states the
// format, so that no hypervisor guesses one from bytes that a guest has written.
func (d *Driver) InitializeConnection(ctx context.Context, req driverhost.ConnectionRequest) (json.RawMessage, error) {
	if !d.cfg.exported() {
		return d.Defaults.InitializeConnection(ctx, req)
	}
	s, path, err := d.locate(req.Volume, req.Token)
	if err == nil && s.accessTo(nil, volumePrefix+req.Volume.StorageID()) == readOnly { //mutant:read-only-file-connected
		err = fmt.Errorf("%s is read-only, and must be settled", path)
	}
	if err != nil {
		return nil, fmt.Errorf("connect volume %s: %w", req.Volume.ID, err)
	}
	return d.connection(s.id, path)
}

// connection returns the connection info of a file at a site.
func (d *Driver) connection(site, path string) (json.RawMessage, error) {
	if !d.cfg.exported() {
		return json.Marshal(map[string]any{"driver_volume_type": "local", "data": map[string]any{"device_path": path}})
	}
	name, err := filepath.Rel(d.cfg.Sites[site], path)
	if err != nil {
		return nil, err
	}
	return json.Marshal(map[string]any{
		"driver_volume_type": "nfs",
		"data":               map[string]any{"export": d.cfg.Exports[site], "name": name, "format": "raw", "options": nil, "site": site},
	})
}

// TerminateConnection has nothing to take away: the NFS server decides who may mount a site.
func (d *Driver) TerminateConnection(ctx context.Context, req driverhost.ConnectionRequest) error {
	if !d.cfg.exported() {
		return d.Defaults.TerminateConnection(ctx, req)
	}
	return nil
}

// locate returns the site and the file of a volume for a call that changes nothing. It refuses a
// site that is not in use, because its data may be old.
func (d *Driver) locate(v driverhost.Volume, token driverhost.Token) (*site, string, error) {
	if err := checkID("volume", v.StorageID()); err != nil {
		return nil, "", err
	}
	s, err := d.siteFor(v)
	if err != nil {
		return nil, "", err
	}
	st, err := s.state()
	if err != nil {
		return nil, "", err
	}
	if err := st.admit(s.id, token); err != nil {
		return nil, "", err
	}
	path := s.place(volumePrefix + v.StorageID())
	_, err = lstat(path)
	return s, path, err
}
