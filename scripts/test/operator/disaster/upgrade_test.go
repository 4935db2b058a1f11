//go:build disaster

package disaster_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
)

// earlier is by default a build of the same source that reads one log format less. It can
// also be a real earlier release.
var earlier = flag.String("earlier", "", "absolute path of a lockstep that reads only the previous log format")

var previous = flag.String("previous", "", "absolute path of the lockstep of the previous commit")

// load writes to a deployment at a steady rate, and notes what was acknowledged.
type load struct {
	stop  context.CancelFunc
	ended sync.WaitGroup
	types []string // names of the volume types that it has created; read them after the end
}

// write starts a load. No request may fail.
func (d *deployment) write(name string) *load {
	d.Helper()
	ctx, stop := context.WithCancel(d.Context())
	l, c := &load{stop: stop}, d.client(d.Nodes...)
	d.Cleanup(l.end)
	l.ended.Go(func() {
		tick := time.NewTicker(100 * time.Millisecond) // a new type is compared with all others, also in each replay of the log
		defer tick.Stop()
		for ctx.Err() == nil {
			next := fmt.Sprint(name, len(l.types))
			if _, err := c.CreateVolumeType(context.WithoutCancel(ctx), client.VolumeTypeRequest{Name: next}); err != nil {
				d.Errorf("create %s: %v", next, err)
				return
			}
			l.types = append(l.types, next)
			<-tick.C
		}
	})
	return l
}

// end ends the load once its last request is answered.
func (l *load) end() {
	l.stop()
	l.ended.Wait()
}

// replace restarts the nodes with another program, in the given order. After the first one,
// it calls halfway.
func (d *deployment) replace(program string, order [3]int, halfway func()) {
	d.Helper()
	for i, at := range order {
		n := d.Nodes[at]
		d.Stop(n)
		n.Program = program
		d.Start(n)
		d.Await(n.Name+" is ready", func() error { return d.client(n).Ready(d.Context()) }) // the others may still show its last process as current
		d.allCurrent(d.Nodes...)
		if i == 0 {
			halfway()
		}
	}
}

// roll moves all nodes to another program and back, in every order. After the first node of
// each round, the cluster fails over.
func (d *deployment) roll(from, to string) {
	d.Helper()
	programs, sites := [2]string{to, from}, [2]string{"site-b", "default"}
	orders := [][3]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}}
	if !testing.Short() {
		orders = slices.Concat(orders, orders[1:], orders[:1]) // each again, in the other direction
	}
	for i, order := range orders {
		d.replace(programs[i%2], order, func() {
			code, out := d.Try(d.Nodes[0], "failover", cluster, sites[i%2], "--yes", "--wait")
			if strings.Contains(out, "--allow-working-site") { // the previous program may not know that consent
				code, out = d.Try(d.Nodes[0], "failover", cluster, sites[i%2], "--allow-working-site", "--yes", "--wait")
			}
			if code != 0 && code != 4 { // on a loaded machine, a driver may start too late and follow afterwards
				d.Errorf("failover in round %d: exit code %d\n%s", i, code, out)
			}
		})
	}
}

// The same source with another log format cannot tell what a commit has broken between two
// nodes. So the previous commit upgrades to this one and returns.
func TestThePreviousCommitRunsBesideThisOne(t *testing.T) {
	t.Parallel()
	d := setup{program: *previous}.found(t)
	writes := d.write("type")
	d.roll(*previous, *binary)
	writes.end()
	d.agree(writes.types)
}

// agree waits until all nodes have the same state, which must hold what was acknowledged.
func (d *deployment) agree(acknowledged []string) {
	d.Helper()
	d.Await("all nodes have the same state", func() error {
		states := map[[sha256.Size]byte]bool{}
		for _, n := range d.Nodes {
			var backup bytes.Buffer
			d.Must(d.client(n).Stale().SaveSnapshot(d.Context(), &backup))
			_, s, err := fsm.ReadBackup(&backup)
			d.Must(err)
			sum, err := s.Digest()
			d.Must(err)
			states[sum] = true
			for _, name := range acknowledged {
				if _, ok := s.VolumeType(name); !ok {
					return fmt.Errorf("without %s, which was acknowledged, on %s", name, n.Name)
				}
			}
		}
		if len(states) > 1 {
			return fmt.Errorf("with %d different states", len(states))
		}
		return nil
	})
}

// Three nodes are upgraded and go back to the previous release, in every order, while
// clients write and the cluster fails over. Once the upgrade is finalized, the previous
// release says why it does not start.
func TestUpgradeAndRollback(t *testing.T) {
	t.Parallel()
	d := setup{program: *earlier}.found(t)
	one, three := d.Nodes[0], d.Nodes[2]
	writes := d.write("before")
	d.roll(*earlier, *binary)
	finalize := []string{"upgrade", "finalize", "--yes"}
	d.replace(*binary, [3]int{0, 1, 2}, func() {
		writes.end()
		d.agree(writes.types) // of both releases
		writes = d.write("after")
		d.refused(one, 3, "install the new release", finalize...)
	})

	finalized := func(want uint8) {
		d.Await(fmt.Sprint("format ", want, " is the finalized one"), func() error {
			is, err := d.client(one).Upgrade(d.Context())
			if err == nil && is.Finalized != want {
				err = fmt.Errorf("it is format %d", is.Finalized)
			}
			return err
		})
	}
	finalized(fsm.Format - 1)
	d.AwaitOutput(one, 0, "can be finalized", "upgrade", "status") // the leader may not have heard yet that the last node is back
	d.Run(one, finalize...)
	finalized(fsm.Format)
	writes.end()
	d.agree(writes.types)

	d.Stop(three)
	three.Program = *earlier
	d.Start(three)
	d.ends(three)
	log, err := os.ReadFile(three.Log)
	if newer := fmt.Sprintf("format %d", fsm.Format); err != nil || !strings.Contains(string(log), newer) {
		t.Errorf("the previous release does not name %s: %v", newer, err)
	}
	three.Program = *binary
	d.Start(three)
	d.allCurrent(d.Nodes...)
}
