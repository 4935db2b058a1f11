package keep_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const (
	rootSuffix = "_disk"

	// A disk has its label in its own bytes, so the label reaches the replica with them.
	labelOffset = 512
	labelSize   = 64
)

// novaPool lets a file driver replicate Nova's disks, as only the Ceph driver can. A disk is one of the driver's volumes,
// so replication, points and failovers are the real ones. This type adds the names, the labels and the trash.
type novaPool struct {
	*sizedPool

	sites  map[string]string // directories by backend ID
	active func() string
	nova   *poolClient
}

// poolClient is Nova's access to the pool of a cluster. It outlasts the drivers.
type poolClient struct {
	mu    sync.Mutex
	names []string // of all disks that there have been
	pool  *novaPool
	token driverhost.Token // of the last call
}

var _ driverhost.DiskRetainer = (*novaPool)(nil)

func diskID(name string) string { return uuid.NewSHA1(uuid.NameSpaceOID, []byte(name)).String() }

func volumeOfDisk(name string, isReplicated bool) driverhost.Volume {
	return driverhost.Volume{ID: diskID(name), SizeGiB: 1, Replicated: isReplicated}
}

func (p *novaPool) Capabilities() driverhost.Capabilities {
	can := p.sizedPool.Capabilities()
	can.Disks = true
	return can
}

// fileOf returns the path of a disk in a folder of a site.
func (p *novaPool) fileOf(site, folder, name string) string {
	return filepath.Join(p.sites[site], folder, "volume-"+diskID(name))
}

func labelIn(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	label := make([]byte, labelSize)
	_, err = f.ReadAt(label, labelOffset)
	return string(bytes.TrimRight(label, "\x00")), err
}

func writeLabel(path, label string) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	padded := make([]byte, labelSize)
	copy(padded, label)
	_, err = f.WriteAt(padded, labelOffset)
	return errors.Join(err, f.Close())
}

func (p *novaPool) describe(name string) (driverhost.InstanceDisk, error) {
	d := driverhost.InstanceDisk{ID: diskID(name), Name: name, Instance: strings.TrimSuffix(name, rootSuffix), Writable: true, Size: 1 << 30}
	label, err := labelIn(p.fileOf(p.active(), "volumes", name))
	if err != nil {
		return d, err
	}
	sidecar, err := os.ReadFile(p.fileOf(p.active(), "meta", name))
	if err != nil {
		return d, err
	}
	d.Label = label
	return d, json.Unmarshal(sidecar, &struct{ Replicated *bool }{&d.Replicated})
}

func (p *novaPool) ListDisks(ctx context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error) {
	return p.InspectDisks(ctx, req)
}

func (p *novaPool) InspectDisks(_ context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error) {
	p.nova.mu.Lock()
	defer p.nova.mu.Unlock()
	p.nova.pool = p
	p.nova.token = req.Token

	result := driverhost.DisksResult{Recoverable: true}
	if _, err := os.Stat(p.sites[p.active()]); err != nil {
		return result, err
	}
	for _, name := range p.nova.names {
		if !strings.HasPrefix(name, req.Instance) {
			continue
		}
		d, err := p.describe(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return result, err
		}
		result.Disks = append(result.Disks, d)
	}
	return result, nil
}

func (p *novaPool) setReplicated(ctx context.Context, token driverhost.Token, d driverhost.InstanceDisk, isWanted bool) error {
	_, err := p.RetypeVolume(ctx, driverhost.RetypeVolumeRequest{Token: token, Volume: volumeOfDisk(d.Name, d.Replicated), Replicated: isWanted})
	return err
}

func (p *novaPool) ReplicateDisks(ctx context.Context, req driverhost.DisksRequest) (result driverhost.DisksResult, err error) {
	d, err := p.describe(req.Names[0])
	if err == nil && d.Label != req.Label {
		err = writeLabel(p.fileOf(p.active(), "volumes", d.Name), req.Label)
	}
	if err == nil {
		err = p.setReplicated(ctx, req.Token, d, true)
	}
	for site := range p.sites {
		label, _ := labelIn(p.fileOf(site, "replicas", d.Name)) // the replica may be missing
		result.Arrived = result.Arrived || (req.TargetFollows && site != p.active() && label == req.Label)
	}
	return result, err
}

func (p *novaPool) ReleaseDisks(ctx context.Context, req driverhost.DisksRequest) error {
	found, err := p.InspectDisks(ctx, req)
	for _, d := range found.Disks {
		err = errors.Join(err, p.setReplicated(ctx, req.Token, d, false))
	}
	return err
}

func (p *novaPool) QuarantineDisks(ctx context.Context, req driverhost.DisksRequest) error {
	found, err := p.InspectDisks(ctx, req)
	for _, d := range found.Disks {
		err = errors.Join(err, p.DeleteVolume(ctx, driverhost.VolumeRequest{Token: req.Token, Volume: volumeOfDisk(d.Name, d.Replicated)}))
	}
	return err
}

// No disk of these histories is a clone, or is resized.

func (*novaPool) FlattenDisk(context.Context, driverhost.DisksRequest) error {
	return errors.ErrUnsupported
}

func (*novaPool) RemoveResizeSnapshot(context.Context, driverhost.DisksRequest) (driverhost.DisksResult, error) {
	return driverhost.DisksResult{}, errors.ErrUnsupported
}

func hasAnyPoint(store string, points []string) bool {
	return slices.ContainsFunc(points, func(id string) bool {
		_, err := os.Stat(filepath.Join(store, id+".point"))
		return err == nil
	})
}

func (p *novaPool) RetainDisk(ctx context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error) {
	name := req.Names[0]
	retained := req.RetainAs + rootSuffix
	trashed := p.fileOf(p.active(), "trash", name)
	if req.RetainAs != "" && hasAnyPoint(trashed+".points", req.Points) {
		err := errors.Join(
			p.create(ctx, req.Token, retained),
			os.Rename(trashed, p.fileOf(p.active(), "volumes", retained)),
			os.Rename(trashed+".points", p.fileOf(p.active(), "points", retained)))
		if err != nil {
			return driverhost.DisksResult{}, err
		}
	}

	for _, candidate := range []string{name, retained} {
		if hasAnyPoint(p.fileOf(p.active(), "points", candidate), req.Points) {
			return driverhost.DisksResult{Disks: []driverhost.InstanceDisk{{ID: diskID(candidate), Name: candidate}}}, nil
		}
	}
	return driverhost.DisksResult{}, nil
}

func (p *novaPool) create(ctx context.Context, token driverhost.Token, name string) error {
	p.nova.mu.Lock()
	if !slices.Contains(p.nova.names, name) {
		p.nova.names = append(p.nova.names, name)
	}
	p.nova.mu.Unlock()
	_, err := p.CreateVolume(ctx, driverhost.VolumeRequest{Token: token, Volume: volumeOfDisk(name, false)})
	return err
}

// moveToTrash deletes a disk as Nova does, and so its replica. The trash has the last disk of each name.
func (p *novaPool) moveToTrash(ctx context.Context, token driverhost.Token, name string) error {
	trashed := p.fileOf(p.active(), "trash", name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(trashed), 0o700), os.RemoveAll(trashed), os.RemoveAll(trashed+".points")); err != nil {
		return err
	}
	_ = os.Link(p.fileOf(p.active(), "volumes", name), trashed)            // a failover may have left it behind
	_ = os.Rename(p.fileOf(p.active(), "points", name), trashed+".points") // it may lack points
	return p.DeleteVolume(ctx, driverhost.VolumeRequest{Token: token, Volume: volumeOfDisk(name, false)})
}
