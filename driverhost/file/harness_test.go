package file_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
	"github.com/lockstep-storage/lockstep/driverhost/internal/testkit"
)

const (
	primary   = file.Primary
	secondary = "site-b"
	third     = "site-c"

	block = file.MinBlockSize
	gib   = 1 << 30
)

// backend is a set of sites in a temporary directory.
type backend struct {
	t   testing.TB
	cfg file.Config
}

// newBackend creates a backend with the primary and the given targets. Rounds of
// replication follow each other almost without a pause.
func newBackend(t testing.TB, targets ...string) *backend {
	t.Helper()
	return backendIn(t, t.TempDir(), targets)
}

// newBackendInMemory is a cheaper newBackend, for a test with many cases. The driver does not
// trust the times of files there, so it does not suit a test of how changes are found.
func newBackendInMemory(t testing.TB, targets ...string) *backend {
	t.Helper()
	return backendIn(t, testkit.MemoryDir(t), targets)
}

func backendIn(t testing.TB, dir string, targets []string) *backend {
	cfg := file.DefaultConfig()
	cfg.ReplicationInterval = 50 * time.Millisecond
	cfg.BlockSize = block
	cfg.Sites = map[string]string{}
	for _, id := range append(targets, primary) {
		cfg.Sites[id] = filepath.Join(dir, id)
	}
	return &backend{t: t, cfg: cfg}
}

// open starts the driver of a member that was told the site active.
func (b *backend) open(node, active string) *file.Driver {
	b.t.Helper()
	d, err := file.Open(b.t.Context(), b.cfg, driverhost.OpenRequest{Node: node, Host: node + "@files", ActiveBackendID: active})
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() {
		if err := d.Close(); err != nil {
			b.t.Error(err)
		}
	})
	return d
}

func (b *backend) path(site string, elem ...string) string {
	return filepath.Join(append([]string{b.cfg.Sites[site]}, elem...)...)
}

func (b *backend) volume(site, id string) string { return b.path(site, "volumes", "volume-"+id) }

func (b *backend) replica(site, id string) string { return b.path(site, "replicas", "volume-"+id) }

