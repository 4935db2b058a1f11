package keep_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/cespare/xxhash/v2"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

const (
	farCluster = "far@files"
	farHost    = "far1@files"
	movedID    = "00000000-0000-4000-8000-000000000001"
	copyID     = "00000000-0000-4000-8000-000000000002"
	// lastBlock lies in another span than the number, so a job can stop between them.
	lastBlock = 1<<30 - 4096
)

// migration is a simulation in which one volume moves to a cluster on another node.
type migration struct {
	*simulation

	storages map[string]*storage // by cluster
	request  fsm.MigrateVolume
	first    uint64 // the index of the request
}

func beginMigration(t *testing.T, near, far *storage, from, to string, flaw func([]byte) error) *migration {
	t.Helper()
	m := &migration{simulation: simulate(t, near, 1), storages: map[string]*storage{cluster: near, farCluster: far}}
	m.reboot(func() {
		m.far, m.flaw = new(m.cfg), flaw
		m.far.Sites = far.paths()
	})
	m.must(fsm.CreateVolume{Volume: fsm.Volume{ID: movedID, Size: 1, VolumeType: from, Replicated: from == "replicated"}})
	m.replicate()
	f, err := os.OpenFile(m.volume().ProviderLocation, os.O_WRONLY, 0)
	if err == nil {
		_, err = f.WriteAt([]byte("end"), lastBlock)
	}
	if err := errors.Join(err, putNumber(f, 42), f.Close()); err != nil {
		t.Fatal(err)
	}
	m.replicate()
	m.first = m.state().Index() + 1
	m.request = fsm.MigrateVolume{ID: movedID, CopyID: copyID, Type: to, Host: farHost}
	return m
}

func (m *migration) must(cmd fsm.Command) {
	m.t.Helper()
	if _, err := m.do(cmd); err != nil {
		m.t.Fatalf("%T: %v", cmd, err)
	}
}

func (m *migration) volume() fsm.Volume {
	v, _ := m.state().Volume(movedID)
	return v
}

func (m *migration) rest(rounds int) {
	for range rounds {
		m.replicate()
	}
}

// ends checks that the volume is whole at each site that must have it, and that no site has anything else.
func (m *migration) ends() fsm.Volume {
	m.t.Helper()
	m.rest(5)
	v := m.volume()
	if left := slices.Collect(m.state().InternalVolumes()); v.Status != fsm.StatusAvailable || left != nil {
		m.t.Fatalf("the volume is %+v, beside %+v", v, left)
	}
	found := slices.Concat(m.storages[cluster].copies(), m.storages[farCluster].copies())
	found = slices.DeleteFunc(found, func(c copyOf) bool { return strings.Contains(c.path, "/diverged/") }) // the operator decides
	for _, c := range found {
		if !strings.HasSuffix(c.path, cmp.Or(v.NameID, v.ID)) || c.number != 42 || lastBytes(c.path) != "end" {
			m.t.Errorf("the volume is %s, and%v", v.ProviderLocation, c)
		}
	}
	if want := map[bool]int{false: 1, true: len(sites())}[v.Replicated]; len(found) != want {
		m.t.Errorf("want %d copies, got%v", want, found)
	}
	return v
}

func lastBytes(path string) string {
	f, _ := os.Open(path) // the read fails then
	defer f.Close()
	last := make([]byte, len("end"))
	_, _ = f.ReadAt(last, lastBlock) // zeros are wrong too
	return string(last)
}

// visit fails a cluster over, and later back.
func (m *migration) visit(name string, mode fsm.Mode, resume func()) {
	m.must(fsm.RequestFailover{ID: "there", Cluster: name, Target: "site-b", Mode: mode})
	resume()
	m.rest(3)
	m.must(fsm.RequestFailover{ID: "back", Cluster: name, Target: "default", Mode: fsm.Planned})
}

