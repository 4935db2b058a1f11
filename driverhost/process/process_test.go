package process_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process"
)

// late is how late a test may observe the kernel's actions on a busy machine. It must stay
// below the rest of K, the limit that matters.
const late = killAfter / 2

// log is a buffer that a test can read while other goroutines write to it.
type log struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

func (l *log) logger() hclog.Logger {
	return hclog.New(&hclog.LoggerOptions{Name: "agent", Level: hclog.Debug, Output: l})
}

// opened opens a driver and closes it at the end of the test.
func opened(t *testing.T, cfg process.Config, l *lease, onStuck func(bool)) (driverhost.Process, *log) {
	t.Helper()
	open, err := process.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	lines := &log{}
	kept := l.keep() // on a busy machine, a process may take longer to start than the lease lasts
	d, err := open(t.Context(), request(l, onStuck, lines.logger()))
	kept()
	if err != nil {
		t.Fatalf("%v\n%s", err, lines)
	}
	t.Cleanup(func() { _ = d.Close() })
	return d, lines
}

func create(ctx context.Context, d driverhost.Driver, id string) error {
	_, err := d.CreateVolume(ctx, driverhost.VolumeRequest{Token: driverhost.Token{Epoch: 3, Claim: 9}, Volume: driverhost.Volume{ID: id, SizeGiB: 1}})
	return err
}

// line is a line of a driver's journal.
type line struct {
	at   time.Duration
	pid  int
	text string
}

func journal(t *testing.T, dir string) (lines []line) {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(dir, "journal"))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	for text := range strings.SplitSeq(strings.TrimSpace(string(content)), "\n") {
		part := strings.SplitN(text, " ", 3)
		if len(part) < 3 {
			continue
		}
		at, _ := strconv.ParseInt(part[0], 10, 64)
		pid, _ := strconv.Atoi(part[1])
		lines = append(lines, line{time.Duration(at), pid, part[2]})
	}
	return lines
}

// await waits for a line with the given text in the journal.
func await(t *testing.T, dir, text string) line {
	t.Helper()
	var found line
	eventually(t, text, func() bool {
		for _, l := range journal(t, dir) {
			if strings.HasPrefix(l.text, text) {
				found = l
				return true
			}
		}
		return false
	})
	return found
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	tick := time.NewTicker(2 * time.Millisecond)
	defer tick.Stop()
	limit := time.After(20 * time.Second)
	for !holds() {
		select {
		case <-tick.C:
		case <-limit:
			t.Fatalf("never: %s", what)
		}
	}
}

// soon receives from a channel, and fails the test after a while.
func soon[T any](t *testing.T, what string, from <-chan T) (got T) {
	t.Helper()
	select {
	case got = <-from:
	case <-time.After(20 * time.Second):
		t.Fatalf("never: %s", what)
	}
	return got
}

// gone reports whether a process has exited. A zombie has.
func gone(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return true
	}
	after := stat[bytes.LastIndexByte(stat, ')')+1:]
	return bytes.HasPrefix(after, []byte(" Z")) || bytes.HasPrefix(after, []byte(" X"))
}

func now(t *testing.T) time.Duration {
	t.Helper()
	at, err := driverhost.BootTime()
	if err != nil {
		t.Fatal(err)
	}
	return at
}

// endsInTime waits for a process to exit. It checks that this happened after the end of
// the lease and within K.
func endsInTime(t *testing.T, pid int, end time.Duration) {
	t.Helper()
	eventually(t, "the end of the process", func() bool { return gone(pid) })
	at := now(t) - end
	if at < 0 || at > killAfter/2+late {
		t.Errorf("the process ended %v after the lease, not within %v", at, killAfter/2+late)
	}
}