// journal returns the lines of a site's journal for one call, or all lines if call is
// empty.
func (b *backend) journal(site, call string) []file.JournalEntry {
	b.t.Helper()
	all, err := file.ReadJournal(b.path(site, "journal"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		b.t.Fatal(err)
	}
	var out []file.JournalEntry
	for _, e := range all {
		if call == "" || e.Call == call {
			out = append(out, e)
		}
	}
	return out
}

// away is vanish between two rounds. A round that is under way would keep the files that it has
// open, and could copy what a test writes to the lost site.
func (b *backend) away(site string) (back func()) {
	b.t.Helper()
	for id := range b.cfg.Sites {
		if path := b.path(id, "replication"); failure(os.Stat(path)) == nil {
			defer b.lock(path)()
		}
	}
	return b.vanish(site)
}

// vanish removes a site's directory, and returns a function that brings it back.
func (b *backend) vanish(site string) (back func()) {
	b.t.Helper()
	dir := b.cfg.Sites[site]
	must(b.t, os.Rename(dir, dir+"-away"))
	return func() { must(b.t, os.Rename(dir+"-away", dir)) }
}

// lock waits for a lock of the driver, and returns the function that frees it.
func (b *backend) lock(path string) (free func()) {
	b.t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	must(b.t, err)
	must(b.t, syscall.Flock(int(f.Fd()), syscall.LOCK_EX))
	return func() { must(b.t, errors.Join(syscall.Flock(int(f.Fd()), syscall.LOCK_UN), f.Close())) }
}

// setRole gives a site the state in which a crash during a promotion leaves it.
func (b *backend) setRole(site, role string) {
	b.t.Helper()
	data, err := os.ReadFile(b.path(site, "token"))
	must(b.t, err)
	text := strings.Replace(string(data), `"role":"active"`, `"role":"`+role+`"`, 1)
	must(b.t, os.WriteFile(b.path(site, "token"), []byte(text), 0o600))
}

// failure returns only the error of a call.
func failure[T any](_ T, err error) error { return err }

func epoch(n uint64) driverhost.Token { return driverhost.Token{Epoch: n, Claim: 100 * (n - 1)} }

func replicated(id string) driverhost.Volume {
	return driverhost.Volume{ID: id, SizeGiB: 1, Replicated: true}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantErr(t testing.TB, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got %v, want %v", err, want)
	}
}

func create(t testing.TB, d *file.Driver, token driverhost.Token, v driverhost.Volume) {
	t.Helper()
	_, err := d.CreateVolume(t.Context(), driverhost.VolumeRequest{Token: token, Volume: v})
	must(t, err)
}

// failover makes a forced failover from the primary, or reopens the primary.
func failover(ctx context.Context, d *file.Driver, token driverhost.Token, target string, vs ...driverhost.Volume) (driverhost.FailoverResult, error) {
	return d.Failover(ctx, driverhost.FailoverRequest{Token: token, ID: "f", From: primary, Target: target, Volumes: vs})
}

// planned makes a switchover as its executor does.
func planned(ctx context.Context, d *file.Driver, token driverhost.Token, from, target string, vs ...driverhost.Volume) (driverhost.FailoverResult, error) {
	err := d.Demote(ctx, driverhost.DemoteRequest{Token: token, ID: "p", From: from, Target: target, Volumes: vs})
	if err != nil {
		return driverhost.FailoverResult{}, err
	}
	return d.Failover(ctx, driverhost.FailoverRequest{
		Token: token, ID: "p", From: from, Target: target, Planned: true, Volumes: vs,
	})
}

// reopen reopens a site after a refused switchover, as the executor does.
func reopen(ctx context.Context, d *file.Driver, token driverhost.Token, old, target string, vs ...driverhost.Volume) (driverhost.FailoverResult, error) {
	return d.Failover(ctx, driverhost.FailoverRequest{Token: token, ID: "p", From: target, Target: old, Volumes: vs})
}

func use(t testing.TB, site string, token driverhost.Token, ds ...*file.Driver) {
	t.Helper()
	for _, d := range ds {
		must(t, d.FailoverCompleted(t.Context(), driverhost.FailoverCompletedRequest{Token: token, ActiveBackendID: site}))
	}
}

func noneFailed(t testing.TB, res driverhost.FailoverResult, err error) {
	t.Helper()
	must(t, err)
	for _, v := range res.Volumes {
		if v.Failed {
			t.Fatalf("volume %s: %s", v.VolumeID, v.Error)
		}
	}
}

// eventually waits for a condition that other goroutines fulfil.
func eventually(t testing.TB, what string, cond func() bool) {
	t.Helper()
	deadline := time.NewTimer(30 * time.Second)
	defer deadline.Stop()
	// A condition may read a whole journal. Without growing pauses, that starves its writers.
	for pause := time.Millisecond; !cond(); pause = min(2*pause, 50*time.Millisecond) {
		select {
		case <-time.After(pause):
		case <-deadline.C:
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

// synced waits until a round of replication to the site is complete that started after
// this call.
func (b *backend) synced(d *file.Driver, site string) {
	b.t.Helper()
	start := time.Now()
	eventually(b.t, site+" is in sync", func() bool {
		stats, err := d.Stats(b.t.Context())
		must(b.t, err)
		for _, s := range stats.Targets {
			if s.BackendID == site {
				return s.LastSync.After(start)
			}
		}
		return false
	})
}

// write writes bytes to a file at an offset, as the user of a volume does.
func write(t testing.TB, path string, offset int64, data []byte) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	must(t, err)
	_, err = f.WriteAt(data, offset)
	must(t, errors.Join(err, f.Close()))
}

// pattern returns a block of recognisable bytes.
func pattern(seed byte) []byte {
	data := make([]byte, block)
	for i := range data {
		data[i] = seed + byte(i%251) + 1
	}
	return data
}

// head returns the size of a file, and the checksum of its first MiB. The volumes in the
// tests are 1 GiB of hole with little data.
func head(t testing.TB, path string) (sum [sha256.Size]byte, size int64) {
	t.Helper()
	f, err := os.Open(path)
	must(t, err)
	data := make([]byte, 1<<20)
	_, err = f.ReadAt(data, 0)
	must(t, err)
	fi, err := f.Stat()
	must(t, errors.Join(err, f.Close()))
	return sha256.Sum256(data), fi.Size()
}

func same(t testing.TB, a, b string) {
	t.Helper()
	sumA, sizeA := head(t, a)
	sumB, sizeB := head(t, b)
	if sumA != sumB || sizeA != sizeB {
		t.Fatalf("%s (%d bytes, %x) differs from %s (%d bytes, %x)", a, sizeA, sumA[:4], b, sizeB, sumB[:4])
	}
}

func missing(t testing.TB, path string) {
	t.Helper()
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("%s exists (%v)", path, err)
	}
}

// readBlock reads one block of a file.
func readBlock(t testing.TB, path string, index int64) []byte {
	t.Helper()
	f, err := os.Open(path)
	must(t, err)
	data := make([]byte, block)
	_, err = f.ReadAt(data, index*block)
	must(t, errors.Join(err, f.Close()))
	return data
}

func mode(t testing.TB, path string) fs.FileMode {
	t.Helper()
	fi, err := os.Stat(path)
	must(t, err)
	return fi.Mode().Perm()
}
