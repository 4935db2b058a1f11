//go:build badday

// Package badday_test loses the primary site with its node, while the other two nodes stall,
// sync slowly and restart. With the default settings, one command must fail over. See make bad-day.
package badday_test

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/scripts/internal/slowdisk"
)

var (
	binary   = flag.String("bin", "", "absolute path of lockstep")
	first    = flag.Uint64("seed", 1, "seed of the first run")
	runs     = flag.Uint64("runs", 30, "number of runs, each with the next seed")
	storages = flag.String("storage", "file,hosted", "file, hosted or ceph; of several, the seed picks one")
)

func TestOneCommandFailsOver(t *testing.T) {
	if _, err := slowdisk.Watch(); err != nil {
		t.Fatal(err)
	}
	names := strings.Split(*storages, ",")
	for seed := *first; seed < *first+*runs; seed++ {
		t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
			t.Parallel()
			name, p, outcome := names[seed%uint64(len(names))], newPlan(seed), ""
			t.Cleanup(func() {
				if t.Failed() {
					outcome = "FAILED"
				}
				fmt.Printf("seed %2d  %-6s  %-28s  %v\n", seed, name, outcome, p)
			})
			d := deploy(t, name)
			d.fill()
			d.lead(p.leader)
			d.live(p)
			outcome = fmt.Sprintf("done after %3.0f s, attempt %d", d.command.took.Seconds(), d.judge().Attempt)
		})
	}
}

// live goes from the disaster to the end of the operator's command.
func (d *day) live(p plan) {
	hold := d.storage.holdFile()
	if hold != "" {
		d.Must(os.WriteFile(hold, nil, 0o600))
	}
	defer d.slowDown(p.disks)()
	d.note("the primary dies")
	signal(syscall.SIGKILL, d.withDriver(d.Node(primary)))
	d.Must(d.storage.lose())
	d.command = d.failOver(p.asked)
	d.suffer(p.early)
	d.Await("the promotion begins", func() error {
		if d.command.ended() {
			return nil // the next fault reports it
		}
		return d.promoting()
	})
	d.suffer(p.late)
	if hold != "" {
		d.Must(os.Remove(hold))
	}
	d.note("only the disks are still slow")
	<-d.command.done // it has a time limit
	if d.command.err != nil {
		out, _ := os.ReadFile(d.Path("failover.log")) // the error is what counts
		d.Fatalf("lockstep failover: %v after %v\n%s", d.command.err, d.command.took.Round(time.Second), out)
	}
}

// judge checks the outcome, and returns the failover.
func (d *day) judge() client.Failover {
	for _, node := range []string{member, witness} {
		if code, exited := d.Node(node).Exited(); exited {
			d.Fatalf("%s has ended by itself, with exit code %d", node, code)
		}
	}
	d.Must(d.compare(d.storage.promoted))
	for id, data := range d.data {
		d.Must(d.storage.write(target, id, data))
	}
	d.awaitCurrent(target, member)
	var all []client.Failover
	d.slowly("the failovers are listed", func() error { return d.ask(&all, "history", "failovers", "list") })
	if len(all) != 1 || all[0].Phase != client.PhaseDone || all[0].Partial() {
		d.Fatalf("got the failovers %+v, want one that is done, with all volumes", all)
	}
	return all[0]
}
