package raftnode

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/disk"
	"github.com/lockstep-storage/lockstep/raftnode/internal/testkit"
)

// leftByFirst returns the data directory of node a, whose log says that the first release runs
// the voters b and c.
func leftByFirst(t *testing.T) string {
	t.Helper()
	dir, logger := t.TempDir(), hclog.NewNullLogger()
	claim, err := disk.OpenClaim(dir, "east", "a")
	if err != nil {
		t.Fatal(err)
	}
	stores, err := disk.OpenStores(disk.Config{Dir: dir, LogStore: disk.LogStoreBoltDB, Watch: disk.NewWatch(dir, logger), Logger: logger})
	if err != nil {
		t.Fatal(err)
	}
	var voters raft.Configuration
	entries := []*raft.Log{{Index: 1, Term: 1, Type: raft.LogConfiguration}}
	for i, id := range []string{"a", "b", "c"} {
		voters.Servers = append(voters.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id)}) // without a port, it is never dialled
		entries = append(entries, testkit.CommandEntry(t, uint64(i+2), 1, fsm.RegisterNode{Node: fsm.Node{ID: id, API: "http://" + id + ":80", Format: 1}}))
	}
	entries[0].Data = raft.EncodeConfiguration(voters)
	err = errors.Join(stores.Stable.SetUint64([]byte("CurrentTerm"), 1), stores.Logs.StoreLogs(entries), stores.Close(), claim.Close())
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func wantAllToStop(t *testing.T, err error, nodes string) {
	t.Helper()
	if _, ok := errors.AsType[*DataError](err); !ok || !strings.Contains(err.Error(), "runs on "+nodes+", and all nodes must stop") {
		t.Errorf("got %v, want a DataError that names %s and says that all nodes must stop", err, nodes)
	}
}

// gossipsMeta is a delegate of memberlist that only tells a node's metadata.
type gossipsMeta struct {
	memberlist.Delegate

	meta []byte
}

func (g gossipsMeta) NodeMeta(int) []byte           { return g.meta }
func (gossipsMeta) LocalState(bool) []byte          { return nil }
func (gossipsMeta) GetBroadcasts(int, int) [][]byte { return nil }

func TestASeedOfTheFirstReleaseEndsANodeBeforeItWrites(t *testing.T) {
	t.Parallel()
	meta, err := Meta{Deployment: "east", Raft: "b:81", API: "b:80", Format: 1}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	cfg := memberlist.DefaultLANConfig() // with compression
	cfg.Name, cfg.BindAddr, cfg.BindPort, cfg.Delegate, cfg.LogOutput = "b", "127.0.0.1", 0, gossipsMeta{meta: meta}, io.Discard
	seed, err := memberlist.Create(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = seed.Shutdown() })
	s, dir := &site{tb: t}, filepath.Join(t.TempDir(), "data")

	s.first.Store("b:80", nil)
	_, err = s.open(dir, "a", disk.LogStoreBoltDB, "east", 0, seed.LocalNode().Address())
	wantAllToStop(t, err, "b")
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) || seed.NumMembers() != 1 {
		t.Errorf("the node has left traces: directory: %v; the seed lists %v", err, seed.Members())
	}

	s.first.Clear()
	p, err := s.open(dir, "a", disk.LogStoreBoltDB, "east", 0, seed.LocalNode().Address())
	if err != nil {
		t.Fatalf("gossip alone has ended the node: %v", err)
	}
	if err := p.Close(); err != nil {
		t.Error(err)
	}
}

func TestAPeerOfTheFirstReleaseEndsANodeWithoutSeeds(t *testing.T) {
	t.Parallel()
	s := &site{tb: t}
	s.first.Store("c:80", nil)
	_, err := s.open(leftByFirst(t), "a", disk.LogStoreBoltDB, "east", 0)
	wantAllToStop(t, err, "c")
}

func TestPeersOfTheFirstReleaseThatStartLaterAreRefused(t *testing.T) {
	t.Parallel()
	s := &site{tb: t}
	p, err := s.open(leftByFirst(t), "a", disk.LogStoreBoltDB, "east", 0)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	s.first.Store("b:80", nil)
	for id, why := range map[string]string{"b": "all nodes must stop", "c": errUnreachable.Error()} {
		if err := p.checkPeer(ctx, id); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("connection with %s: got %v, want %q", id, err, why)
		}
	}
	if servers, err := p.servers(); err != nil || p.outnumberedByFirstRelease(servers) {
		t.Errorf("one of two peers ends the node: %v", err)
	}
	if err := p.checkCanFinalize("b", fsm.Format); err == nil || !strings.Contains(err.Error(), "install the new release") {
		t.Errorf("got %v, want the advice to upgrade b", err)
	}
	s.first.Store("c:80", nil)
	wantAllToStop(t, p.Run(ctx), "b, c")
}
