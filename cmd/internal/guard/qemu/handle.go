package qemu

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	// maxFile exceeds the command line of any guest.
	maxFile = 2 << 20
	// flagExiting is the kernel's PF_EXITING. Freeing the memory of a large guest can outlast the watchdog.
	flagExiting = 0x4
)

// handle is the open directory of a process in /proc. Linux ties that descriptor to the process, not to
// its PID, and accepts it as a pidfd.
type handle struct {
	Process

	dir int
}

func (h *handle) close() { _ = unix.Close(h.dir) } // nothing was written

// identify sets Guest and Volumes if the process is QEMU, with the arguments that libvirt gives a guest.
// It reads the program first, because reading the arguments of a process that hangs may block.
func (h *handle) identify() error {
	target := make([]byte, unix.PathMax)
	length, err := unix.Readlinkat(h.dir, "exe", target)
	if errors.Is(err, fs.ErrPermission) {
		// The name of a process proves nothing, but shows whether the denial may hide a guest.
		name, errName := h.read("comm")
		mayBeQEMU := bytes.HasPrefix(name, []byte("qemu")) || string(name) == "kvm\n"
		if !mayBeQEMU {
			return errName
		}
	}
	if err != nil || !isQEMU(string(target[:length])) { //mutant:guard-signals-any-program
		return err
	}
	arguments, err := h.read("cmdline")
	if err != nil {
		return err
	}
	h.Guest, h.Volumes = parseArguments(strings.Split(string(arguments), "\x00"))
	return nil
}

// isQEMU also accepts a program that a package upgrade has replaced.
func isQEMU(path string) bool {
	name := filepath.Base(strings.TrimSuffix(path, " (deleted)"))
	return strings.HasPrefix(name, "qemu-system-") || name == "qemu-kvm" || name == "kvm"
}

// readState sets Stopped. It returns ESRCH once every thread has ended.
func (h *handle) readState() error {
	wasStopped := h.Stopped
	h.Stopped = false

	// A guest may have hundreds of threads. The main thread is mostly enough, because SIGCONT wakes them all.
	main, err := h.readThread("stat")
	if err != nil || main == running {
		return err
	}
	if wasStopped && main == stopped {
		h.Stopped = true
		return nil
	}

	tasks, err := h.open("task")
	if err != nil {
		return err
	}
	defer func() { _ = tasks.Close() }() // nothing was written
	ids, err := tasks.Readdirnames(0)
	if err != nil {
		return err
	}

	// The process counts as stopped only if none of its threads runs.
	exists := main != ended
	for _, id := range ids {
		state, err := h.readThread("task/" + id + "/stat")
		switch {
		case hasEnded(err):
		case err != nil, state == running: //mutant:guard-trusts-the-main-thread
			return err
		case state != ended:
			exists = true
		}
	}

	if !exists {
		return unix.ESRCH
	}
	h.Stopped = true
	return nil
}

type threadState int

const (
	running threadState = iota // or in a system call, which may be a write that hangs
	stopped
	exiting
	ended
)

func (h *handle) readThread(path string) (threadState, error) {
	stat, err := h.read(path)
	if err != nil {
		return running, err
	}

	// The name of the thread is in brackets, and may contain brackets itself.
	const stateField, flagsField = 0, 6
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	if len(fields) <= flagsField {
		return running, fmt.Errorf("%s has too few fields", path)
	}
	flags, err := strconv.ParseUint(fields[flagsField], 10, 64)
	if err != nil {
		return running, fmt.Errorf("%s: %w", path, err)
	}
	switch state := fields[stateField]; {
	case state == "T", state == "t":
		return stopped, nil
	case state == "Z", state == "X":
		return ended, nil
	case flags&flagExiting != 0:
		return exiting, nil
	}
	return running, nil
}

func (h *handle) open(path string) (*os.File, error) {
	fd, err := unix.Openat(h.dir, path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	return os.NewFile(uintptr(fd), path), nil
}

func (h *handle) read(path string) ([]byte, error) {
	file, err := h.open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // nothing was written
	return io.ReadAll(io.LimitReader(file, maxFile))
}
