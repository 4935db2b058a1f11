package verify_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// broken is the file driver with a fault.
type broken struct {
	*file.Driver

	options

	log hclog.Logger

	mu      sync.Mutex
	heard   map[string]bool  // calls that were made before
	creates int              // calls so far
	known   driverhost.Token // of the last switch that this process knows
	kept    string           // the last point with kept writes
	ending  bool             // the last checks have begun
}

func openBroken(ctx context.Context, req driverhost.OpenRequest, raw []byte) (driverhost.Driver, error) {
	o, err := decode(raw)
	if err == nil {
		err = o.begin(ctx, req)
	}
	if err != nil {
		return nil, err
	}
	d, err := file.Open(ctx, o.config(), req)
	if err != nil {
		return nil, err
	}
	return &broken{Driver: d, options: o, log: req.Logger, heard: map[string]bool{}, known: req.Token}, nil
}

// begin does what is wrong with a driver when it opens.
func (o options) begin(ctx context.Context, req driverhost.OpenRequest) error {
	switch {
	case o.has("does not open"):
		return fs.ErrInvalid
	case o.has("logs its password"):
		req.Logger.Info("logging in", "with", o.Password)
	case o.has("dumps core"):
		var limit unix.Rlimit
		if err := unix.Getrlimit(unix.RLIMIT_CORE, &limit); err != nil {
			return err
		}
		limit.Cur = limit.Max
		return unix.Setrlimit(unix.RLIMIT_CORE, &limit)
	case o.Fault == failedOver && ownAgent(): // a sound driver may take longer to open than a lease lasts
		return outlastShortLease(ctx, req.Lease)
	case o.has("leaves a daemon behind"): // one that no signal to the driver's group reaches
		if !ownAgent() {
			break // the checks would wait for it
		}
		cmd := exec.CommandContext(context.WithoutCancel(ctx), "sleep", "600")
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
		return cmd.Start()
	case o.has("needs the primary to open"):
		if _, err := os.Stat(o.config().Sites["default"]); err != nil && req.Token.Epoch > 1 {
			return err
		}
	}
	return nil
}

