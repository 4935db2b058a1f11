package worker_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// driver is a fake driver that records its calls. Tests set the answer for each call name.
type driver struct {
	driverhost.Defaults

	can driverhost.Capabilities

	mu      sync.Mutex
	calls   []string
	answer  map[string]func(context.Context) error
	results driverhost.FailoverResult
	update  driverhost.VolumeUpdate
	info    string // connection info
	most    int    // maximum number of concurrent calls so far
	flying  int
	sites   []driverhost.SiteReport
	strays  []driverhost.Stray
	left    []uint64           // volumes left after each further call to resync
	lists   []string           // the volumes in each promotion and resync
	tokens  []driverhost.Token // tokens of the promotions
}

// newDriver returns a driver that supports every call.
func newDriver() *driver {
	return &driver{answer: map[string]func(context.Context) error{}, can: driverhost.Capabilities{
		Failover: true, ActiveActive: true, Demote: true, Groups: true, Copy: true, Manage: true, Retype: true, Connect: true, Reprotect: true,
	}}
}

// on sets the answer to a call. The answer gets the call's context.
func (d *driver) on(call string, answer func(context.Context) error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.answer[call] = answer
}

func (d *driver) call(ctx context.Context, name, detail string) error {
	d.mu.Lock()
	d.calls = append(d.calls, strings.TrimSpace(name+" "+detail))
	answer := d.answer[name]
	d.flying++
	d.most = max(d.most, d.flying)
	d.mu.Unlock()
	defer func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.flying--
	}()
	if answer == nil {
		return nil
	}
	return answer(ctx)
}

// heard returns the calls so far.
func (d *driver) heard() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.calls)
}

func (d *driver) count(prefix string) (n int) {
	for _, c := range d.heard() {
		if strings.HasPrefix(c, prefix) {
			n++
		}
	}
	return n
}

func (d *driver) FreezeBackend(ctx context.Context, _ driverhost.Token) error {
	return d.call(ctx, "freeze", "")
}

func (d *driver) ThawBackend(ctx context.Context, _ driverhost.Token) error {
	return d.call(ctx, "thaw", "")
}

func (d *driver) CreateVolume(ctx context.Context, req driverhost.VolumeRequest) (driverhost.VolumeUpdate, error) {
	return d.update, d.call(ctx, "create", fmt.Sprintf("%s@%d", req.Volume.ID, req.Token.Epoch))
}

func (d *driver) DeleteVolume(ctx context.Context, req driverhost.VolumeRequest) error {
	return d.call(ctx, "delete", req.Volume.ID)
}

func (d *driver) ExtendVolume(ctx context.Context, req driverhost.ExtendVolumeRequest) (driverhost.VolumeUpdate, error) {
	return driverhost.VolumeUpdate{}, d.call(ctx, "extend", fmt.Sprintf("%s to %d", req.Volume.ID, req.NewSizeGiB))
}

func (d *driver) CreateSnapshot(ctx context.Context, req driverhost.SnapshotRequest) (driverhost.SnapshotUpdate, error) {
	return driverhost.SnapshotUpdate{}, d.call(ctx, "snapshot", req.Snapshot.ID)
}

func (d *driver) DeleteSnapshot(ctx context.Context, req driverhost.SnapshotRequest) error {
	return d.call(ctx, "unsnapshot", req.Snapshot.ID)
}

func (d *driver) ManageVolume(ctx context.Context, req driverhost.ManageVolumeRequest) (driverhost.ManagedVolume, error) {
	return driverhost.ManagedVolume{SizeGiB: 7}, d.call(ctx, "manage", fmt.Sprintf("%s as %s@%d", req.Reference, req.Volume.ID, req.Token.Epoch))
}

func (d *driver) UnmanageVolume(ctx context.Context, req driverhost.VolumeRequest) error {
	return d.call(ctx, "unmanage", req.Volume.ID)
}

func (d *driver) ManageableVolumes(ctx context.Context, req driverhost.ManageableRequest) ([]driverhost.Manageable, error) {
	known := ""
	for _, v := range req.Known {
		known += v.ID
	}
	return []driverhost.Manageable{{Reference: "lun", SizeGiB: 7}}, d.call(ctx, "manageable", known) // pages are ignored
}

