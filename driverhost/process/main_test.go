package process_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/testkit"
	"github.com/lockstep-storage/lockstep/driverhost/process"
)

// TestMain lets the test binary run as a driver, as an agent, or as a program that is
// neither.
func TestMain(m *testing.M) {
	role := ""
	if len(os.Args) > 1 {
		role = os.Args[1]
	}
	switch role {
	case "driver", "plain":
		if role == "plain" { // a driver that does not support AutoMTLS
			_ = os.Unsetenv("PLUGIN_CLIENT_CERT")
		}
		if err := process.Serve(context.Background(), openTested, sitesOfTested); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	case "watched":
		program := process.Program{Open: openTested, Sites: sitesOfTested, Stall: stall}
		if err := program.Serve(context.Background()); err != nil {
			os.Exit(1)
		}
	case "agent":
		runAgent(os.Args[2], os.Args[3], strings.Join(os.Args[4:], ""))
	case "garbage":
		fmt.Println(strings.Repeat("no driver at all ", 10_000))
		select {} // like a program that waits for input
	case "old":
		fmt.Println("1|999|unix|/nowhere|grpc")
		time.Sleep(time.Hour)
	case "df4a9ef":
		serveWithoutSites()
	case "exit":
		os.Exit(3)
	case "die":
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		select {}
	case "unreachable":
		fmt.Println("1|1|unix|/nowhere|grpc")
		time.Sleep(time.Hour)
	default:
		os.Exit(testkit.RunInParallel(m, 4))
	}
}

// testOptions are the options of the test driver.
type testOptions struct {
	Journal string `json:"journal"` // file that records the calls
	Lacks   bool   `json:"lacks"`   // declare no capability
	Refuse  string `json:"refuse"`  // error that Open returns
	Hang    bool   `json:"hang"`    // Open never returns
	Crash   bool   `json:"crash"`   // Open ends the process

	Idles     bool `json:"idles"`      // declare that capability
	StatsHang bool `json:"stats_hang"` // Stats never returns
}

// tested is a driver whose behaviour depends on the id of the volume.
type tested struct {
	opts testOptions
	log  hclog.Logger
	mu   sync.Mutex

	turns int
	begin func() error // background work that never ends
}

func openTested(ctx context.Context, req driverhost.OpenRequest, options []byte) (driverhost.Driver, error) {
	d := &tested{log: req.Logger, begin: func() error {
		_, _, err := driverhost.Background(context.WithoutCancel(ctx))
		return err
	}}
	if err := json.Unmarshal(options, &d.opts); err != nil {
		return nil, err
	}
	if d.opts.Refuse != "" {
		return nil, errors.New(d.opts.Refuse)
	}
	if d.opts.Crash {
		_, _ = fmt.Fprintln(os.NewFile(2, "stderr"), "File \"array.py\", line 3\nSystemError") // go-plugin has replaced os.Stderr
		os.Exit(7)
	}
	if d.opts.Hang {
		d.note("open")
		select {}
	}
	d.log.Warn("opened", "site", req.ActiveBackendID)
	return d, nil
}

// note appends a line with the time on CLOCK_BOOTTIME to the journal.
func (d *tested) note(line string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f, err := os.OpenFile(d.opts.Journal, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return
	}
	now, _ := driverhost.BootTime()
	_, _ = fmt.Fprintf(f, "%d %d %s\n", now, os.Getpid(), line)
	_ = f.Close()
}

// failure returns only the error of a call.
func failure[T any](_ T, err error) error { return err }

// said returns the line of the journal for a call.
func said(call string, req any) string {
	data, err := json.Marshal(req)
	if err != nil {
		return err.Error()
	}
	return call + " " + string(data)
}

func (d *tested) CreateVolumeFrom(_ context.Context, req driverhost.CopyRequest) (driverhost.VolumeUpdate, error) {
	d.note(said("copy", req))
	return driverhost.VolumeUpdate{ProviderLocation: new("copy")}, nil
}