// outlastShortLease waits until the present deadline has passed, unless that is far away.
func outlastShortLease(ctx context.Context, lease driverhost.Deadline) error {
	until, _ := lease.Deadline()
	now, err := driverhost.BootTime()
	if err != nil || until-now > 10*time.Second {
		return err
	}
	select {
	case <-time.After(until - now + 100*time.Millisecond):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// ownAgent reports whether this driver belongs to one of the last checks, which have agents
// of their own.
func ownAgent() bool {
	parent, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", os.Getppid()))
	return err == nil && strings.HasSuffix(string(parent), "\x00agent\x00")
}

func sitesOfBroken(ctx context.Context, raw []byte) ([]driverhost.SiteReport, error) {
	o, err := decode(raw)
	if err != nil {
		return nil, err
	}
	reports, err := file.NewReader()(ctx, o.config())
	switch o.Fault {
	case "changes its identity":
		for i := range reports {
			reports[i].Identity += fmt.Sprint(os.Getpid())
		}
	case "has one identity":
		for i := range reports {
			reports[i].Identity = "array"
		}
	case "needs a lease to read its sites":
		return nil, driverhost.ErrLeaseEnded
	}
	return reports, err
}

// once returns an error if a driver with this fault gets the same call again.
func (d *broken) once(fault, call string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.has(fault) && d.heard[call] {
		return fs.ErrExist
	}
	d.heard[call] = true
	return nil
}

func (d *broken) About() driverhost.About {
	about := d.Driver.About()
	if d.has("has other targets") {
		about.Targets = []string{"site-c"}
	}
	return about
}

func (d *broken) Capabilities() driverhost.Capabilities {
	can := d.Driver.Capabilities()
	can.Connect, can.Reprotect = true, true
	can.CloneImage, can.GroupSnapshots, can.Disconnect = true, true, true
	can.Prepare = d.Fault == "" || d.has("closes its site when it prepares")
	return can
}

func (d *broken) CreateVolume(ctx context.Context, req driverhost.VolumeRequest) (driverhost.VolumeUpdate, error) {
	if err := d.once("creates only once", "create "+req.Volume.ID); err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	d.mu.Lock()
	d.creates++
	full := d.has("is full after ten calls") && d.creates > 10
	d.mu.Unlock()
	if full {
		return driverhost.VolumeUpdate{}, syscall.ENOSPC
	}
	update, err := d.Driver.CreateVolume(ctx, req)
	switch {
	case d.has("keeps no data"):
		update.ProviderLocation = new("/dev/zero")
	case d.has("does not say that a token is old") && errors.Is(err, driverhost.ErrFenced):
		err = errors.New("no")
	case d.has("ignores cancellations"):
		select {
		case <-ctx.Done():
			<-time.After(11 * time.Second)
		case <-time.After(time.Second):
		}
	}
	return update, err
}

func (d *broken) CreateVolumeFrom(ctx context.Context, req driverhost.CopyRequest) (driverhost.VolumeUpdate, error) {
	switch {
	case d.has("copies at the old size") && req.Source != nil:
		req.Volume.SizeGiB = req.Source.SizeGiB
	case d.has("copies snapshots at the old size") && req.Snapshot != nil:
		req.Volume.SizeGiB = req.Snapshot.SizeGiB
	}
	return d.Driver.CreateVolumeFrom(ctx, req)
}

func (d *broken) ExtendVolume(ctx context.Context, req driverhost.ExtendVolumeRequest) (driverhost.VolumeUpdate, error) {
	if d.has("does not extend") {
		return driverhost.VolumeUpdate{}, nil
	}
	return d.Driver.ExtendVolume(ctx, req)
}

func (d *broken) DeleteVolume(ctx context.Context, req driverhost.VolumeRequest) error {
	repeated := d.once("deletes volumes only once", "delete "+req.Volume.ID)
	if d.has("ignores name_id") {
		req.Volume.NameID = ""
	}
	return errors.Join(repeated, d.Driver.DeleteVolume(ctx, req))
}

func (d *broken) CreateSnapshot(ctx context.Context, req driverhost.SnapshotRequest) (driverhost.SnapshotUpdate, error) {
	if err := d.once("takes snapshots only once", "snapshot "+req.Snapshot.ID); err != nil {
		return driverhost.SnapshotUpdate{}, err
	}
	return d.Driver.CreateSnapshot(ctx, req)
}

func (d *broken) DeleteSnapshot(ctx context.Context, req driverhost.SnapshotRequest) error {
	d.mu.Lock()
	d.ending = true
	d.mu.Unlock()
	if d.has("logs its password when it deletes") {
		d.log.Info("logging in", "with", d.Password)
	}
	if d.has("passes its password to a program") {
		if err := exec.CommandContext(ctx, "sh", "-c", "sleep 2; :", d.Password).Run(); err != nil {
			return err
		}
	}
	return errors.Join(d.once("deletes snapshots only once", "delete "+req.Snapshot.ID), d.Driver.DeleteSnapshot(ctx, req))
}

func (d *broken) FreezeBackend(context.Context, driverhost.Token) error {
	return d.once("freezes only once", "freeze")
}

func (d *broken) ManageVolume(ctx context.Context, req driverhost.ManageVolumeRequest) (driverhost.ManagedVolume, error) {
	managed, err := d.Driver.ManageVolume(ctx, req)
	if d.has("adopts anything") {
		managed.SizeGiB, err = max(managed.SizeGiB, 1), nil
	}
	return managed, err
}

func (d *broken) UnmanageVolume(ctx context.Context, req driverhost.VolumeRequest) error {
	return errors.Join(d.once("unmanages only once", "unmanage "+req.Volume.ID), d.Driver.UnmanageVolume(ctx, req))
}

func (d *broken) RetypeVolume(ctx context.Context, req driverhost.RetypeVolumeRequest) (driverhost.VolumeUpdate, error) {
	if err := d.once("retypes only once", fmt.Sprint("retype ", req.Volume.ID, req.Replicated)); err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	return d.Driver.RetypeVolume(ctx, req)
}

func (d *broken) InitializeConnection(_ context.Context, req driverhost.ConnectionRequest) (json.RawMessage, error) {
	if isStray(req.Volume.ProviderLocation) && !d.has("connects strays") {
		return nil, fs.ErrPermission
	}
	return json.Marshal(map[string]any{"driver_volume_type": "local", "data": map[string]string{"device_path": req.Volume.ProviderLocation}})
}

func (d *broken) TerminateConnection(_ context.Context, req driverhost.ConnectionRequest) error {
	return d.once("disconnects only once", "disconnect "+req.AttachmentID)
}

func (d *broken) FailoverCompleted(ctx context.Context, req driverhost.FailoverCompletedRequest) error {
	d.mu.Lock()
	d.known = req.Token
	d.mu.Unlock()
	return errors.Join(d.once("is told only once", "told "+req.ActiveBackendID), d.Driver.FailoverCompleted(ctx, req))
}

func (d *broken) Failover(ctx context.Context, req driverhost.FailoverRequest) (driverhost.FailoverResult, error) {
	d.mu.Lock()
	repeated := req.Token.Claim > d.known.Claim+1 // an earlier attempt had the claim between
	d.mu.Unlock()
	switch {
	case d.has("takes any target") && req.Target == "no-such-site":
		return driverhost.FailoverResult{}, nil
	case d.has(failedOver) && suspect(req.Volumes) != "": // the other sound driver mends the replica
		return driverhost.FailoverResult{}, driverhost.ErrUnableToFailOver
	case d.has("cannot continue a failover") && repeated:
		return driverhost.FailoverResult{}, fs.ErrExist
	case d.has("fails over at most a thousand volumes") && len(req.Volumes) > 1000:
		return driverhost.FailoverResult{}, fs.ErrNotExist
	}
	res, err := d.Driver.Failover(ctx, req)
	if id := suspect(req.Volumes); id != "" && d.has("promotes damage") {
		err = errors.Join(err, scribble(d.config().Sites[req.Target]+"/volumes/volume-"+id))
	}
	if d.has("promotes volumes that stay read-only") {
		for i := range res.Volumes {
			if path := res.Volumes[i].ProviderLocation; path != nil {
				res.Volumes[i].ProviderLocation = new(*path + ".read-only")
			}
		}
	}
	return res, err
}

func (d *broken) Demote(ctx context.Context, req driverhost.DemoteRequest) error {
	if d.has("demotes nothing") {
		return nil
	}
	return d.Driver.Demote(ctx, req)
}

// Prepare has nothing to do for files.
func (d *broken) Prepare(ctx context.Context, req driverhost.DemoteRequest) error {
	if d.has("closes its site when it prepares") {
		return d.Driver.Demote(ctx, req)
	}
	return nil
}

// CloseSite waits for the file driver, which closes an old site by itself.
func (d *broken) CloseSite(ctx context.Context, req driverhost.SiteRequest) error {
	if d.has("does not close the old site") {
		return errors.ErrUnsupported
	}
	for tick := time.Tick(50 * time.Millisecond); ; <-tick {
		reports, err := d.Sites(ctx)
		if !slices.ContainsFunc(reports, func(s driverhost.SiteReport) bool { return s.BackendID == req.BackendID && s.InUse }) {
			return err
		}
	}
}

func (d *broken) ResyncSite(_ context.Context, req driverhost.SiteRequest) (driverhost.Resync, error) {
	if d.has("deletes a volume that stayed") && len(req.Others) > 0 {
		return driverhost.Resync{}, os.Remove(req.Others[0].ProviderLocation)
	}
	return driverhost.Resync{}, nil // the file driver does it by itself
}

func (d *broken) Find(ctx context.Context, req driverhost.FindRequest) (driverhost.FindResult, error) {
	if d.has("finds nothing") {
		return driverhost.FindResult{}, nil
	}
	return d.Driver.Find(ctx, req)
}

func (d *broken) Stats(ctx context.Context) (driverhost.Stats, error) {
	stats, err := d.Driver.Stats(ctx)
	switch {
	case d.has("sees strays everywhere"):
		stats.Strays = d.allAsStrays()
	case d.has("measures no group"):
		stats.Groups = nil
	case d.has("measures no target"):
		stats.Targets = nil
	case d.has("does not notice a lost site"):
		err = nil
	}
	return stats, err
}

func (d *broken) Close() error {
	err := d.Driver.Close()
	if d.has("closes with an error") && d.ending {
		return errors.New("no")
	}
	return err
}
