package raftnode

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/disk"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
	"github.com/lockstep-storage/lockstep/raftnode/internal/roster"
	"github.com/lockstep-storage/lockstep/raftnode/internal/testkit"
)

// leftBy returns the data directory of node a, whose log says that the voters b and c read log
// formats up to the given one.
func leftBy(t *testing.T, format uint8) string {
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
		entries = append(entries, testkit.CommandEntry(t, uint64(i+2), 1, fsm.RegisterNode{Node: fsm.Node{ID: id, API: "http://" + id + ":80", Format: format}}))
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
	if _, ok := errors.AsType[*DataError](err); !ok || !strings.Contains(err.Error(), "runs on "+nodes+", so all nodes must stop") {
		t.Errorf("got %v, want a DataError that names %s and says that all nodes must stop", err, nodes)
	}
}

// outdatedFormats has the oldest and the newest format of an outdated release.
var outdatedFormats = []uint8{1, fsm.PreviousFormat - 1}

// outdatedAnswer is what a release that reads log formats up to the given one answers to a probe.
func outdatedAnswer(address string, format uint8) ([]byte, error) {
	if format == 1 { // 0.1.0 does not know the question
		return nil, &fsm.Refusal{Code: fsm.ErrInvalid, Message: "unknown method"}
	}
	return answerOf(roster.Response{
		Node: strings.TrimSuffix(address, ":80"),
		Meta: Meta{Deployment: "east", Raft: "x:81", API: address, Format: int(format)},
	})
}

func TestARollingUpgradeFromAnOutdatedReleaseEndsAtTheFirstNode(t *testing.T) {
	t.Parallel()
	for _, format := range outdatedFormats {
		s := &site{tb: t}
		s.outdated.Store("b:80", format)
		s.outdated.Store("c:80", format)
		_, err := s.open(leftBy(t, format), "a", disk.LogStoreBoltDB, "east", 0)
		wantAllToStop(t, err, "b, c")
	}
}

func TestOutdatedPeersThatStartLaterAreRefused(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, format := range outdatedFormats {
		s := &site{tb: t}
		p, err := s.open(leftBy(t, format), "a", disk.LogStoreBoltDB, "east", 0)
		if err != nil {
			t.Fatal(err)
		}

		s.outdated.Store("b:80", format)
		for id, why := range map[string]string{"b": identity.ErrOutdated.Error(), "c": errUnreachable.Error()} {
			if err := p.checkPeer(ctx, id); err == nil || !strings.Contains(err.Error(), why) {
				t.Errorf("connection with %s: got %v, want %q", id, err, why)
			}
		}
		if err := p.checkPeersAtStart(ctx); err != nil {
			t.Errorf("one of two peers ends the node: %v", err)
		}
		if err := p.checkCanFinalize("b", fsm.Format); err == nil || !strings.Contains(err.Error(), "install the new release") {
			t.Errorf("got %v, want the advice to upgrade b", err)
		}

		s.outdated.Store("b:80", fsm.PreviousFormat)
		if err := p.checkPeer(ctx, "b"); err != nil {
			t.Errorf("connection with b after its upgrade: %v", err)
		}

		s.outdated.Store("b:80", format)
		s.outdated.Store("c:80", format)
		wantAllToStop(t, p.Run(ctx), "b, c")
	}
}

func TestANewNodeDoesNotJoinOutdatedOnes(t *testing.T) {
	t.Parallel()
	story(t, "it stops", 3, 3, func(t *testing.T, f *fleet) {
		n := f.follower()
		f.kill(n)
		if err := f.leader().RemovePeer(t.Context(), "", n.id); err != nil {
			t.Fatal(err)
		}
		n.store = raft.NewInmemStore()
		n.snaps = raft.NewInmemSnapshotStore()
		f.mu.Lock()
		f.told = func(peers []identity.Peer) []identity.Peer {
			for i := range peers {
				peers[i].Meta.HasState = peers[i].ID != n.id
			}
			return peers
		}
		f.mu.Unlock()
		f.tamper(func(from, to, method string, answer []byte) ([]byte, error) {
			switch {
			case method != methodWho:
				return answer, nil
			case from != n.id && to == n.id:
				return nil, errUnreachable // so the leader does not add it
			case from != n.id:
				return answer, nil
			}
			var who roster.Response
			if err := cbor.Unmarshal(answer, &who); err != nil {
				return nil, err
			}
			who.Meta.Format = identity.OldestPeerFormat - 1
			return answerOf(who)
		})
		f.start(n)
		err := f.stops(n)
		if _, ok := errors.AsType[*outdatedPeersError](err); !ok {
			t.Errorf("%s ended with %v", n.id, err)
		}
	})
}

func TestANodeOfAnotherDeploymentIsNotOutdated(t *testing.T) {
	t.Parallel()
	for field, want := range map[string]bool{"deployment": false, "method": true} {
		err := fmt.Errorf("ask: %w", &fsm.Refusal{Code: fsm.ErrInvalid, Field: field})
		if got := isUnknownQuestion(err); got != want {
			t.Errorf("a refusal of the field %s: got %t, want %t", field, got, want)
		}
	}
}
