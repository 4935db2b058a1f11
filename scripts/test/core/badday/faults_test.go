//go:build badday

package badday_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
	"github.com/lockstep-storage/lockstep/scripts/internal/slowdisk"
)

// slowDown slows the planned disks until the call of end.
func (d *day) slowDown(disks []slowDisk) (end func()) {
	all, err := slowdisk.Watch()
	d.Must(err)
	ends := map[string]func() int{}
	for _, disk := range disks {
		ends[disk.node], err = all.Slow(d.Node(disk.node).Data, disk.sync)
		d.Must(err)
	}
	return func() {
		for node, end := range ends {
			if end() == 0 {
				d.Errorf("a planned fault did not happen: no sync of %s was delayed", node)
			}
		}
	}
}

// suffer injects faults one after the other. Each must begin before the failover has ended.
func (d *day) suffer(faults []fault) {
	for _, f := range faults {
		d.pause(f.pause)
		if d.command.ended() {
			d.Errorf("a planned fault did not happen, because the command had ended: %v", f)
			return
		}
		d.note("%v", f)
		switch f.kind {
		case stall:
			d.stall(f, d.Node(f.node).PID())
		case stallAll:
			d.stall(f, d.withDriver(d.Node(f.node))...)
		case restart:
			d.Kill(d.Node(f.node))
			<-time.After(f.lasts)
			d.Start(d.Node(f.node))
		case busy:
			d.burn(f.lasts)
		}
	}
}

// pause waits between two faults. A promotion that cannot be held ends the pause, or the failover
// would escape the next fault.
func (d *day) pause(length time.Duration) {
	ctx, cancel := context.WithTimeout(d.Context(), length)
	defer cancel()
	if d.storage.holdFile() == "" {
		_ = d.Pace.Await(ctx, "the promotion begins", d.promoting) // either end will do
	} else {
		<-ctx.Done()
	}
}

// promoting returns an error until the driver has begun to promote the target.
func (d *day) promoting() error {
	log, err := os.ReadFile(d.Node(member).Log)
	if text := d.storage.promotionLogs(); err == nil && !bytes.Contains(log, []byte(text)) {
		return fmt.Errorf("%s has not logged %q", member, text)
	}
	return err
}

// withDriver returns the ids of an agent and its driver. After a restart, it waits for the driver.
func (d *day) withDriver(n *devcluster.Agent) (pids []int) {
	d.Await(n.Name+" has a driver process", func() error {
		if pids = devcluster.Children(n.PID()); len(pids) == 0 && (d.command == nil || !d.command.ended()) {
			return fmt.Errorf("process %d has no child", n.PID())
		}
		return nil
	})
	return append(pids, n.PID())
}

// stall stops processes for the length of a fault.
func (d *day) stall(f fault, pids ...int) {
	if !d.Node(f.node).Running() {
		d.Fatalf("a planned fault did not happen, because the agent had ended: %v", f)
	}
	signal(syscall.SIGSTOP, pids)
	<-time.After(f.lasts)
	signal(syscall.SIGCONT, pids)
}

func signal(s syscall.Signal, pids []int) {
	for _, pid := range pids {
		_ = syscall.Kill(pid, s) // a driver may have ended
	}
}

// burn keeps every processor busy for a while, and returns at once.
func (d *day) burn(length time.Duration) {
	for range runtime.NumCPU() {
		// The loop ends in time, even if the test is killed.
		cmd := exec.CommandContext(context.WithoutCancel(d.Context()), "timeout", fmt.Sprint(length.Seconds()), "sh", "-c", "while :; do :; done")
		d.Must(cmd.Start())
		d.Cleanup(func() {
			const timedOut = 124
			if err := cmd.Wait(); cmd.ProcessState.ExitCode() != timedOut {
				d.Errorf("a planned fault did not happen: the busy loop ended with %v", err)
			}
		})
	}
}
