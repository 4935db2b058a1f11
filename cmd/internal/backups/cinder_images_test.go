//go:build backups

package backups_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/ceph"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

// admin runs one of Ceph's commands.
func (l lab) admin(command string, args ...string) string {
	l.t.Helper()
	ctx, cancel := context.WithTimeout(l.t.Context(), time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, command, append([]string{"--conf", l.cfg.Ceph.Conf}, args...)...).CombinedOutput()
	if err != nil {
		l.t.Fatalf("%s %v: %v\n%s", command, args, err, out)
	}
	return string(out)
}

// empty deletes backups twice, and checks that the pool has no other.
func (l lab) empty(all ...backupstore.Backup) {
	l.t.Helper()
	for _, b := range slices.Concat(all, all) {
		must(l.t, l.Delete(l.t.Context(), b))
	}
	if left := l.admin("rados", "-p", "backups", "ls"); strings.Contains(left, "backup") {
		l.t.Errorf("objects are left:\n%s", left)
	}
}

func imageOf(b backupstore.Backup) string { return "backups/volume-" + b.VolumeID + ".backup." + b.ID }

func (l lab) exchangeImages() {
	d := newDisk(labSize)
	old := bytes.Clone(d.data)
	ours, theirs := l.save(1, d, nil), l.cinderSaves("rbd", 2, d, nil)
	d.scribble(3, 8*mib-50*kib, 100*kib)
	clear(d.change(0, mib))
	d.read.Store(0)
	ourNext, theirNext := l.save(3, d, &ours), l.cinderSaves("rbd", 4, d, &theirs)
	if got := d.read.Load(); got > mib {
		l.t.Errorf("the incremental backup read %d bytes", got)
	}
	l.cinderRestores("", ours, old)
	l.cinderRestores("rbd", ourNext, d.data)
	l.holds(ourNext, d.data)
	l.holds(theirNext, d.data)
	for _, imported := range []backupstore.Backup{ours, theirs} {
		imported.ID = id(9)
		must(l.t, l.Delete(l.t.Context(), imported))
		l.holds(imported, old)
	}
	l.admin("rbd", "feature", "disable", imageOf(theirs), "object-map", "exclusive-lock")
	d.scribble(4, 12*mib, kib)
	mixed := l.save(5, d, &theirNext)
	l.cinderRestores("", mixed, d.data)
	l.holds(mixed, d.data)
	for _, b := range []backupstore.Backup{mixed, ourNext, ours} {
		l.cinder("delete", "", b, nil)
	}
	l.empty(theirNext, theirs)
}

func (l lab) readOtherLayouts() {
	d, other := newDisk(labSize), usedDisk(labSize)
	plain, ofSnapshot := l.cinderSaves("", 101, d, nil), l.cinderSaves("snapshot", 102, other, nil)
	l.holds(plain, d.data)
	child := l.save(103, d, &plain)
	l.cinderRestores("", child, d.data)
	for _, b := range []backupstore.Backup{child, plain, plain} {
		must(l.t, l.Delete(l.t.Context(), b))
	}
	refused(l.t, l.tryDescribe(plain), "missing")
	l.holds(ofSnapshot, other.data)

	old := l.cinderSaves("rbd", 201, d, nil)
	l.admin("rbd", "rename", imageOf(old), strings.TrimSuffix(imageOf(old), old.ID)+"base")
	old.Key = ""
	next := l.cinderSaves("rbd", 202, other, &old)
	l.holds(old, d.data)
	l.holds(next, other.data)
	grown := usedDisk(labSize + mib)
	last := l.cinderSaves("rbd", 203, grown, &next)
	l.holds(last, grown.data)
	l.empty(ofSnapshot, last, next, old)
}

