package raftnode

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// BootTime returns the time since the machine started, from CLOCK_BOOTTIME. That clock
// keeps running while the machine is suspended, and no process can set it.
func BootTime() time.Duration {
	t, _ := bootTime() // New has checked that the clock works
	return t
}

func bootTime() (time.Duration, error) {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts); err != nil {
		return 0, fmt.Errorf("read CLOCK_BOOTTIME: %w", err)
	}
	return time.Duration(ts.Nano()), nil
}

// timeUntil returns how long a timer must run until the clock shows at. Timers stand still
// while the machine sleeps, but the clock of the leases does not. So code that a timer
// wakes must read the clock, and wait again if it is early.
func (c Config) timeUntil(at time.Duration) time.Duration { return max(at-c.Clock(), 0) }

// uptime returns a lower bound of how long this process has run. No earlier run of the
// node can have requested a lease within that time.
func (n *Node) uptime() time.Duration {
	return max(n.cfg.Lease.rules().Shortened(n.cfg.Clock()-n.began)-n.cfg.Lease.Lateness, 0)
}
