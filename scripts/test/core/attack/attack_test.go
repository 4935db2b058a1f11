//go:build attack

// Package attack_test attacks a real deployment with TLS and tokens. The attackers are a node
// that was never a member, a removed node, a voter that impersonates another, a holder of
// the gossip key, a member that fills the log, and a flood of connections. An operator
// commits writes during each attack. No attack may succeed, and the writes must commit
// throughout.
package attack_test

import (
	"flag"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

var program = flag.String("bin", "", "absolute path of lockstep")

// TestAttacks runs the attacks one after another against one deployment. After a successful
// attack it starts a new deployment, because the old one may be damaged.
func TestAttacks(t *testing.T) {
	dir := devcluster.TestDir(t)
	var d *deployment
	end := func() {
		if err := d.end(); err != nil {
			t.Error(err)
		}
		d = nil
	}
	defer end()
	for i, a := range attacks() {
		if a.long && testing.Short() {
			continue
		}
		held := t.Run(a.name, func(t *testing.T) {
			if d == nil {
				var err error
				if d, err = start(t.Context(), filepath.Join(dir, strconv.Itoa(i))); err != nil {
					t.Fatal(err)
				}
			}
			d.suffer(t, a)
		})
		if !held {
			end()
		}
	}
}
