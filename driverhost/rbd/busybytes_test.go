//go:build ceph

package rbd_test

import (
	"bytes"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"
)

// storedObjects lists where the data objects of each image begin, by the prefix of their names.
// One listing of the pool spares the test from reading the holes of all volumes.
type storedObjects map[string][]int64

func listObjects(pool *rados.IOContext) (storedObjects, error) {
	stored := storedObjects{}
	err := pool.ListObjects(func(name string) {
		dot := strings.LastIndexByte(name, '.')
		number, err := strconv.ParseInt(name[dot+1:], 16, 64)
		if err == nil && strings.HasPrefix(name, "rbd_data.") {
			stored[name[:dot]] = append(stored[name[:dot]], number*objectSize)
		}
	})
	return stored, err
}

// objectBuffers has pairs of buffers, because allocating them costs more than the comparison.
var objectBuffers = sync.Pool{New: func() any { return new([2][objectSize]byte) }}

// eachObject calls do with the actual and the modelled bytes of all objects that may hold data.
func eachObject(image *ceph.Image, model volumeModel, stored []int64, do func(object int64, got, want []byte) error) error {
	buffers, _ := objectBuffers.Get().(*[2][objectSize]byte)
	defer objectBuffers.Put(buffers)
	got := buffers[0][:]
	want := buffers[1][:]

	objects := append(model.objects(), stored...)
	slices.Sort(objects)
	for _, object := range slices.Compact(objects) {
		if _, err := image.ReadAt(got, object); err != nil {
			return err
		}
		model.content(object, want)
		if err := do(object, got, want); err != nil {
			return err
		}
	}
	return nil
}

// compareBytes compares every byte of a volume with its model, and returns how many old bytes the
// model has excused. It then makes the volume equal to the model, so later comparisons need no excuse.
func compareBytes(pool *rados.IOContext, model volumeModel, stored storedObjects) (stale int, err error) {
	image, err := ceph.OpenImage(pool, model.name, ceph.NoSnapshot)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, image.Close()) }()
	info, err := image.Stat()
	if err != nil {
		return 0, err
	}
	// The flush takes the lock. Only then does librbd believe the object map, as it does for a guest.
	if err := image.Flush(); err != nil {
		return 0, err
	}
	err = eachObject(image, model, stored[info.Block_name_prefix], func(object int64, got, want []byte) error {
		excused, err := model.check(object, got, want)
		if err != nil || !model.isChanged(object) || bytes.Equal(got, want) {
			return err
		}
		stale += excused
		_, err = image.WriteAt(want[:windowSize], object)
		return err
	})
	return stale, err
}

// objects returns where the objects begin that may hold data.
func (m volumeModel) objects() (all []int64) {
	for start := int64(0); start < changedStart+changedObjects*objectSize; start += objectSize {
		if !isBulkObject(start) || m.bulkAfter != 0 {
			all = append(all, start)
		}
	}
	return all
}