func TestCallsReachTheDriver(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d, lines := opened(t, config(dir, ""), leased(ample), nil)
	got, err := d.CreateVolume(t.Context(), driverhost.VolumeRequest{
		Token: driverhost.Token{Epoch: 3, Claim: 9}, Volume: driverhost.Volume{ID: "v", SizeGiB: 1},
	})
	if err != nil || *got.ProviderLocation != "v@3.9" {
		t.Errorf("create: %+v, %v", got, err)
	}
	v := driverhost.Volume{
		ID: "v", Name: "n", SizeGiB: 4, Replicated: true, ProviderID: "p", ProviderLocation: "l", ReplicationDriverData: "r",
		Type:     driverhost.VolumeType{ID: "t", Name: "gold", ExtraSpecs: map[string]string{"replication_enabled": "<is> True"}},
		Metadata: map[string]string{"k": "v"}, Multiattach: true, Status: "in-use",
	}
	snapshot := driverhost.SnapshotRequest{Token: driverhost.Token{Epoch: 3}, Snapshot: driverhost.Snapshot{
		ID: "s", Name: "sn", SizeGiB: 3, ProviderID: "sp", ProviderLocation: "sl", Volume: v,
	}}
	extend := driverhost.ExtendVolumeRequest{Token: driverhost.Token{Claim: 4}, Volume: v, NewSizeGiB: 5}
	if err := errors.Join(failure(d.ExtendVolume(t.Context(), extend)), failure(d.CreateSnapshot(t.Context(), snapshot)), d.DeleteSnapshot(t.Context(), snapshot)); err != nil {
		t.Error(err)
	}
	for _, from := range []driverhost.CopyRequest{
		{Token: driverhost.Token{Epoch: 3}, Volume: v, Source: &driverhost.Volume{ID: "source"}}, {Token: driverhost.Token{Epoch: 3}, Volume: v, Snapshot: &snapshot.Snapshot},
	} {
		if got, err := d.CreateVolumeFrom(t.Context(), from); err != nil || *got.ProviderLocation != "copy" {
			t.Errorf("copy: %+v, %v", got, err)
		}
		await(t, dir, said("copy", from))
	}
	for _, want := range []string{said("extend", extend), said("snapshot", snapshot), said("unsnapshot", snapshot)} {
		await(t, dir, want)
	}
	stats, err := d.Stats(t.Context())
	if err == nil || err.Error() != "half measured" || !stats.At.Equal(time.Unix(1, 2)) || len(stats.Targets) != 1 ||
		stats.Targets[0].Lag != -1 || stats.Targets[0].Error != "not \ufffd copied" || !stats.Targets[0].LastSync.IsZero() {
		t.Errorf("stats: %+v, %v", stats, err)
	}
	eventually(t, "the driver's log line with its level", func() bool {
		return strings.Contains(lines.String(), "[WARN]") && strings.Contains(lines.String(), "opened: site=default")
	})
	if err := d.Close(); err != nil {
		t.Error(err)
	}
	await(t, dir, "close")
}

func TestAdoptionReachesTheDriver(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d, _ := opened(t, config(dir, ""), leased(ample), nil)
	token, v := driverhost.Token{Epoch: 3, Claim: 9}, driverhost.Volume{ID: "v", Replicated: true}
	manage := driverhost.ManageVolumeRequest{Token: token, Volume: v, Reference: "lun"}
	if did, err := d.ManageVolume(t.Context(), manage); err != nil || did.SizeGiB != 3 || *did.ProviderID != "p" {
		t.Errorf("manage: %+v, %v", did, err)
	}
	unmanage := driverhost.VolumeRequest{Token: token, Volume: v}
	retype := driverhost.RetypeVolumeRequest{Token: token, Volume: v, Replicated: true, Snapshots: []driverhost.Snapshot{{ID: "a"}, {ID: "b"}}}
	if err := errors.Join(d.UnmanageVolume(t.Context(), unmanage), failure(d.RetypeVolume(t.Context(), retype))); err != nil {
		t.Error(err)
	}
	for _, want := range []string{said("manage", manage), said("unmanage", unmanage), said("retype", retype)} {
		await(t, dir, want)
	}
	const many = 12_000 // more than gRPC allows in a message by default
	all, err := d.ManageableVolumes(t.Context(), driverhost.ManageableRequest{After: "lun-", Limit: many, Known: []driverhost.Volume{{ID: "v1"}, {ID: "v2"}}})
	if err != nil || len(all) != many || all[many-1] != (driverhost.Manageable{Reference: fmt.Sprintf("lun-v1v2%0200d\ufffd", many-1), SizeGiB: 1, Unsafe: "busy"}) {
		t.Errorf("list: %d, %v", len(all), err)
	}
}