func (d *tested) CreateVolume(ctx context.Context, req driverhost.VolumeRequest) (driverhost.VolumeUpdate, error) {
	id := req.Volume.ID
	d.log.Debug("creating volume", "id", id)
	d.note("begin " + id)
	defer d.note("end " + id)
	if words, says := strings.CutPrefix(id, "says "); says {
		return driverhost.VolumeUpdate{}, errors.New(words)
	}
	switch id {
	case "wait": // ends when cancelled, as a driver should
		<-ctx.Done()
		return driverhost.VolumeUpdate{}, context.Cause(ctx)
	case "late": // answers long after its cancellation
		<-ctx.Done()
		d.note("cancelled")
		time.Sleep(300 * time.Millisecond)
		return driverhost.VolumeUpdate{}, context.Cause(ctx)
	case "busy":
		for n := 0; ; n++ {
			d.turns = n
		}
	case "work": // sends requests to the storage without checking the context
		for {
			if err := driverhost.Allowed(ctx); err != nil {
				return driverhost.VolumeUpdate{}, err
			}
			d.note("request")
			time.Sleep(time.Millisecond)
		}
	case "bulk", "checking", "progressing": // outlasts the stall time
		sign := map[string]func(context.Context){
			"bulk":        process.ReportAlive,
			"checking":    func(ctx context.Context) { _ = driverhost.Allowed(ctx) },
			"progressing": driverhost.ReportProgress,
		}[id]
		for end := time.Now().Add(2 * stall); time.Now().Before(end); time.Sleep(stall / 50) {
			sign(ctx)
		}
	case "hang": // like a call to a library that waits for ever
		select {}
	case "background":
		return driverhost.VolumeUpdate{}, d.begin()
	case "daemon": // starts a process that is not its child
		pid, err := exec.CommandContext(ctx, "sh", "-c", "sleep 3600 >/dev/null 2>&1 & printf $!").Output()
		return driverhost.VolumeUpdate{ProviderID: new(string(pid))}, err
	case "crash":
		os.Exit(7)
	case "start": // starts a process, then ignores everything
		cmd := exec.CommandContext(context.WithoutCancel(ctx), "sleep", "3600")
		if err := cmd.Start(); err != nil {
			return driverhost.VolumeUpdate{}, err
		}
		d.note(fmt.Sprintf("started %d", cmd.Process.Pid))
		for n := 0; ; n++ {
			d.turns = n
		}
	case "leave": // starts a process outside the group, which a signal to the group does not reach
		cmd := exec.CommandContext(context.WithoutCancel(ctx), "sleep", "3600")
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
		cmd.ExtraFiles = []*os.File{os.Stderr} // takes descriptor 3, the place of the lock
		if err := cmd.Start(); err != nil {
			return driverhost.VolumeUpdate{}, err
		}
		return driverhost.VolumeUpdate{ProviderID: new(fmt.Sprint(cmd.Process.Pid))}, nil
	case "again": // asks for two more calls
		d.mu.Lock()
		d.turns++
		turn := d.turns
		d.mu.Unlock()
		if turn < 3 {
			return driverhost.VolumeUpdate{}, driverhost.RetryAfter(time.Millisecond, errors.New("not yet"))
		}
	case "advancing":
		driverhost.ReportProgress(ctx)
		<-ctx.Done()
	case "advancing in repeats": // returns before a renewal can report the progress
		driverhost.ReportProgress(ctx)
		return driverhost.VolumeUpdate{}, driverhost.RetryAfter(time.Minute, errors.New("not yet"))
	case "huge":
		return driverhost.VolumeUpdate{ReplicationDriverData: new(strings.Repeat("x", 2<<20))}, nil
	case "failing":
		return driverhost.VolumeUpdate{}, fmt.Errorf("array says \xff: %w and %w", driverhost.ErrFenced, driverhost.ErrBusy)
	case "long":
		select {
		case <-time.After(time.Duration(req.Volume.SizeGiB) * time.Millisecond):
		case <-ctx.Done():
			return driverhost.VolumeUpdate{}, context.Cause(ctx)
		}
	}
	return driverhost.VolumeUpdate{ProviderLocation: new(fmt.Sprintf("%s@%d.%d", id, req.Token.Epoch, req.Token.Claim))}, driverhost.Allowed(ctx)
}

