//go:build ceph

package images

// #cgo LDFLAGS: -lrados
// #include <rados/librados.h>
import "C"

// ignoreFull lets the job free space in a full pool. go-ceph 0.30 lacks this call.
func (j *job) ignoreFull() { C.rados_set_pool_full_try(C.rados_ioctx_t(j.pool.Pointer())) }
