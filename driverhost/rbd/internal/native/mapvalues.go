//go:build ceph

package native

/*
#include <errno.h>
#include <rados/librados.h>
*/
import "C"

import "github.com/ceph/go-ceph/rados"

// ReplaceMapValue sets a key in the map of an object, even in a full pool. It returns [ErrChanged] unless the
// key still has the old value.
func ReplaceMapValue(io *rados.IOContext, object, key string, old, value []byte) error {
	var s cStrings
	defer s.free()
	op := C.rados_create_write_op()
	defer C.rados_release_write_op(op)

	name := s.add(key)
	content := s.add(string(value))
	size := C.size_t(len(value))
	C.rados_write_op_assert_exists(op)
	C.rados_write_op_omap_cmp(op, name, C.LIBRADOS_CMPXATTR_OP_EQ, s.add(string(old)), C.size_t(len(old)), nil)
	C.rados_write_op_omap_set(op, &name, &content, &size, 1) //nolint:gocritic // cgo's pointer check repeats an operand

	result := C.rados_write_op_operate(op, handle(io), s.add(object), nil, C.LIBRADOS_OPERATION_FULL_TRY)
	if result == -C.ECANCELED {
		return ErrChanged
	}
	return errorOf(result)
}
