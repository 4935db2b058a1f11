// Command driver is a storage driver that follows the user docs of 0.6.0. It stands for the drivers
// that vendors have written since, so do not adapt it to a change of the SDK.
//
// A site is a directory, and a volume is a file in SITE/volumes. Only a planned failover copies data.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process"
)

const (
	primary = "default"
	gib     = 1 << 30

	// copyTimeout is the time that the copy of one volume may take.
	copyTimeout = time.Minute
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	err := process.Serve(ctx, open, readSites)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// directories is the driver.
type directories struct {
	driverhost.Defaults

	sites map[string]string // directories by backend id

	mu     sync.Mutex
	active string
}

func parse(options []byte) (*directories, error) {
	var parsed struct{ Sites map[string]string }
	if err := json.Unmarshal(options, &parsed); err != nil {
		return nil, fmt.Errorf("read the options: %w", err)
	}
	return &directories{sites: parsed.Sites}, nil
}

func open(_ context.Context, req driverhost.OpenRequest, options []byte) (driverhost.Driver, error) {
	d, err := parse(options)
	if err != nil {
		return nil, err
	}
	d.active = req.ActiveBackendID
	for id := range d.sites {
		if err := os.MkdirAll(d.path(id, "volumes"), 0o700); err != nil {
			return nil, err
		}
	}
	return d, nil
}

func readSites(ctx context.Context, options []byte) ([]driverhost.SiteReport, error) {
	d, err := parse(options)
	if err != nil {
		return nil, err
	}
	return d.Sites(ctx)
}

func (d *directories) path(site string, names ...string) string {
	return filepath.Join(d.sites[site], filepath.Join(names...))
}

func (d *directories) activeSite() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.active
}

func (d *directories) file(v driverhost.Volume) string {
	return d.path(d.activeSite(), "volumes", v.ID)
}

// isOpen reports whether a site accepts writes. Until the first failover, only the primary does.
func (d *directories) isOpen(site string) bool {
	role, err := os.ReadFile(d.path(site, "role"))
	if err != nil {
		return site == primary
	}
	return string(role) == "open"
}

func (d *directories) setRole(ctx context.Context, site, role string) error {
	if err := driverhost.Allowed(ctx); err != nil {
		return err
	}
	return os.WriteFile(d.path(site, "role"), []byte(role), 0o600)
}

func (*directories) About() driverhost.About {
	return driverhost.About{Name: "frozen", Version: "1", Vendor: "Lockstep", Protocol: "file"}
}

func (*directories) Capabilities() driverhost.Capabilities {
	return driverhost.Capabilities{Failover: true, ActiveActive: true, Demote: true}
}

func (*directories) Close() error { return nil }

func (d *directories) Sites(context.Context) (reports []driverhost.SiteReport, err error) {
	for _, id := range slices.Sorted(maps.Keys(d.sites)) {
		volumes, err := os.ReadDir(d.path(id, "volumes"))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		reports = append(reports, driverhost.SiteReport{BackendID: id, Identity: d.sites[id], InUse: d.isOpen(id), Volumes: uint64(len(volumes))})
	}
	return reports, nil
}

func (d *directories) Stats(context.Context) (driverhost.Stats, error) {
	stats := driverhost.Stats{At: time.Now(), TotalCapacityGiB: 100, FreeCapacityGiB: 100, Thin: true}
	for _, id := range slices.Sorted(maps.Keys(d.sites)) {
		if id != d.activeSite() {
			stats.Targets = append(stats.Targets, driverhost.TargetStats{BackendID: id, Healthy: true, LastSync: stats.At})
		}
	}
	return stats, nil
}

func (d *directories) CreateVolume(ctx context.Context, req driverhost.VolumeRequest) (driverhost.VolumeUpdate, error) {
	return d.resize(ctx, req.Volume, req.Volume.SizeGiB)
}

func (d *directories) ExtendVolume(ctx context.Context, req driverhost.ExtendVolumeRequest) (driverhost.VolumeUpdate, error) {
	return d.resize(ctx, req.Volume, req.NewSizeGiB)
}

// resize sets the size of a volume's file, and creates the file if it is missing.
func (d *directories) resize(ctx context.Context, v driverhost.Volume, sizeGiB int64) (driverhost.VolumeUpdate, error) {
	if err := driverhost.Allowed(ctx); err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	path := d.file(v)
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	return driverhost.VolumeUpdate{ProviderLocation: &path}, errors.Join(f.Truncate(sizeGiB*gib), f.Close())
}

func (d *directories) DeleteVolume(_ context.Context, req driverhost.VolumeRequest) error {
	return os.RemoveAll(d.file(req.Volume))
}

func (d *directories) CreateSnapshot(ctx context.Context, req driverhost.SnapshotRequest) (driverhost.SnapshotUpdate, error) {
	path := d.path(d.activeSite(), req.Snapshot.ID)
	return driverhost.SnapshotUpdate{ProviderLocation: &path}, copyFile(ctx, d.file(req.Snapshot.Volume), path)
}

func (*directories) DeleteSnapshot(_ context.Context, req driverhost.SnapshotRequest) error {
	return os.RemoveAll(req.Snapshot.ProviderLocation)
}

func (d *directories) Demote(ctx context.Context, req driverhost.DemoteRequest) error {
	if _, err := os.Stat(d.sites[req.Target]); err != nil {
		return errors.Join(driverhost.ErrNotBegun, err)
	}
	if err := d.setRole(ctx, req.From, "closed"); err != nil {
		return err
	}

	ctx, cancel := driverhost.WithProgressTimeout(ctx, copyTimeout)
	defer cancel()
	for _, v := range req.Volumes {
		if err := copyFile(ctx, d.path(req.From, "volumes", v.ID), d.path(req.Target, "volumes", v.ID)); err != nil {
			return err
		}
		driverhost.ReportProgress(ctx)
	}
	return nil
}

func (d *directories) Failover(ctx context.Context, req driverhost.FailoverRequest) (driverhost.FailoverResult, error) {
	result := driverhost.FailoverResult{OldSite: driverhost.OldSiteFenced}
	switch {
	case d.sites[req.Target] == "":
		return result, driverhost.ErrInvalidReplicationTarget
	case !req.Planned:
		return result, driverhost.ErrUnableToFailOver
	}

	for _, v := range req.Volumes {
		path := d.path(req.Target, "volumes", v.ID)
		result.Volumes = append(result.Volumes, driverhost.VolumeResult{VolumeID: v.ID, VolumeUpdate: driverhost.VolumeUpdate{ProviderLocation: &path}})
	}
	return result, d.setRole(ctx, req.Target, "open")
}

func (d *directories) FailoverCompleted(_ context.Context, req driverhost.FailoverCompletedRequest) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.active = req.ActiveBackendID
	return nil
}

// copyFile keeps the holes of a file.
func copyFile(ctx context.Context, from, to string) error {
	if out, err := exec.CommandContext(ctx, "cp", "--sparse=always", from, to).CombinedOutput(); err != nil {
		return fmt.Errorf("copy %s: %w: %s", from, err, out)
	}
	return nil
}