func (d *tested) FreezeBackend(context.Context, driverhost.Token) error { return nil }
func (d *tested) ThawBackend(context.Context, driverhost.Token) error   { return nil }
func (d *tested) DeleteVolume(_ context.Context, req driverhost.VolumeRequest) error {
	d.note(said("delete", req))
	return nil
}

func (d *tested) ExtendVolume(_ context.Context, req driverhost.ExtendVolumeRequest) (driverhost.VolumeUpdate, error) {
	d.note(said("extend", req))
	return driverhost.VolumeUpdate{}, nil
}

func (d *tested) CreateSnapshot(_ context.Context, req driverhost.SnapshotRequest) (driverhost.SnapshotUpdate, error) {
	d.note(said("snapshot", req))
	return driverhost.SnapshotUpdate{}, nil
}

func (d *tested) DeleteSnapshot(_ context.Context, req driverhost.SnapshotRequest) error {
	d.note(said("unsnapshot", req))
	return nil
}

func (d *tested) Sites(ctx context.Context) ([]driverhost.SiteReport, error) {
	return sitesOfTested(ctx, nil)
}

// sitesOfTested returns one reachable and one unreachable site.
func sitesOfTested(_ context.Context, options []byte) ([]driverhost.SiteReport, error) {
	if strings.Contains(string(options), "no sites") {
		return nil, errors.New("no sites \xff")
	}
	return []driverhost.SiteReport{
		{
			BackendID: "default", Identity: "s1", Token: driverhost.Token{Epoch: 3, Claim: 9}, InUse: true,
			Since: driverhost.Token{Epoch: 2, Claim: 7}, Volumes: 5,
		},
		{BackendID: "site-b", Error: "no route \xff"},
	}, nil
}

func (d *tested) Stats(context.Context) (driverhost.Stats, error) {
	if d.opts.StatsHang {
		d.note("stats")
		select {}
	}
	return driverhost.Stats{
		At: time.Unix(1, 2), TotalCapacityGiB: 3,
		Targets: []driverhost.TargetStats{{BackendID: "site-b", Lag: -1, Error: "not \xff copied"}},
	}, errors.New("half measured")
}

func (d *tested) Close() error {
	d.note("close")
	return nil
}

func (d *tested) Capabilities() driverhost.Capabilities {
	return driverhost.Capabilities{Failover: !d.opts.Lacks, Demote: !d.opts.Lacks, Copy: !d.opts.Lacks, Idles: d.opts.Idles}
}

func (d *tested) About() driverhost.About {
	return driverhost.About{Name: "tested", Version: "1", Vendor: "us", Protocol: "iSCSI", Targets: []string{"site-b"}, Concurrency: 3}
}

func (d *tested) InitializeConnection(_ context.Context, req driverhost.ConnectionRequest) (json.RawMessage, error) {
	d.note(said("connect", req))
	return json.RawMessage(`{"driver_volume_type":"iscsi"}`), nil
}

func (d *tested) TerminateConnection(_ context.Context, req driverhost.ConnectionRequest) error {
	d.note(said("disconnect", req))
	return nil
}

func (d *tested) CloseSite(_ context.Context, req driverhost.SiteRequest) error {
	d.note(said("close-site", req))
	return nil
}

func (d *tested) ResyncSite(_ context.Context, req driverhost.SiteRequest) (driverhost.Resync, error) {
	d.note(said("resync", req))
	return driverhost.Resync{Left: 2, Note: "copying"}, nil
}

func (d *tested) ManageVolume(_ context.Context, req driverhost.ManageVolumeRequest) (driverhost.ManagedVolume, error) {
	d.note(said("manage", req))
	return driverhost.ManagedVolume{SizeGiB: 3, ProviderID: new("p")}, nil
}

