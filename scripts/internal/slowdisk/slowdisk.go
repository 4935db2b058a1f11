// Package slowdisk delays the syncs of real processes, as a busy disk does.
//
// The kernel reports each fsync and fdatasync of this process and its descendants, and holds it
// until this package answers. Unlike a tracer, that slows no other call, and leaves SIGSTOP
// alone. It needs Linux 5.19, and no privileges.
package slowdisk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Disks holds the syncs of this process, and of all that it starts later.
type Disks struct {
	listener uintptr

	mu   sync.Mutex
	slow map[*slowness]bool
}

// slowness is one call of [Disks.Slow].
type slowness struct {
	dir     string
	delay   time.Duration
	delayed int // number of syncs
}

//nolint:gochecknoglobals // the kernel gives a process one listener
var watch = sync.OnceValues(func() (*Disks, error) {
	listener, err := listen()
	if err != nil {
		return nil, fmt.Errorf("watch syncs: %w: use Linux 5.19 or newer, with seccomp", err)
	}
	d := &Disks{listener: listener, slow: map[*slowness]bool{}}
	go d.serve() // the process owns it, because no filter can be removed
	return d, nil
})

// Watch returns the disks of this process. Call it before the start of the processes that will
// be slowed. They cannot gain privileges, and their syncs fail once this process has ended.
func Watch() (*Disks, error) { return watch() }

// Slow delays each sync of a directory, and of the files below it, until the call of end. That
// returns the number of delayed syncs.
func (d *Disks) Slow(dir string, delay time.Duration) (end func() int, err error) {
	if dir, err = filepath.Abs(dir); err == nil {
		dir, err = filepath.EvalSymlinks(dir) // the kernel names files by their real path
	}
	if err != nil {
		return nil, fmt.Errorf("slow a disk: %w", err)
	}
	s := &slowness{dir: dir, delay: delay}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.slow[s] = true
	return func() int {
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.slow, s)
		return s.delayed
	}, nil
}

// delayOf counts a sync of a file, and returns its delay.
func (d *Disks) delayOf(path string) (delay time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for s := range d.slow {
		if strings.HasPrefix(path+"/", s.dir+"/") {
			s.delayed++
			delay = max(delay, s.delay)
		}
	}
	return delay
}

// listen makes the kernel report syncs to the descriptor that it returns.
func listen() (uintptr, error) {
	const equals, returns = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, unix.BPF_RET | unix.BPF_K
	filter := [...]unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the call
		{Code: equals, K: unix.SYS_FSYNC, Jt: 1},
		{Code: equals, K: unix.SYS_FDATASYNC, Jf: 1},
		{Code: returns, K: unix.SECCOMP_RET_USER_NOTIF},
		{Code: returns, K: unix.SECCOMP_RET_ALLOW},
	}
	runtime.LockOSThread() // the first call affects only its thread, and the second needs it
	defer runtime.UnlockOSThread()
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return 0, err
	}
	// As with a real disk, only SIGKILL ends the wait. Other signals would restart the delay.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV |
		unix.SECCOMP_FILTER_FLAG_TSYNC | unix.SECCOMP_FILTER_FLAG_TSYNC_ESRCH
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	listener, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return 0, errno
	}
	return listener, nil
}

// notice is struct seccomp_notif of <linux/seccomp.h>.
type notice struct {
	id     uint64
	thread uint32
	_      [20]byte
	file   uint64 // the first argument of the call
	_      [5]uint64
}

// answer is struct seccomp_notif_resp.
type answer struct {
	id    uint64
	_     [12]byte
	flags uint32
}

// serve lets each sync continue after its delay.
func (d *Disks) serve() {
	for {
		var n notice
		err := d.ioctl(unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&n))
		if errors.Is(err, unix.EINTR) || errors.Is(err, unix.ENOENT) { // a signal came, here or there
			continue
		}
		if err != nil {
			_ = unix.Close(int(d.listener)) // syncs then fail, and do not hang
			return
		}
		path, _ := os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", n.thread, n.file)) // the thread may have been killed
		if delay := d.delayOf(path); delay > 0 {
			time.AfterFunc(delay, func() { d.proceed(n.id) })
		} else {
			d.proceed(n.id)
		}
	}
}

func (d *Disks) proceed(id uint64) {
	a := answer{id: id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
	for errors.Is(d.ioctl(unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&a)), unix.EINTR) {
		continue // any other error means that the thread was killed
	}
}

func (d *Disks) ioctl(request uintptr, argument unsafe.Pointer) error {
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, d.listener, request, uintptr(argument)); errno != 0 {
		return errno
	}
	return nil
}
