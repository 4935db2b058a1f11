// Package qemu finds the QEMU processes of libvirt's guests in /proc, and signals them. It needs no
// answer from libvirt or QEMU, so it also works while they hang.
package qemu

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// Process is the QEMU process of a guest.
type Process struct {
	ID      uint64 // never reused by a [Table], unlike PID
	PID     int
	Guest   string   // the UUID of the domain
	Volumes []string // the serial numbers of the disks with which it was started; "" for a LUN; lease.NovaDisks
	Stopped bool     // each thread is stopped or exiting, so the process submits no further I/O
}

// Table holds a handle for each guest process that it has seen. It is not safe for concurrent use.
type Table struct {
	root   string
	known  map[int]*handle // by PID
	lastID uint64
}

// NewTable returns the table of a proc file system, which must be that of this process's PID namespace.
func NewTable(root string) *Table { return &Table{root: root, known: map[int]*handle{}} }

// Scan returns the guest processes, oldest first. After an error, the list may lack some.
func (t *Table) Scan() ([]Process, error) {
	// Forget the processes that have ended first, because new ones may have their PIDs.
	var errs []error
	for pid := range t.known {
		errs = append(errs, t.refresh(pid))
	}

	entries, err := os.ReadDir(t.root)
	errs = append(errs, err)
	for _, entry := range entries {
		if pid, err := strconv.Atoi(entry.Name()); err == nil && t.known[pid] == nil {
			errs = append(errs, t.addIfGuest(pid))
		}
	}

	var all []Process
	for _, h := range t.known {
		all = append(all, h.Process)
	}
	slices.SortFunc(all, func(a, b Process) int { return cmp.Compare(a.ID, b.ID) })
	if err := cmp.Or(errs...); err != nil {
		return all, fmt.Errorf("look for QEMU processes: %w: run the guard as root, with the host's /proc", err)
	}
	return all, nil
}

// addIfGuest opens a process before it reads anything, so that the proof and every signal concern one process.
func (t *Table) addIfGuest(pid int) error {
	dir, err := unix.Open(filepath.Join(t.root, strconv.Itoa(pid)), unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return unlessEnded(pid, err)
	}
	h := &handle{dir: dir}
	err = h.identify()
	if err != nil || h.Guest == "" {
		h.close()
		return unlessEnded(pid, err)
	}
	t.lastID++
	h.ID = t.lastID
	h.PID = pid
	t.known[pid] = h
	return t.refresh(pid)
}

func (t *Table) refresh(pid int) error {
	h := t.known[pid]
	err := h.readState()
	if hasEnded(err) {
		h.close()
		delete(t.known, pid)
	}
	return unlessEnded(pid, err)
}

// Signal sends a signal to a process of the last scan. It does nothing if that process has ended, even if
// another has its PID. The signal 0 only checks the permission.
func (t *Table) Signal(p Process, signal unix.Signal) error {
	h := t.known[p.PID]
	if h == nil || h.ID != p.ID { //mutant:guard-signals-a-reused-pid
		return nil
	}
	if signal == unix.SIGCONT {
		h.Stopped = false
	}
	if err := unix.PidfdSendSignal(h.dir, signal, nil, 0); err != nil && !hasEnded(err) {
		return fmt.Errorf("signal QEMU process %d: %w: run the guard as root in the host's PID namespace, on Linux 5.1 or later", p.PID, err)
	}
	return nil
}

func hasEnded(err error) bool { return errors.Is(err, unix.ESRCH) || errors.Is(err, unix.ENOENT) }

func unlessEnded(pid int, err error) error {
	if err == nil || hasEnded(err) {
		return nil
	}
	return fmt.Errorf("process %d: %w", pid, err)
}
