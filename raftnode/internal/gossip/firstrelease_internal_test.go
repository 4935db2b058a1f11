package gossip

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/memberlist"

	"github.com/lockstep-storage/lockstep/raftnode/internal/testkit"
)

// startFirst runs gossip as the release df4a9ef does: with memberlist's compression.
func startFirst(t *testing.T, keys [][]byte) *memberlist.Memberlist {
	t.Helper()
	cfg := Config{Bind: "127.0.0.1:0", Node: "old", Meta: someMeta(), Keys: keys}
	meta, err := cfg.Meta.Encode()
	if err != nil {
		t.Fatal(err)
	}
	c, err := memberlistConfig(cfg, newDelegate(cfg, meta, hclog.NewNullLogger()))
	if err != nil {
		t.Fatal(err)
	}
	c.EnableCompression, c.LogOutput = true, io.Discard
	list, err := memberlist.Create(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = list.Shutdown() })
	return list
}

func TestOnlyTheFirstReleaseIsTakenForIt(t *testing.T) {
	t.Parallel()
	for _, keys := range [][][]byte{nil, {bytes.Repeat([]byte{7}, 32)}} {
		old := startFirst(t, keys).LocalNode().Address()
		later, _ := start(t, "later", func(c *Config) { c.Keys = keys })
		if got, err := FirstRelease(t.Context(), old, "east", keys); err != nil || len(got) != 1 || got[0].ID != "old" || got[0].Meta != someMeta() {
			t.Errorf("%d keys: got %+v, %v, want the node old", len(keys), got, err)
		}
		if got, err := FirstRelease(t.Context(), old, "west", keys); err != nil || len(got) > 0 {
			t.Errorf("%d keys, another deployment: got %+v, %v, want no node", len(keys), got, err)
		}
		if got, err := FirstRelease(t.Context(), later.Addr(), "east", keys); err != nil || len(got) > 0 {
			t.Errorf("%d keys, a later release: got %+v, %v, want no node", len(keys), got, err)
		}
	}
}

func TestAWaryNodeStaysUnknownToTheFirstRelease(t *testing.T) {
	t.Parallel()
	old := startFirst(t, nil)
	g, _ := start(t, "new", func(c *Config) {
		c.Seeds = []string{old.LocalNode().Address()}
		c.CheckFirstRelease = true
	})
	testkit.Eventually(t, func() bool { return g.Problem() != "" })
	if !strings.Contains(g.Problem(), "all nodes must stop") {
		t.Errorf("the problem is %q", g.Problem())
	}
	if old.NumMembers() > 1 {
		t.Errorf("the old node lists %v", old.Members())
	}
}
