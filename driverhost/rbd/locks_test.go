//go:build ceph

package rbd_test

import (
	"os/exec"
	"testing"

	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost/rbd"
)

func TestAClientThatHasJustLeftIsNotSilent(t *testing.T) {
	d := newDrilled(t, ours)
	name := uuid.NewString()
	d.tool("rbd", "create", "--size", "4M", "--image-feature", "exclusive-lock", "volumes/"+name)
	defer d.tool("rbd", "rm", "volumes/"+name)
	writer, err := ceph.OpenImage(d.a, name, ceph.NoSnapshot)
	d.must(err)
	_, err = writer.WriteAt([]byte{1}, 0)
	d.must(err)
	view, err := ceph.OpenImageReadOnly(d.a, name, ceph.NoSnapshot)
	d.must(err)
	d.must(writer.Close())
	if silent, err := rbd.SilentOwners(d.a, view); err != nil || len(silent) > 0 {
		t.Errorf("got %q, %v", silent, err)
	}
	d.must(view.Close())

	// lockstep assess makes the same check in Python.
	d.runPython("cmd/internal/cinder/assess/cephreader/rbdflaws_test.py")
}

// runPython runs a test in Python against the two clusters. Its path begins at the root of the source.
func (l *lab) runPython(path string) {
	l.Helper()
	if out, err := exec.CommandContext(l.Context(), "/usr/bin/python3", "-B", l.path("../"+path)).CombinedOutput(); err != nil {
		l.Errorf("%v:\n%s", err, out)
	}
}
