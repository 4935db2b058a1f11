//go:build ceph

// Package native binds the few functions of librados and librbd that go-ceph's stable API lacks.
package native

/*
#cgo LDFLAGS: -lrados -lrbd
#include <stdlib.h>
#include <rados/librados.h>
*/
import "C"

import (
	"syscall"
	"unsafe"

	"github.com/ceph/go-ceph/rados"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// cephError is a negative errno value, with the same method as the errors of go-ceph.
type cephError int

func (e cephError) Error() string { return syscall.Errno(-e).Error() }

// ErrorCode returns the negative errno value.
func (e cephError) ErrorCode() int { return int(e) }

func errorOf(result C.int) error {
	if result < 0 {
		return cephError(result)
	}
	return nil
}

// cStrings owns the C strings of one call.
type cStrings []*C.char

func (s *cStrings) add(text string) *C.char {
	copied := C.CString(text)
	*s = append(*s, copied)
	return copied
}

func (s *cStrings) free() {
	for _, copied := range *s {
		C.free(unsafe.Pointer(copied))
	}
}

func handle(io *rados.IOContext) C.rados_ioctx_t { return C.rados_ioctx_t(io.Pointer()) }

// Reader returns a reader for the objects of a pool.
func Reader(io *rados.IOContext) cls.Reader {
	return func(object string, calls ...cls.Call) ([]byte, error) {
		var s cStrings
		defer s.free()
		op := C.rados_create_read_op()
		defer C.rados_release_read_op(op)

		// librados keeps the pointers to the outputs between two calls, which cgo forbids for Go's memory.
		type output struct {
			data *C.char
			size C.size_t
		}
		memory := C.calloc(C.size_t(len(calls)), C.size_t(unsafe.Sizeof(output{})))
		defer C.free(memory)
		outputs := unsafe.Slice((*output)(memory), len(calls))
		for i, call := range calls {
			data := &outputs[i].data
			size := &outputs[i].size
			C.rados_read_op_exec(op, s.add(call.Class), s.add(call.Method), s.add(string(call.Input)), C.size_t(len(call.Input)), data, size, nil)
		}
		result := C.rados_read_op_operate(op, handle(io), s.add(object), 0)

		var all []byte
		for _, o := range outputs {
			all = append(all, unsafe.Slice((*byte)(unsafe.Pointer(o.data)), o.size)...)
			C.rados_buffer_free(o.data)
		}
		return all, errorOf(result)
	}
}

// Write sends calls to an object, and sets extended attributes of it, in one transaction.
func Write(io *rados.IOContext, object string, attributes map[string]string, calls ...cls.Call) error {
	var s cStrings
	defer s.free()
	op := C.rados_create_write_op()
	defer C.rados_release_write_op(op)
	C.rados_write_op_assert_exists(op)
	for _, call := range calls {
		C.rados_write_op_exec(op, s.add(call.Class), s.add(call.Method), s.add(string(call.Input)), C.size_t(len(call.Input)), nil)
	}
	for name, value := range attributes {
		C.rados_write_op_setxattr(op, s.add(name), s.add(value), C.size_t(len(value)))
	}
	return errorOf(C.rados_write_op_operate(op, handle(io), s.add(object), nil, 0))
}

// NewSnapshotID allocates a snapshot id in a pool.
func NewSnapshotID(io *rados.IOContext) (uint64, error) {
	var id C.rados_snap_t
	result := C.rados_ioctx_selfmanaged_snap_create(handle(io), &id)
	return uint64(id), errorOf(result)
}

// PreserveSnapshots makes all later writes through io keep the content of an image's snapshots.
// The oldest comes first.
func PreserveSnapshots(io *rados.IOContext, snapshots []cls.Snapshot) error {
	return preserve(handle(io), snapshots)
}

func preserve(io C.rados_ioctx_t, snapshots []cls.Snapshot) error {
	if len(snapshots) == 0 {
		return nil
	}
	newestFirst := make([]C.rados_snap_t, len(snapshots))
	for i, snapshot := range snapshots {
		newestFirst[len(snapshots)-1-i] = C.rados_snap_t(snapshot.ID)
	}
	return errorOf(C.rados_ioctx_selfmanaged_snap_set_write_ctx(io, newestFirst[0], &newestFirst[0], C.int(len(newestFirst))))
}

// RollBack gives an object the content that it has in a snapshot. The data stay within the OSDs.
func RollBack(io *rados.IOContext, object string, snapshotID uint64) error {
	var s cStrings
	defer s.free()
	return errorOf(C.rados_ioctx_selfmanaged_snap_rollback(handle(io), s.add(object), C.rados_snap_t(snapshotID)))
}