func TestSimulatedMigrations(t *testing.T) {
	t.Parallel()
	for seed := *first; seed < *first+*histories; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			near, far, dice := storageIn(t, "/dev/shm"), storageIn(t, "/dev/shm"), rand.New(rand.NewPCG(seed, 21))
			either := func(a, b string) string { return []string{a, b}[dice.IntN(2)] }
			synctest.Test(t, func(t *testing.T) {
				m := beginMigration(t, near, far, either("plain", "replicated"), either("plain", "replicated"), nil)
				defer func() { m.stop() }()
				resume := m.pauseAt(m.first + dice.Uint64N(20))
				m.must(m.request)
				m.rest(2 * dice.IntN(2))
				synctest.Wait()
				switch seed % 4 {
				case 0:
					m.reboot(resume)
				case 1:
					_, _ = m.do(fsm.SteerJob{Operation: m.first, Cancel: true}) // it may have ended
					resume()
				default:
					m.visit(either(cluster, farCluster), fsm.Mode(either(string(fsm.Planned), string(fsm.Forced))), resume)
				}
				if v := m.ends(); seed%4 == 0 && v.Cluster != farCluster {
					t.Errorf("a crash has ended the migration: %s", explain.Refusal(m.state().VolumeProblem(v.ID)))
				}
			})
		})
	}
}

func TestAMigrationToAFlawedStorageChangesNothing(t *testing.T) {
	t.Parallel()
	for cause, flaw := range map[fsm.Reason]func([]byte) error{
		fsm.CopyDiffers: func(data []byte) error { data[len(data)/2]++; return nil },
		fsm.StorageFull: func([]byte) error { return syscall.ENOSPC },
	} {
		near, far := storageIn(t, "/dev/shm"), storageIn(t, "/dev/shm")
		synctest.Test(t, func(t *testing.T) {
			m := beginMigration(t, near, far, "plain", "plain", flaw)
			defer m.stop()
			m.must(m.request)
			if v := m.ends(); v.Cluster != cluster || m.state().VolumeProblem(v.ID).Cause.Reason != cause {
				t.Errorf("the volume is in %s: %s", v.Cluster, explain.Refusal(m.state().VolumeProblem(v.ID)))
			}
		})
	}
}

func TestAMigrationWaitsForItsReplica(t *testing.T) {
	t.Parallel()
	near, far := storageIn(t, "/dev/shm"), storageIn(t, "/dev/shm")
	synctest.Test(t, func(t *testing.T) {
		m := beginMigration(t, near, far, "plain", "replicated", nil)
		defer m.stop()
		lost := errors.Join(far.lose("site-b"), far.lose("site-c"))
		m.must(m.request)
		m.rest(3)
		meanwhile := m.volume().Cluster
		if err := errors.Join(lost, far.find("site-b"), far.find("site-c")); err != nil || meanwhile != cluster || m.ends().Cluster != farCluster {
			t.Errorf("the volume was in %s without a replica, and is in %s with one: %v", meanwhile, m.volume().Cluster, err)
		}
	})
}

// pauseAt holds the leader and the members up once the log has an index.
func (d *simulation) pauseAt(index uint64) (resume func()) {
	resumed := make(chan struct{})
	d.ViewFor("", func(*fsm.State) { d.paused, d.resumed = index, resumed })
	return func() { close(resumed) }
}

// sourcePeers lets the far node read from the first.
type sourcePeers struct{ *worker.Host }

func (l sourcePeers) Extents(ctx context.Context, _ string, req worker.SourceRequest) ([]driverhost.Extent, error) {
	return l.SourceExtents(ctx, req)
}

func (l sourcePeers) Sum(ctx context.Context, _ string, req worker.SourceRequest) (uint64, error) {
	return l.ChecksumSource(ctx, req)
}

func (l sourcePeers) Read(ctx context.Context, _ string, req worker.SourceRequest, into []byte) error {
	return l.ReadSource(ctx, req, into)
}

// SumBlocks is what the protocol adds to a real process.
func (p *process) SumBlocks(ctx context.Context, req driverhost.BlocksRequest) (uint64, error) {
	data := make([]byte, req.Length)
	err := p.ReadBlocks(ctx, req, data)
	return xxhash.Sum64(data), err
}

// WriteBlocks lets the storage have a flaw.
func (p *process) WriteBlocks(ctx context.Context, req driverhost.BlocksRequest, data []byte) error {
	if p.d.flaw != nil {
		if err := p.d.flaw(data); err != nil {
			return err
		}
	}
	return p.Driver.WriteBlocks(ctx, req, data)
}
