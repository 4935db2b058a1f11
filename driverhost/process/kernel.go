package process

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// killTimer makes the kernel kill this process at a given time. That works even if no
// thread of the process can run, as in a busy loop, when stopped, or blocked in a system
// call.
type killTimer struct{ id int32 }

// sigevent is the kernel's struct sigevent, which is 64 bytes long.
type sigevent struct {
	value  uintptr
	signo  int32
	notify int32
	_      [64 - unsafe.Sizeof(uintptr(0)) - 8]byte
}

func newKillTimer() (*killTimer, error) {
	const signal = 0 // SIGEV_SIGNAL
	event := sigevent{signo: int32(unix.SIGKILL), notify: signal}
	t := &killTimer{}
	_, _, errno := unix.Syscall(unix.SYS_TIMER_CREATE, unix.CLOCK_BOOTTIME,
		uintptr(unsafe.Pointer(&event)), uintptr(unsafe.Pointer(&t.id)))
	if errno != 0 {
		return nil, fmt.Errorf("timer_create: %w", errno)
	}
	return t, nil
}

// arm sets the time on CLOCK_BOOTTIME at which the process is killed, and replaces an
// earlier setting.
func (t *killTimer) arm(at time.Duration) error {
	spec := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(at))} //mutant:process-outlives-its-deadline
	return t.set(spec)
}

// clear stops the timer.
func (t *killTimer) clear() error { return t.set(unix.ItimerSpec{}) }

func (t *killTimer) set(spec unix.ItimerSpec) error {
	_, _, errno := unix.Syscall6(unix.SYS_TIMER_SETTIME, uintptr(t.id), unix.TIMER_ABSTIME,
		uintptr(unsafe.Pointer(&spec)), 0, 0, 0)
	if errno != 0 {
		return fmt.Errorf("timer_settime: %w", errno)
	}
	return nil
}

// hasChildren reports whether this process has started one that it has not waited for.
func hasChildren() bool {
	return !errors.Is(unix.Waitid(unix.P_ALL, 0, nil, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil), unix.ECHILD)
}

// lifeline is the read end of a pipe whose write end only the agent has. The agent never
// writes to it.
const lifeline = 0

// lockDescriptor is the file descriptor of the service's lock, which the agent passes on.
const lockDescriptor = 3

// spareLockDescriptor is where [keepLock] puts its copy of the lock, if that descriptor is free.
const spareLockDescriptor = 100

// dieWithAgent makes the kernel kill this process and its group when the agent dies,
// because closing the lifeline raises a signal. As a fallback, one thread does nothing but
// wait for the lifeline to close.
func dieWithAgent() error {
	var stat unix.Stat_t
	if err := unix.Fstat(lifeline, &stat); err != nil || stat.Mode&unix.S_IFMT != unix.S_IFIFO {
		return fmt.Errorf("standard input is not a pipe to an agent: %w", errNotStarted)
	}
	owner := os.Getpid()
	if unix.Getpgrp() == owner {
		owner = -owner // the whole group
	}
	if err := signalAtEnd(lifeline, owner); err != nil {
		return fmt.Errorf("watch the pipe to the agent: %w", err)
	}
	go awaitAgentsEnd(owner)
	return nil
}

// awaitAgentsEnd kills owner when the agent dies. It never returns.
func awaitAgentsEnd(owner int) {
	runtime.LockOSThread()
	var buf [1]byte
	for {
		if _, err := unix.Read(lifeline, buf[:]); err == nil || !errors.Is(err, unix.EINTR) && !errors.Is(err, unix.EAGAIN) {
			_ = unix.Kill(owner, unix.SIGKILL) // this kills the current process, so no error can be reported
		}
	}
}

// tether is the write end of a pipe that the agent watches. Only this process has it.
const tether = lockDescriptor + 1

// endWithProcess keeps child processes from inheriting the tether. The tether then closes
// when this process exits, and the kernel kills the rest of the group, even while the
// agent is stopped.
func endWithProcess() error {
	var stat unix.Stat_t
	if err := unix.Fstat(tether, &stat); err != nil || stat.Mode&unix.S_IFMT != unix.S_IFIFO {
		return fmt.Errorf("descriptor %d is not a pipe of an agent: %w", tether, errNotStarted)
	}
	unix.CloseOnExec(tether)
	return nil
}

// killGroupAtEnd makes the kernel kill a process group when the other end of a pipe
// closes. Afterwards this process only has to exist, not to run.
func killGroupAtEnd(pipe *os.File, group int) error {
	raw, err := pipe.SyscallConn()
	if err != nil {
		return err
	}
	var set error
	err = raw.Control(func(fd uintptr) { set = signalAtEnd(fd, -group) }) //mutant:what-a-driver-started-lives-on
	return errors.Join(err, set)
}

// signalAtEnd makes the kernel send SIGKILL on any event at a pipe. A positive owner is a
// process, a negative one a process group.
func signalAtEnd(pipe uintptr, owner int) error {
	flags, err := unix.FcntlInt(pipe, unix.F_GETFL, 0)
	for _, set := range [][2]int{{unix.F_SETOWN, owner}, {unix.F_SETSIG, int(unix.SIGKILL)}, {unix.F_SETFL, flags | unix.O_ASYNC}} {
		if err == nil {
			_, err = unix.FcntlInt(pipe, set[0], set[1])
		}
	}
	return err
}

// keepLock duplicates the lock to a high descriptor. Processes that the driver starts then
// inherit the lock, even if the driver passes its own files as descriptor 3.
func keepLock() error {
	if _, err := unix.FcntlInt(lockDescriptor, unix.F_DUPFD, spareLockDescriptor); err != nil {
		return fmt.Errorf("descriptor %d is not a lock of an agent: %w: %w", lockDescriptor, err, errNotStarted)
	}
	return nil
}
