package host

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

var (
	errStopsAtClose = errors.New("its driver lacks WDIOF_MAGICCLOSE, so it would stop if the guard died: choose another device")
	errNoWatchdog   = errors.New("no watchdog is configured: set watchdog in the guard's configuration")
)

func notAWatchdog(path string) error {
	return fmt.Errorf("%s is not a watchdog device: correct the setting watchdog", path)
}

// CheckWatchdog returns an error unless the configuration names a watchdog device. It does not open the
// device, because that would arm it.
func (c Config) CheckWatchdog() error {
	if c.Watchdog == "" {
		return errNoWatchdog
	}
	var info unix.Stat_t
	if err := unix.Stat(c.Watchdog, &info); err != nil {
		return fmt.Errorf("watchdog %s: %w", c.Watchdog, err)
	}

	// /dev/watchdog has a fixed number. The numbered devices belong to a class in sysfs.
	const fixedNumber = "10:130"
	number := fmt.Sprintf("%d:%d", unix.Major(info.Rdev), unix.Minor(info.Rdev))
	class, _ := os.Readlink("/sys/dev/char/" + number + "/subsystem") // any other file has no such link
	hasWatchdogNumber := number == fixedNumber || filepath.Base(class) == "watchdog"
	if info.Mode&unix.S_IFMT != unix.S_IFCHR || !hasWatchdogNumber {
		return notAWatchdog(c.Watchdog)
	}
	return nil
}

// watchdogDevice is a Linux watchdog. It holds a raw descriptor, which no finalizer closes.
type watchdogDevice struct {
	path   string
	fd     int
	isOpen bool
}

func (w *watchdogDevice) Feed() error {
	if w.isOpen {
		return w.wrap("feed", unix.IoctlWatchdogKeepalive(w.fd))
	}
	if err := w.open(); err != nil {
		return err
	}
	if err := w.setTimeout(); err != nil {
		return errors.Join(w.wrap("set the timeout of", err), w.close())
	}
	return nil
}

// Disarm uses the ioctl, because closing does not tell whether the driver has stopped.
func (w *watchdogDevice) Disarm() error {
	err := w.Feed()
	if errors.Is(err, errStopsAtClose) { // Feed has closed it
		return nil
	}
	if err != nil {
		return err
	}
	if err := unix.IoctlSetPointerInt(w.fd, unix.WDIOC_SETOPTIONS, unix.WDIOS_DISABLECARD); err != nil {
		return fmt.Errorf("%w: keep the guard running, or the host is reset", w.wrap("stop", err))
	}
	return w.close()
}

func (w *watchdogDevice) open() error {
	if w.path == "" {
		return errNoWatchdog
	}
	fd, err := unix.Open(w.path, unix.O_WRONLY|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return fmt.Errorf("%w: load its driver, and let no other program use it", w.wrap("open", err))
	}
	info, err := unix.IoctlGetWatchdogInfo(fd)
	if err != nil {
		return errors.Join(notAWatchdog(w.path), unix.Close(fd))
	}
	w.fd = fd
	w.isOpen = true
	if !survivesClose(info) {
		return errors.Join(w.wrap("cannot use", errStopsAtClose), w.close())
	}
	return nil
}

// survivesClose reports whether the watchdog keeps running when the guard dies. The driver ipmi_watchdog
// does, although it announces no options.
func survivesClose(info *unix.WatchdogInfo) bool {
	return info.Options&unix.WDIOF_MAGICCLOSE != 0 || unix.ByteSliceToString(info.Identity[:]) == "IPMI" //mutant:watchdog-dies-with-the-guard
}

// setTimeout reads the timeout back, because a driver may round it.
func (w *watchdogDevice) setTimeout() error {
	const seconds = int(lease.WatchdogTimeout / time.Second)
	if err := unix.IoctlSetPointerInt(w.fd, unix.WDIOC_SETTIMEOUT, seconds); err != nil {
		return err
	}
	actual, err := unix.IoctlGetUint32(w.fd, unix.WDIOC_GETTIMEOUT)
	if err == nil && int(actual) != seconds {
		return fmt.Errorf("the driver uses %d s instead of %d s: choose another device", actual, seconds)
	}
	return err
}

// close writes the character that tells the driver to stop.
func (w *watchdogDevice) close() error {
	w.isOpen = false
	_, err := unix.Write(w.fd, []byte("V"))
	return w.wrap("close", errors.Join(err, unix.Close(w.fd)))
}

func (w *watchdogDevice) wrap(action string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s watchdog %s: %w", action, w.path, err)
}
