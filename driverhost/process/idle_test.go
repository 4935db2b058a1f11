package process_test

import (
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const idles = `, "idles": true`

// outlive waits until a driver that works would have ended.
func outlive(t *testing.T, l *lease) {
	t.Helper()
	eventually(t, "the time after the lease", func() bool { return now(t) > l.end()+2*killAfter })
}

func TestIdleDriverServesUnderTheNextLease(t *testing.T) {
	t.Parallel()
	dir, l := t.TempDir(), leased(2*time.Second)
	d, _ := opened(t, config(dir, idles+`, "stats_hang": true`), l, nil)
	stop := l.keep()
	go func() { _, _ = d.Stats(t.Context()) }() // it ends with the process
	await(t, dir, "stats")
	stop()
	outlive(t, l)
	l.renew(ample)
	if err := create(t.Context(), d, "v"); err != nil {
		t.Error(err)
	}
}

func TestFrozenDriverEndsAlthoughItIsIdle(t *testing.T) {
	t.Parallel()
	dir, l := t.TempDir(), leased(2*time.Second)
	d, _ := opened(t, config(dir, idles), l, nil)
	defer l.keep()()
	if err := create(t.Context(), d, "v"); err != nil {
		t.Fatal(err)
	}
	pid := await(t, dir, "end v").pid
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the end of the process", func() bool { return gone(pid) })
}

func TestG4_DriverThatMayIdleEndsWhileItWorks(t *testing.T) {
	t.Parallel()
	for _, volume := range []string{"busy", "background"} {
		t.Run(volume+", agent stopped", func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			agent := startAgent(t, dir, volume, idles)
			driver := await(t, dir, "begin "+volume)
			if volume == "background" {
				await(t, dir, "end background")
			}
			if err := agent.Process.Signal(syscall.SIGSTOP); err != nil {
				t.Fatal(err)
			}
			eventually(t, "the end of the process", func() bool { return gone(driver.pid) })
		})
	}
	t.Run("daemon", func(t *testing.T) {
		t.Parallel()
		l := leased(2 * time.Second)
		d, _ := opened(t, config(t.TempDir(), idles), l, nil)
		stop := l.keep()
		got, err := d.CreateVolume(t.Context(), driverhost.VolumeRequest{Volume: driverhost.Volume{ID: "daemon"}})
		stop()
		if err != nil {
			t.Fatal(err)
		}
		pid, err := strconv.Atoi(*got.ProviderID)
		if err != nil {
			t.Fatal(err)
		}
		endsInTime(t, pid, l.end())
	})
}