func (l lab) interruptImages() {
	const span = 256 * mib
	d := newDisk(span + mib)
	interrupt := func(b backupstore.Backup) backupstore.Progress {
		var done int64
		if err := l.trySave(b, &disk{data: d.data, vague: true, breakAt: span}, from(&done)); !errors.Is(err, errDisk) || done != span {
			l.t.Fatalf("got %v at %d, want %v after one span", err, done, errDisk)
		}
		refused(l.t, l.tryDescribe(b), "missing")
		return from(&done)
	}
	full := l.locate(describe(301, d, nil))
	progress := interrupt(full)
	progress.Reached = func(_, _ int64) { away(l.t, l.trySave(full, d, anew()), "another client") }
	l.saveSoon(full, d, progress)
	if got := d.read.Load(); got > mib {
		l.t.Errorf("read %d bytes again", got)
	}

	// A second child of the same parent runs between the two halves of the first.
	unchanged := &disk{data: newDisk(span + mib).data}
	d.scribble(3, 9*mib, kib)
	first, second := l.locate(describe(302, d, &full)), l.locate(describe(303, d, &full))
	progress = interrupt(first)
	l.saveSoon(second, unchanged, anew())
	l.saveSoon(first, d, progress)
	l.holds(first, d.data)
	l.holds(second, unchanged.data)
	l.empty(second, first, full)
}

// killProgram kills the program while it holds the image's lock.
func (l lab) killProgram() {
	wrapper := filepath.Join(l.t.TempDir(), "program")
	must(l.t, os.WriteFile(wrapper, fmt.Appendf(nil, "#!/bin/sh\necho $$ >\"$0.pid\"\nexec %q \"$@\"\n", *rbdProgram), 0o700))
	l.cfg.Ceph.Program = wrapper
	d := newDisk(labSize)
	b := l.locate(describe(601, d, nil))
	_, err := ceph.New(l.cfg.Ceph, time.Minute).Save(l.t.Context(), b, d, backupstore.Progress{Reached: func(_, _ int64) {
		pid, err := strconv.Atoi(strings.TrimSpace(string(read(l.t, wrapper+".pid"))))
		must(l.t, err)
		must(l.t, syscall.Kill(pid, syscall.SIGKILL))
	}})
	away(l.t, err, "ended early")
	refused(l.t, l.tryDescribe(b), "missing")
	l.saveSoon(b, d, from(new(b.Size)))
	l.holds(b, d.data)
	l.empty(b)
}

// saveSoon retries, because the lock of a killed program lasts for half a minute.
func (l lab) saveSoon(b backupstore.Backup, d *disk, progress backupstore.Progress) {
	l.t.Helper()
	for end := time.Now().Add(2 * time.Minute); ; {
		err := l.trySave(b, d, progress)
		pause, again := driverhost.RetryDelay(err)
		if !again || time.Now().After(end) {
			must(l.t, err)
			return
		}
		time.Sleep(pause)
	}
}

func (l lab) damageImages() {
	d := newDisk(labSize)
	earlier := l.save(401, usedDisk(labSize), nil)
	b := earlier
	b.Time = b.Time.Add(time.Second)
	must(l.t, l.trySave(b, d, anew()))
	refused(l.t, l.trySave(earlier, d, anew()), "a later attempt")
	forged := b
	forged.Size *= 2
	refused(l.t, l.tryDescribe(forged), "the record says")
	forged.VolumeID, forged.Key = id(7), ""
	must(l.t, l.Delete(l.t.Context(), forged))
	l.holds(b, d.data)

	prefix := regexp.MustCompile(`rbd_data\.\w+`).FindString(l.admin("rbd", "info", imageOf(b)))
	l.admin("rados", "-p", "backups", "rm", prefix+".0000000000000004")
	refused(l.t, l.Restore(l.t.Context(), b, usedDisk(b.Size), anew()), "damaged")
	l.admin("rados", "-p", "backups", "clearomap", "backup."+b.ID+".meta")
	refused(l.t, l.Restore(l.t.Context(), b, usedDisk(b.Size), anew()), "checksums")
	l.admin("rbd", "resize", "--size=3G", imageOf(b)) // a large image is removed in steps
	l.empty(b)
}

// fillPool leaves the cluster full.
func (l lab) fillPool() {
	d := newDisk(labSize)
	b := l.save(501, d, nil)
	for _, ratio := range []string{"nearfull", "backfillfull", "full"} {
		l.admin("ceph", "osd", "set-"+ratio+"-ratio", "0.00001")
	}
	for end := time.Now().Add(time.Minute); !strings.Contains(l.admin("ceph", "osd", "pool", "ls", "detail"), ",full"); time.Sleep(2 * time.Second) {
		if time.Now().After(end) {
			l.t.Fatal("the pool is not full")
		}
	}
	refused(l.t, l.trySave(l.locate(describe(502, d, nil)), d, anew()), "the store is full")
	l.holds(b, d.data)
	l.empty(b)
}
