package seal_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/node/seal"
)

type node struct {
	*seal.Ring

	dir  string
	down atomic.Bool
}

// voters returns nodes that ask each other directly.
func voters(t *testing.T, count int) []*node {
	t.Helper()
	nodes := make([]*node, count)
	for i := range nodes {
		self := &node{dir: t.TempDir()}
		self.Ring = seal.New(self.dir, func() (peers []seal.Peer) {
			for _, n := range nodes {
				p := seal.Peer{ID: n.dir, Voter: true, Alive: !n.down.Load()}
				if n != self {
					p.Ask = func(_ context.Context, question []byte) ([]byte, error) { return n.Answer(question) }
				}
				peers = append(peers, p)
			}
			return peers
		}, hclog.NewNullLogger())
		nodes[i] = self
	}
	return nodes
}

func (n *node) seal(t *testing.T) string {
	t.Helper()
	sealed, err := n.Seal(t.Context(), "the password")
	if err != nil || strings.Contains(sealed, "password") {
		t.Fatalf("sealed as %q: %v", sealed, err)
	}
	return sealed
}

func (n *node) reads(t *testing.T, sealed string) {
	t.Helper()
	if secret, err := n.Unseal(t.Context(), sealed); err != nil || secret != "the password" {
		t.Errorf("unsealed %q: %v", secret, err)
	}
}

func TestSecretSurvivesTheNodeThatSealedIt(t *testing.T) {
	t.Parallel()
	nodes := voters(t, 3)
	nodes[2].down.Store(true)
	sealed := nodes[0].seal(t)
	nodes[0].down.Store(true)
	nodes[2].down.Store(false)
	nodes[2].reads(t, sealed)
	nodes[2].seal(t)
	if stored, err := seal.Stored(nodes[2].dir); err != nil || !slices.Equal(stored, seal.Needed(slices.Values([]string{sealed}))) {
		t.Errorf("the node has stored %q: %v", stored, err)
	}
}

func TestMinoritySealsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := voters(t, 4)
		nodes[2].down.Store(true)
		nodes[3].down.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := nodes[0].Seal(ctx, "the password"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
	})
}

func TestReturningNodeIsGivenTheKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := voters(t, 3)
		nodes[2].down.Store(true)
		nodes[0].seal(t)
		nodes[2].down.Store(false)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := nodes[0].Run(ctx); err != nil || len(nodes[2].IDs()) != 1 {
			t.Errorf("it has %q: %v", nodes[2].IDs(), err)
		}
	})
}

func TestMissingKeyIsNamedAndCanBeCopiedIn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		old, fresh := voters(t, 1)[0], voters(t, 2)
		sealed := old.seal(t)
		file := seal.File(old.IDs()[0])
		if _, err := fresh[0].Unseal(t.Context(), sealed); err == nil || !strings.Contains(err.Error(), file) {
			t.Errorf("got %v", err)
		}
		text, err := os.ReadFile(filepath.Join(seal.Dir(old.dir), file))
		saved := "\ufeff" + strings.ToUpper(strings.TrimSpace(string(text))) + "\r\n" // as an editor may save it
		err = errors.Join(err, os.Mkdir(seal.Dir(fresh[1].dir), 0o700), os.WriteFile(filepath.Join(seal.Dir(fresh[1].dir), "copy.key"), []byte(saved), 0o600))
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		fresh[0].reads(t, sealed)
		if _, err := fresh[0].Unseal(t.Context(), sealed[:len(sealed)-4]); err == nil {
			t.Error("a damaged secret was read")
		}
	})
}

func TestMalformedKeysAreRefusedUnseen(t *testing.T) {
	t.Parallel()
	n := voters(t, 1)[0]
	for _, question := range []string{"", "{}", `["0123abcd"]`} {
		if _, err := n.Answer([]byte(question)); err == nil || strings.Contains(err.Error(), "abcd") {
			t.Errorf("%s: %v", question, err)
		}
	}
}
