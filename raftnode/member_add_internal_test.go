package raftnode

import (
	"errors"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/disk"
)

// Gossip does not find a node without a join address. An operator can tell any node where it
// is, and the leader then adds it by the same rules as all others.
func TestAnOperatorAddsANodeThatGossipDoesNotFind(t *testing.T) {
	t.Parallel()
	s := &site{tb: t, api: map[string]*Process{}}
	a, _ := s.run(t.TempDir(), "a", disk.LogStoreWAL, 2)
	b, _ := s.run(t.TempDir(), "b", disk.LogStoreWAL, 2, a.gossip.Addr())
	commit(t, b, "first")
	c, _ := s.run(t.TempDir(), "c", disk.LogStoreWAL, 0)
	for _, p := range []*Process{a, b, a} { // one of them follows, and the last request repeats another
		if id, err := p.AddPeer(t.Context(), c.gossip.Addr()); id != "c" || err != nil {
			t.Fatalf("%s added %q: %v", p.cfg.ID, id, err)
		}
	}
	commit(t, c, "by-c")

	own, _ := s.run(t.TempDir(), "own", disk.LogStoreWAL, 1)
	commit(t, own, "elsewhere")
	west, err := s.open(t.TempDir(), "w", disk.LogStoreWAL, "west", 0)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = west.Close() }()
	for address, want := range map[string]string{
		own.gossip.Addr():  `node "own" cannot join: it has a log although it is not a peer`,
		west.gossip.Addr(): "belongs to another deployment: correct the key deployment",
	} {
		_, err := a.AddPeer(t.Context(), address)
		if fsm.CodeOf(err) != fsm.ErrConflict || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", address, err, want)
		}
	}
}

func TestAnAddressToAddIsChecked(t *testing.T) {
	t.Parallel()
	for _, good := range []string{"192.0.2.4:9778", "[2001:db8::4]:1", "node4.example.com:65535", "node_4:9778"} {
		if err := checkAddress(good); err != nil {
			t.Error(err)
		}
	}
	for _, bad := range []string{
		"", "node4", "192.0.2.4", ":9778", "node4:", "node4:0", "node4:65536", "node4:gossip", "0.0.0.0:1", "[::]:1", "224.0.0.1:1", "a/10.0.0.1:1", "http://h:1",
		"a b:1", "ü:1", strings.Repeat("a", 254) + ":1",
	} {
		refusal, ok := errors.AsType[*fsm.Refusal](checkAddress(bad))
		if !ok || refusal.Code != fsm.ErrInvalid || refusal.Field != "address" || refusal.Value != bad || len(refusal.Allowed) == 0 {
			t.Errorf("%q: %+v", bad, refusal)
		}
	}
}