func (d *driver) RetypeVolume(ctx context.Context, req driverhost.RetypeVolumeRequest) (driverhost.VolumeUpdate, error) {
	return driverhost.VolumeUpdate{}, d.call(ctx, "retype", fmt.Sprintf("%s %v %d", req.Volume.ID, req.Replicated, len(req.Snapshots)))
}

// Sites reports the sites of one array that all members share.
func (d *driver) Sites(context.Context) ([]driverhost.SiteReport, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.sites), nil
}

func (d *driver) Stats(ctx context.Context) (driverhost.Stats, error) {
	d.mu.Lock()
	stats, strays := d.answer["stats"], d.strays
	d.mu.Unlock()
	if stats != nil {
		return driverhost.Stats{}, stats(ctx)
	}
	return driverhost.Stats{At: time.Now(), TotalCapacityGiB: 7, Strays: strays, Targets: []driverhost.TargetStats{{BackendID: "site-b", Healthy: true, Lag: time.Second}}}, nil
}

func (d *driver) Close() error { return d.call(context.Background(), "close", "") }

func (d *driver) Capabilities() driverhost.Capabilities { return d.can }

func (d *driver) Failover(ctx context.Context, req driverhost.FailoverRequest) (driverhost.FailoverResult, error) {
	d.mu.Lock()
	d.tokens, d.lists = append(d.tokens, req.Token), append(d.lists, lists(req.Volumes, req.Others))
	d.mu.Unlock()
	if err := d.call(ctx, "failover", fmt.Sprintf("%s to %s@%d", req.From, req.Target, req.Token.Epoch)); err != nil {
		return driverhost.FailoverResult{}, err
	}
	return d.results, nil
}

func (d *driver) FailoverCompleted(ctx context.Context, req driverhost.FailoverCompletedRequest) error {
	return d.call(ctx, "completed", fmt.Sprintf("%s@%d", req.ActiveBackendID, req.Token.Epoch))
}

func (d *driver) Demote(ctx context.Context, req driverhost.DemoteRequest) error {
	return d.call(ctx, "demote", fmt.Sprintf("%s for %s@%d", req.From, req.Target, req.Token.Epoch))
}

func (d *driver) CreateVolumeFrom(ctx context.Context, req driverhost.CopyRequest) (driverhost.VolumeUpdate, error) {
	source := ""
	if req.Snapshot != nil {
		source = req.Snapshot.ID
	} else if req.Source != nil {
		source = req.Source.ID
	}
	return d.update, d.call(ctx, "copy", source+" to "+req.Volume.ID)
}

func (d *driver) InitializeConnection(ctx context.Context, req driverhost.ConnectionRequest) (json.RawMessage, error) {
	return json.RawMessage(d.info), d.call(ctx, "connect", req.Volume.ID)
}

func (d *driver) TerminateConnection(ctx context.Context, req driverhost.ConnectionRequest) error {
	return d.call(ctx, "disconnect", req.Volume.ID)
}

func (d *driver) CloseSite(ctx context.Context, req driverhost.SiteRequest) error {
	return d.call(ctx, "close-site", fmt.Sprintf("%s@%d", req.BackendID, req.Token.Epoch))
}

func (d *driver) ResyncSite(ctx context.Context, req driverhost.SiteRequest) (is driverhost.Resync, err error) {
	d.mu.Lock()
	d.lists = append(d.lists, lists(req.Volumes, req.Others))
	if len(d.left) > 0 {
		is.Left, d.left = d.left[0], d.left[1:]
	}
	d.mu.Unlock()
	return is, d.call(ctx, "resync", fmt.Sprintf("%s from %s with %d volumes and %d others", req.BackendID, req.ActiveBackendID, len(req.Volumes), len(req.Others)))
}

// Lost returns nil: this driver never ends by itself.
func (d *driver) Lost() <-chan struct{} { return nil }

func (d *driver) Kill() {}