func TestConnectionsAndSitesReachTheDriver(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d, _ := opened(t, config(dir, ""), leased(ample), nil)
	want := driverhost.About{Name: "tested", Version: "1", Vendor: "us", Protocol: "iSCSI", Targets: []string{"site-b"}, Concurrency: 3}
	if got := d.About(); !reflect.DeepEqual(got, want) {
		t.Errorf("about: %+v, want %+v", got, want)
	}
	connect := driverhost.ConnectionRequest{
		Token: driverhost.Token{Epoch: 3}, Volume: driverhost.Volume{ID: "v"}, AttachmentID: "a", Connector: json.RawMessage(`{"host":"n"}`), ReadOnly: true,
	}
	info, err := d.InitializeConnection(t.Context(), connect)
	if err = errors.Join(err, d.TerminateConnection(t.Context(), connect)); err != nil || string(info) != `{"driver_volume_type":"iscsi"}` {
		t.Errorf("connection info %s, %v", info, err)
	}
	site := driverhost.SiteRequest{
		Token: driverhost.Token{Epoch: 4}, BackendID: "default", ActiveBackendID: "site-b", Identity: "s1", Volumes: []driverhost.Volume{{ID: "v"}},
	}
	left, err := d.ResyncSite(t.Context(), site)
	if err = errors.Join(err, d.CloseSite(t.Context(), site)); err != nil || left != (driverhost.Resync{Left: 2, Note: "copying"}) {
		t.Errorf("resync: %+v, %v", left, err)
	}
	for _, line := range []string{said("connect", connect), said("disconnect", connect), said("resync", site), said("close-site", site)} {
		await(t, dir, line)
	}
}

func TestCallIsRepeatedWhenTheDriverAsks(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d, _ := opened(t, config(dir, ""), leased(ample), nil)
	if err := create(t.Context(), d, "again"); err != nil {
		t.Error(err)
	}
	journal, err := os.ReadFile(filepath.Join(dir, "journal"))
	if err != nil || strings.Count(string(journal), "begin again") != 3 {
		t.Errorf("want 3 calls: %s, %v", journal, err)
	}
}

func TestErrorsKeepTheirMeaning(t *testing.T) {
	t.Parallel()
	d, _ := opened(t, config(t.TempDir(), ""), leased(ample), nil)
	err := create(t.Context(), d, "failing")
	if !errors.Is(err, driverhost.ErrFenced) || !errors.Is(err, driverhost.ErrBusy) || errors.Is(err, driverhost.ErrUnableToFailOver) {
		t.Errorf("create: %v", err)
	}
	if err == nil || !strings.Contains(err.Error(), "array says \ufffd") {
		t.Errorf("create: %v", err)
	}
	if update, err := d.CreateVolume(t.Context(), driverhost.VolumeRequest{Volume: driverhost.Volume{ID: "huge"}}); err != nil || len(*update.ReplicationDriverData) != 2<<20 {
		t.Errorf("an update of 2 MiB arrived with %d bytes: %v", len(*update.ReplicationDriverData), err)
	}
	_, err = d.Failover(t.Context(), driverhost.FailoverRequest{ID: "refused"})
	if !errors.Is(err, driverhost.ErrUnableToFailOver) || errors.Is(err, driverhost.ErrInvalidReplicationTarget) {
		t.Errorf("failover: %v", err)
	}
	_, err = d.Failover(t.Context(), driverhost.FailoverRequest{ID: "unreachable"})
	if !errors.Is(err, driverhost.ErrTargetUnreachable) || !errors.Is(err, driverhost.ErrNotBegun) || errors.Is(err, driverhost.ErrUnableToFailOver) {
		t.Errorf("failover to an unreachable target: %v", err)
	}
	_, err = d.Failover(t.Context(), driverhost.FailoverRequest{ID: "not begun"})
	if !errors.Is(err, driverhost.ErrNotBegun) || !errors.Is(err, driverhost.ErrFenced) || errors.Is(err, driverhost.ErrTargetUnreachable) {
		t.Errorf("failover that did not begin: %v", err)
	}
	if err := create(t.Context(), d, "v"); err != nil {
		t.Errorf("after failures: %v", err)
	}
}

