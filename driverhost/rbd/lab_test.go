//go:build ceph

package rbd_test

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"
	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd"
)

const target = "site-b"

// executorEnv makes the test binary a process that makes one Failover call.
const executorEnv = "LOCKSTEP_TEST_EXECUTOR"

func TestMain(m *testing.M) {
	connection, asked := os.LookupEnv("LOCKSTEP_CONNECTION")
	var err error
	switch {
	case os.Getenv(executorEnv) != "":
		err = execute(context.Background())
	case os.Getenv(serverEnv) != "":
		err = keepWriting(os.Getenv(serverEnv), os.Args[1], os.Args[2])
	case os.Getenv(sequenceWriterEnv) != "":
		err = writeSequence(os.Getenv(sequenceWriterEnv), os.Args[1], os.Args[2], os.Args[3])
	case asked:
		err = serveKit(context.Background(), os.Getenv("LOCKSTEP_CEPH"), connection, os.Args[1:])
	default:
		os.Exit(m.Run())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func execute(ctx context.Context) error {
	var req driverhost.FailoverRequest
	if err := json.Unmarshal([]byte(os.Getenv(executorEnv)), &req); err != nil {
		return err
	}
	d, err := open(ctx, os.Getenv("LOCKSTEP_CEPH"), req.From, "")
	if err != nil {
		return err
	}
	_, err = d.Failover(ctx, req)
	return err
}

func open(ctx context.Context, dir, active, more string) (*rbd.Driver, error) {
	cfg, err := rbd.ParseConfig(options(dir, more))
	if err != nil {
		return nil, err
	}
	return rbd.Open(ctx, cfg, driverhost.OpenRequest{
		Node: "node1", Host: "node1@ceph", ActiveBackendID: active,
		Logger: hclog.New(&hclog.LoggerOptions{Output: os.Stderr, Level: hclog.Debug}),
	})
}

func options(dir, more string) []byte {
	site := func(name string) string {
		return fmt.Sprintf(`{"conf": %q, "keyring": %q, "user": "lockstep", "pool": "volumes"}`,
			filepath.Join(dir, name, "ceph.conf"), filepath.Join(dir, name, "lockstep.keyring"))
	}
	return fmt.Appendf(nil, `{"sites": {"default": %s, "site-b": %s}%s}`, site("a"), site("b"), more)
}

// lab is the two clusters that scripts/testenv/ceph has started.
type lab struct {
	testing.TB

	dir   string
	epoch uint64
}

func newLab(t testing.TB) *lab {
	t.Helper()
	dir := os.Getenv("LOCKSTEP_CEPH")
	if dir == "" {
		t.Fatal("no clusters: run make ceph")
	}
	l := &lab{TB: t, dir: dir, epoch: uint64(time.Now().UnixNano())}
	for _, site := range []string{"a", "b"} { // the daemons may hang after what an earlier test did
		l.control("mirror " + site)
	}
	return l
}

// token returns a greater token than all earlier ones, also of earlier tests.
func (l *lab) token() driverhost.Token {
	l.epoch++
	return driverhost.Token{Epoch: l.epoch, Claim: 1}
}

// control kills or starts a site.
func (l *lab) control(request string) {
	l.Helper()
	begin := time.Now()
	if err := control(l.Context(), l.dir, request); err != nil {
		l.Fatal(err)
	}
	l.Logf("%s: %.1f s", request, time.Since(begin).Seconds())
}

// stall stops a daemon of a site for a while, and returns what lets it continue sooner.
func (l *lab) stall(site, daemon string, duration time.Duration) (end func()) {
	l.Helper()
	l.control("stop " + site + " " + daemon)
	resume := sync.OnceFunc(func() {
		if err := control(context.WithoutCancel(l.Context()), l.dir, "continue "+site+" "+daemon); err != nil {
			l.Error(err)
		}
	})
	timer := time.AfterFunc(duration, resume)
	return func() { timer.Stop(); resume() }
}

func control(ctx context.Context, dir, request string) error {
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", filepath.Join(dir, "control"))
	if err != nil {
		return err
	}
	defer conn.Close()
	var answer string
	if _, err = conn.Write([]byte(request + "\n")); err == nil {
		answer, err = bufio.NewReader(conn).ReadString('\n')
	}
	if err == nil && answer != "ok\n" {
		err = errors.New(strings.TrimSpace(answer))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", request, err)
	}
	return nil
}

func (l *lab) driver(active string) *rbd.Driver { return l.driverWith(active, "") }

func (l *lab) driverWith(active, options string) *rbd.Driver {
	l.Helper()
	d, err := open(l.Context(), l.dir, active, options)
	if err != nil {
		l.Fatal(err)
	}
	l.Cleanup(func() { _ = d.Close() })
	return d
}

// client returns the pool of a site as a user of volumes sees it.
func (l *lab) client(site string) *rados.IOContext {
	l.Helper()
	_, io := l.connection(site)
	return io
}

func (l *lab) connection(site string) (*rados.Conn, *rados.IOContext) {
	l.Helper()
	conn, io, err := connect(filepath.Join(l.dir, site))
	if err != nil {
		l.Fatal(err)
	}
	l.Cleanup(conn.Shutdown)
	return conn, io
}

// connect connects to the pool of the site in a folder.
func connect(dir string) (conn *rados.Conn, io *rados.IOContext, err error) {
	if conn, err = rados.NewConnWithUser("admin"); err != nil {
		return nil, nil, err
	}
	if err = conn.ReadConfigFile(filepath.Join(dir, "ceph.conf")); err == nil {
		err = conn.Connect()
	}
	if err == nil {
		io, err = conn.OpenIOContext("volumes")
	}
	return conn, io, err
}

func volumes(n int) []driverhost.Volume {
	all := make([]driverhost.Volume, n)
	for i := range all {
		all[i] = driverhost.Volume{ID: uuid.NewString(), SizeGiB: 1, Replicated: true}
	}
	return all
}

func (l *lab) create(d *rbd.Driver, token driverhost.Token, all []driverhost.Volume) {
	l.Helper()
	begin := time.Now()
	for _, v := range all {
		if _, err := d.CreateVolume(l.Context(), driverhost.VolumeRequest{Token: token, Volume: v}); err != nil {
			l.Fatal(err)
		}
	}
	l.Logf("created %d volumes: %.1f s", len(all), time.Since(begin).Seconds())
}

func imageName(v driverhost.Volume) string {
	if v.Disk || v.ID == "" {
		return v.Name
	}
	return "volume-" + v.ID
}

// written is how much of each volume the tests write, at its begin.
const written = 1 << 20

// write writes the text all over the begin of a volume.
func write(io *rados.IOContext, v driverhost.Volume, text string) error {
	image, err := ceph.OpenImage(io, imageName(v), ceph.NoSnapshot)
	if err != nil {
		return err
	}
	defer image.Close()
	data := bytes.Repeat([]byte(text+v.ID), written/len(text+v.ID)+1)[:written]
	if _, err := image.WriteAt(data, 0); err != nil {
		return err
	}
	return image.Flush()
}

// sum returns a checksum of what write has written.
func sum(io *rados.IOContext, v driverhost.Volume) (string, error) {
	image, err := ceph.OpenImageReadOnly(io, imageName(v), ceph.NoSnapshot)
	if err != nil {
		return "", err
	}
	defer image.Close()
	data := make([]byte, written)
	if _, err := image.ReadAt(data, 0); err != nil {
		return "", err
	}
	return fmt.Sprintf("%x", sha256.Sum256(data)), nil
}

func (l *lab) writeAll(io *rados.IOContext, all []driverhost.Volume, text string) {
	l.Helper()
	for _, v := range all {
		if err := write(io, v, text); err != nil {
			l.Errorf("write volume %s: %v", v.ID, err)
		}
	}
}

func (l *lab) sums(io *rados.IOContext, all []driverhost.Volume) string {
	l.Helper()
	var sums []string
	for _, v := range all {
		s, err := sum(io, v)
		if err != nil {
			s = err.Error()
		}
		sums = append(sums, s)
	}
	return strings.Join(sums, "\n")
}

// wholeKey is the metadata that arrives at the end of an image's first copy.
const wholeKey = "lockstep.whole"

// replicated waits until a site has the data.
func (l *lab) replicated(io *rados.IOContext, all []driverhost.Volume, want string) {
	l.Helper()
	l.eventually(2*time.Minute+time.Duration(len(all))*time.Second, "replicated", func() error {
		if got := l.sums(io, all); got != want {
			return fmt.Errorf("got\n%s\nwant\n%s", got, want)
		}
		return onAll(io, all, func(i *ceph.Image) error { _, err := i.GetMetadata(wholeKey); return err })
	})
}

// eventually waits until holds returns no error. It asks less often as time passes, because the
// questions take processor time from Ceph.
func (l *lab) eventually(within time.Duration, what string, holds func() error) {
	l.Helper()
	begin := time.Now()
	for {
		err := holds()
		if err == nil {
			l.Logf("%s: %.1f s", what, time.Since(begin).Seconds())
			return
		}
		if time.Since(begin) > within {
			l.Fatalf("%s: not within %v: %v", what, within, err)
		}
		time.Sleep(min(max(time.Since(begin)/20, 50*time.Millisecond), time.Second))
	}
}

// killExecutor starts a process that fails over, and kills it when it has promoted an
// image.
func (l *lab) killExecutor(req driverhost.FailoverRequest) {
	l.Helper()
	raw, err := json.Marshal(req)
	if err != nil {
		l.Fatal(err)
	}
	cmd := exec.CommandContext(l.Context(), os.Args[0])
	cmd.Env = append(os.Environ(), executorEnv+"="+string(raw))
	out, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		l.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		l.Log(lines.Text())
		if strings.Contains(lines.Text(), "promoted") {
			_ = cmd.Process.Kill()
		}
	}
	if err := cmd.Wait(); cmd.ProcessState.Exited() {
		l.Fatalf("the executor ended by itself: %v", err)
	}
}

// patient repeats a call for as long as the driver asks for that, as the agent does.
func patient(call func() error) error {
	for {
		err := call()
		pause, again := driverhost.RetryDelay(err)
		if !again {
			return err
		}
		time.Sleep(pause)
	}
}

// failOver makes a Failover call, and fails the test for each volume that did not fail over.
func (l *lab) failOver(d *rbd.Driver, req driverhost.FailoverRequest, old driverhost.OldSite) {
	l.Helper()
	var result driverhost.FailoverResult
	err := patient(func() (err error) {
		result, err = d.Failover(l.Context(), req)
		return err
	})
	if result.OldSite != old {
		l.Errorf("the old site is %q, want %q", result.OldSite, old)
	}
	for _, v := range result.Volumes {
		if v.Failed {
			err = errors.Join(err, fmt.Errorf("volume %s: %s", v.VolumeID, v.Error))
		}
	}
	if err != nil {
		l.Fatal(err)
	}
}
