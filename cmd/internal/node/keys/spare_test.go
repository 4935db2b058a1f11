package keys_test

import (
	"context"
	"io"
	"net/http"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/keys"
	"github.com/lockstep-storage/lockstep/fsm"
)

// sparingLeader is a leader whose Barbican has a project for the nodes.
type sparingLeader struct {
	purgingLeader

	mu      sync.Mutex
	names   map[string]string // of the nodes' secrets, by id
	stored  int
	outage  error
	noReply bool // to the next secret that is stored

	broken   string // a name for which each search fails
	failures int
}

func (l *sparingLeader) Find(_ context.Context, name string) (ids []string, _ error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if name == l.broken {
		l.failures++
		return nil, io.EOF
	}
	for id, has := range l.names {
		if has == name {
			ids = append(ids, id)
		}
	}
	return ids, l.outage
}

func (l *sparingLeader) StoreNamed(_ context.Context, token, name string, _ []byte) (string, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if token != "" {
		return "", &api.BarbicanRefusal{Status: http.StatusForbidden}
	}
	l.stored++
	id := "spare" + strconv.Itoa(l.stored)
	l.names[id] = name
	if l.noReply {
		l.noReply = false
		return "", io.EOF
	}
	return id, nil
}

func (l *sparingLeader) Delete(_ context.Context, _, id string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.names, id)
	return nil
}

// lead runs a new leader for a minute, and returns how many secrets the nodes have then.
func (l *sparingLeader) lead(t *testing.T) int {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	k := keys.New(l, l.state.Load, hclog.NewNullLogger())
	var loops sync.WaitGroup
	loops.Go(func() { _ = k.KeepSpares(ctx, l) })
	loops.Go(func() { _ = k.DeletePurgedKeys(ctx, l) })
	loops.Wait()
	return len(l.names)
}

// backUp lets a new schedule make a backup of the volume v. Both get the same name.
func (l *sparingLeader) backUp(t *testing.T, name string) {
	t.Helper()
	l.after(t, fsm.SetBackupSchedule{Schedule: fsm.BackupSchedule{Name: name, VolumeID: "v", Every: time.Hour, Keep: 1, FullEvery: 1}},
		fsm.StartScheduledBackup{Schedule: name, VolumeID: "v", BackupID: name})
	l.after(t, l.end(""))
}

func newSparingLeader(t *testing.T) *sparingLeader {
	t.Helper()
	l := &sparingLeader{names: map[string]string{}}
	l.state.Store(fsm.NewState())
	l.after(t, fsm.FinalizeFormat{Format: fsm.Format}, fsm.RegisterService{Host: "n@b", Node: "n"},
		fsm.ReportAbilities{Host: "n@b", Abilities: fsm.Abilities{Blocks: true, Stores: []fsm.BackupStore{{Name: "s"}}}},
		fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "t", Encryption: fsm.Encryption{ID: "e"}}},
		fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: "n@b", VolumeType: "t", KeyID: "key"}})
	l.after(t, l.end(""))
	return l
}

func TestASpareLastsAsLongAsTheScheduledBackupsOfItsKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newSparingLeader(t)
		expect := func(when string, want int) {
			t.Helper()
			if got := l.lead(t); got != want {
				t.Errorf("%s, there are %d spares, want %d", when, got, want)
			}
		}
		expect("without a backup", 0)
		l.backUp(t, "first")
		l.backUp(t, "second")
		l.outage = io.EOF
		expect("while Barbican is down", 0)
		l.outage = nil
		l.noReply = true
		expect("after a lost answer", 1)

		// A deployment that has lost its state does not know the backups yet.
		known := l.state.Swap(fsm.NewState())
		expect("with an empty state", 1)
		l.state.Store(known)

		l.after(t, fsm.DeleteVolumeBackup{ID: "first"})
		l.after(t, l.end(""))
		expect("with one backup left", 1)
		l.after(t, fsm.DeleteVolumeBackup{ID: "second"})
		l.after(t, l.end(""))
		expect("after the last backup", 0)
	})
}

func TestAQueuedSpareStaysIfABackupNeedsIt(t *testing.T) {
	t.Parallel()
	for name, then := range map[string][]fsm.Command{"new": nil, "forgotten": {fsm.DeleteVolumeBackup{ID: "second", Forget: true}}} {
		synctest.Test(t, func(t *testing.T) {
			l := newSparingLeader(t)
			l.backUp(t, "first")
			l.lead(t)
			l.after(t, fsm.DeleteVolumeBackup{ID: "first"})
			l.after(t, l.end(""))
			l.backUp(t, "second")
			l.after(t, then...)
			if l.lead(t) != 1 || l.stored != 1 {
				t.Errorf("with a %s backup, got the spares %v", name, l.names)
			}
		})
	}
}

func TestAKeyThatKeepsFailingHoldsUpNoOtherSpare(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newSparingLeader(t)
		l.backUp(t, "first")
		l.after(t, fsm.CreateVolume{Volume: fsm.Volume{ID: "w", Size: 1, Host: "n@b", VolumeType: "t", KeyID: "newer"}})
		l.after(t, l.end(""), fsm.SetBackupSchedule{Schedule: fsm.BackupSchedule{Name: "w", VolumeID: "w", Every: time.Hour, Keep: 1, FullEvery: 1}},
			fsm.StartScheduledBackup{Schedule: "w", VolumeID: "w", BackupID: "second"})
		l.after(t, l.end(""))

		l.broken = "lockstep-spare-newer"
		if spares := l.lead(t); spares != 1 || l.failures != 2 {
			t.Errorf("got %d spares and %d failures in a minute, want 1 and 2", spares, l.failures)
		}
	})
}
