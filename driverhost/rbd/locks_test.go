//go:build ceph

package rbd_test

import (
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
}