func TestCapabilitiesAreThoseOfTheDriver(t *testing.T) {
	t.Parallel()
	for options, want := range map[string]driverhost.Capabilities{
		"":                {Failover: true, Demote: true, Copy: true},
		`, "lacks": true`: {},
	} {
		if d, _ := opened(t, config(t.TempDir(), options), leased(ample), nil); d.Capabilities() != want {
			t.Errorf("with options %q: got %+v, want %+v", options, d.Capabilities(), want)
		}
	}
}

//race:slow Its messages are large.
func TestManyVolumes(t *testing.T) {
	t.Parallel()
	d, _ := opened(t, config(t.TempDir(), ""), leased(ample), nil)
	req := driverhost.FailoverRequest{ID: "f", From: "default", Target: "site-b"}
	for i := range 100_000 {
		v := driverhost.Volume{ID: strconv.Itoa(i), Name: "fails", SizeGiB: 1, Replicated: true}
		if i%10_000 == 0 {
			v.ReplicationDriverData = strings.Repeat("d", 900_000)
		}
		req.Volumes = append(req.Volumes, v)
	}
	got, err := d.Failover(t.Context(), req)
	if err != nil || len(got.Volumes) != len(req.Volumes) {
		t.Fatalf("%d results for %d volumes: %v", len(got.Volumes), len(req.Volumes), err)
	}
	for i, r := range got.Volumes {
		if r.VolumeID != req.Volumes[i].ID || !r.Failed || *r.ProviderLocation != req.Volumes[i].ReplicationDriverData {
			t.Fatalf("result %d is of %s, failed %v", i, r.VolumeID, r.Failed)
		}
	}
	if got, err = d.Failover(t.Context(), driverhost.FailoverRequest{ID: "nothing", Volumes: req.Volumes}); err != nil || len(got.Volumes) != 0 {
		t.Errorf("no results: %d, %v", len(got.Volumes), err)
	}
	if err := d.Demote(t.Context(), driverhost.DemoteRequest{ID: "f", Volumes: req.Volumes}); err != nil {
		t.Error(err)
	}
}

// A cancelled call counts as running until the driver has answered.
func TestCancelledCallEndsWhenTheDriverHasAnswered(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d, _ := opened(t, config(dir, ""), leased(ample), nil)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- create(ctx, d, "late") }()
	await(t, dir, "begin late")
	cancel()
	if err := <-ended; err == nil {
		t.Error("the call has succeeded")
	}
	await(t, dir, "cancelled")
	last := journal(t, dir)
	if text := last[len(last)-1].text; text != "end late" {
		t.Errorf("the call has ended, and the last line of the driver's journal is %q", text)
	}
}

// The agent keeps errors in the replicated state, where every operator reads them.
func TestErrorsHaveNoSecretsOfTheOptions(t *testing.T) {
	t.Parallel()
	const secret = "correct horse"
	cfg := config(t.TempDir(), fmt.Sprintf(`, "password": %q`, secret))
	d, _ := opened(t, cfg, leased(ample), nil)
	if err := create(t.Context(), d, "says login with "+secret+" failed"); err == nil || err.Error() != "login with *** failed" {
		t.Errorf("create: %v", err)
	}
	out, err := d.Failover(t.Context(), driverhost.FailoverRequest{Volumes: []driverhost.Volume{{ID: "v", Name: secret, ReplicationDriverData: secret}}})
	if err != nil || out.Volumes[0].Error != "***" || *out.Volumes[0].ProviderLocation != secret {
		t.Errorf("failover: %+v, %v", out, err)
	}
	cfg = config(t.TempDir(), fmt.Sprintf(`, "community": %q, "refuse": "no %s"`, secret, secret))
	cfg.Secret = []string{"community"}
	open, err := process.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if _, err = open(t.Context(), request(leased(ample), nil, hclog.NewNullLogger())); err == nil || strings.Contains(err.Error(), secret) {
		t.Errorf("open: %v", err)
	}
}