func (d *tested) UnmanageVolume(_ context.Context, req driverhost.VolumeRequest) error {
	d.note(said("unmanage", req))
	return nil
}

func ids(volumes []driverhost.Volume) (all string) {
	for _, v := range volumes {
		all += v.ID
	}
	return all
}

func (d *tested) ManageableVolumes(_ context.Context, req driverhost.ManageableRequest) ([]driverhost.Manageable, error) {
	var all []driverhost.Manageable
	for i := range req.Limit {
		all = append(all, driverhost.Manageable{Reference: fmt.Sprintf("%s%0200d\xff", req.After+ids(req.Known), i), SizeGiB: 1, Unsafe: "busy"})
	}
	return all, nil
}

func (d *tested) RetypeVolume(_ context.Context, req driverhost.RetypeVolumeRequest) (driverhost.VolumeUpdate, error) {
	d.note(said("retype", req))
	return driverhost.VolumeUpdate{}, nil
}

// Failover returns a result for every volume, and an error for volumes whose name asks for
// it.
func (d *tested) Failover(_ context.Context, req driverhost.FailoverRequest) (driverhost.FailoverResult, error) {
	switch req.ID {
	case "refused":
		return driverhost.FailoverResult{}, fmt.Errorf("no: %w", driverhost.ErrUnableToFailOver)
	case "unreachable":
		return driverhost.FailoverResult{}, fmt.Errorf("site-b: %w", driverhost.ErrTargetUnreachable)
	case "not begun":
		return driverhost.FailoverResult{}, fmt.Errorf("%w: %w", driverhost.ErrNotBegun, driverhost.ErrFenced)
	case "nothing":
		return driverhost.FailoverResult{}, nil
	}
	out := driverhost.FailoverResult{OldSite: driverhost.OldSiteUnreachable}
	for _, v := range req.Volumes {
		r := driverhost.VolumeResult{
			VolumeID: v.ID, Failed: v.Name == "fails", Error: v.Name,
			ProviderLocation: new(v.ReplicationDriverData),
		}
		out.Volumes = append(out.Volumes, r)
	}
	return out, nil
}

func (d *tested) FailoverCompleted(_ context.Context, req driverhost.FailoverCompletedRequest) error {
	d.note(said("completed", req))
	return nil
}

func (d *tested) Demote(_ context.Context, req driverhost.DemoteRequest) error {
	d.note(fmt.Sprintf("demote %s %s>%s %d", req.ID, req.From, req.Target, len(req.Volumes)))
	return nil
}

// killAfter is K in the tests.
const killAfter = 800 * time.Millisecond

// runAgent runs an agent with one driver and one call in progress. It renews a lease of
// two seconds for as long as it runs.
func runAgent(dir, volume, options string) {
	open, err := process.New(config(dir, options))
	if err == nil {
		var d driverhost.Driver
		l := leased(2 * time.Second)
		defer l.keep()()
		if d, err = open(context.Background(), request(l, nil, hclog.NewNullLogger())); err == nil {
			_, err = d.CreateVolume(context.Background(), driverhost.VolumeRequest{Volume: driverhost.Volume{ID: volume}})
		}
	}
	fmt.Fprintln(os.Stderr, err)
	time.Sleep(time.Hour)
}

func config(dir, more string) process.Config {
	return process.Config{
		Command: []string{os.Args[0], "driver"}, Options: fmt.Appendf(nil, `{"journal": %q%s}`, dir+"/journal", more),
		Lock: dir + "/drivers/lock", Kill: killAfter, StartTimeout: 5 * time.Second,
	}
}

func request(l driverhost.Deadline, onStuck func(bool), logger hclog.Logger) driverhost.OpenRequest {
	return driverhost.OpenRequest{
		Node: "n1", Host: "n1@aa", Cluster: "c@aa", ActiveBackendID: "default", Token: driverhost.Token{Epoch: 1},
		Logger: logger, Lease: l, OnStuck: onStuck,
	}
}
