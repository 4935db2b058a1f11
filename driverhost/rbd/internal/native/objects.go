//go:build ceph

package native

/*
#include <errno.h>
#include <stdlib.h>
#include <rados/librados.h>

// open_pool opens a context of its own, because the snapshot to read and the snapshots to preserve
// are settings of a context.
static int open_pool(rados_ioctx_t other, int64_t pool, rados_snap_t snapshot, rados_ioctx_t *io) {
	int result = rados_ioctx_create2(rados_ioctx_get_cluster(other), pool, io);
	if (result == 0) {
		rados_ioctx_snap_set_read(*io, snapshot);
	}
	return result;
}

// A query is a read request under way. librados writes to it until finish_query returns.
struct query {
	rados_read_op_t op;
	rados_completion_t completion;
	int result;
	uint64_t size;
	time_t written;
	uint64_t version;
};

static void begin_query(struct query *q) {
	q->op = rados_create_read_op();
	rados_read_op_stat(q->op, &q->size, &q->written, NULL);
}

static void add_checksums(struct query *q, uint64_t offset, size_t length, size_t chunk, char *output, size_t output_size) {
	static const char seed[4];
	rados_read_op_checksum(q->op, LIBRADOS_CHECKSUM_TYPE_CRC32C, seed, sizeof seed, offset, length, chunk, output, output_size, NULL);
	rados_read_op_set_flags(q->op, LIBRADOS_OP_FLAG_FADVISE_NOCACHE);
}

static void send_query(struct query *q, rados_ioctx_t io, const char *object) {
	q->result = rados_aio_create_completion2(NULL, NULL, &q->completion);
	if (q->result == 0) {
		q->result = rados_aio_read_op_operate(q->op, io, q->completion, object, 0);
	}
}

static void finish_query(struct query *q) {
	if (q->result == 0) {
		rados_aio_wait_for_complete(q->completion);
		q->result = rados_aio_get_return_value(q->completion);
		q->version = rados_aio_get_version(q->completion);
	}
	if (q->completion != NULL) {
		rados_aio_release(q->completion);
	}
	rados_release_read_op(q->op);
}
*/
import "C"

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"unsafe"

	"github.com/ceph/go-ceph/rados"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

// ErrChanged means that an object was written between two requests that need it unchanged.
var ErrChanged = errors.New("the object has changed")

// Objects are the data objects of an image, as a snapshot or [cls.Head] has them. Its methods
// bypass librbd: they take no lock, and neither read nor update the object map.
type Objects struct {
	IO       *rados.IOContext // of any pool in the cluster
	Pool     int64            // id of the pool with the data
	Prefix   string
	Snapshot uint64
}

func (o Objects) name(object uint64) string { return fmt.Sprintf("%s.%016x", o.Prefix, object) }

// open returns a context that the caller destroys.
func (o Objects) open() (C.rados_ioctx_t, error) {
	var io C.rados_ioctx_t
	result := C.open_pool(handle(o.IO), C.int64_t(o.Pool), C.rados_snap_t(o.Snapshot), &io) //nolint:gocritic // cgo's pointer check repeats an operand
	return io, errorOf(result)
}

// newQueries returns zeroed queries in C's memory. The caller frees the address of the first.
func newQueries(count int) []C.struct_query {
	return unsafe.Slice((*C.struct_query)(C.calloc(C.size_t(count), C.sizeof_struct_query)), count)
}

func objectOf(q *C.struct_query) (replica.Object, error) {
	if q.result == -C.ENOENT {
		return replica.Object{}, nil
	}
	found := replica.Object{Exists: true, Version: uint64(q.version), Size: uint64(q.size), Written: int64(q.written)}
	return found, errorOf(q.result)
}

// Stat describes objects, without their checksums. It sends all requests at once.
func (o Objects) Stat(objects []uint64) ([]replica.Object, error) {
	if len(objects) == 0 {
		return nil, nil
	}
	io, err := o.open()
	if err != nil {
		return nil, err
	}
	defer C.rados_ioctx_destroy(io)
	var s cStrings
	defer s.free()
	queries := newQueries(len(objects))
	defer C.free(unsafe.Pointer(&queries[0]))

	for i, object := range objects {
		C.begin_query(&queries[i])
		C.send_query(&queries[i], io, s.add(o.name(object)))
	}
	for i := range queries {
		C.finish_query(&queries[i])
	}
	found := make([]replica.Object, len(objects))
	for i, object := range objects {
		if found[i], err = objectOf(&queries[i]); err != nil {
			return nil, fmt.Errorf("stat %s: %w", o.name(object), err)
		}
	}
	return found, nil
}

// Checksum describes an object, with checksums that its OSD computes. size is the object's last
// known size. It returns [ErrChanged] if the object has another size by now.
func (o Objects) Checksum(object, size uint64) (replica.Object, error) {
	io, err := o.open()
	if err != nil {
		return replica.Object{}, err
	}
	defer C.rados_ioctx_destroy(io)
	var s cStrings
	defer s.free()
	q := &newQueries(1)[0]
	defer C.free(unsafe.Pointer(q))

	// An OSD checks only whole chunks, so a shorter last chunk needs an operation of its own.
	// Each answer is a count, followed by that many checksums.
	const word = 4
	whole := size / replica.ChunkSize
	rest := size % replica.ChunkSize
	wholeOutput := word + whole*word
	memory := C.calloc(1, C.size_t(wholeOutput+2*word))
	defer C.free(memory)
	output := unsafe.Slice((*byte)(memory), wholeOutput+2*word)

	C.begin_query(q)
	if whole > 0 {
		C.add_checksums(q, 0, C.size_t(size-rest), replica.ChunkSize, (*C.char)(memory), C.size_t(wholeOutput))
	}
	if rest > 0 {
		C.add_checksums(q, C.uint64_t(size-rest), C.size_t(rest), 0, (*C.char)(unsafe.Add(memory, wholeOutput)), 2*word)
	}
	C.send_query(q, io, s.add(o.name(object)))
	C.finish_query(q)

	found, err := objectOf(q)
	switch {
	case q.result == -C.EINVAL: // it has shrunk, and no longer ends with a whole chunk
		return replica.Object{}, ErrChanged
	case err != nil:
		return replica.Object{}, fmt.Errorf("checksum %s: %w", o.name(object), err)
	case !found.Exists:
		return found, nil
	case found.Size != size:
		return replica.Object{}, ErrChanged
	case uint64(binary.LittleEndian.Uint32(output)) != whole:
		return replica.Object{}, fmt.Errorf("checksum %s: the OSD has not answered with %d checksums", o.name(object), whole)
	}
	for chunk := range whole {
		found.Checksums = append(found.Checksums, binary.LittleEndian.Uint32(output[word+chunk*word:]))
	}
	if rest > 0 {
		partial := binary.LittleEndian.Uint32(output[wholeOutput+word:])
		found.Checksums = append(found.Checksums, replica.Checksum(partial, make([]byte, replica.ChunkSize-rest)))
	}
	return found, nil
}

// Read returns a part of an object. It has zeros where the object has ended.
func (o Objects) Read(object, offset, length uint64) ([]byte, error) {
	io, err := o.open()
	if err != nil {
		return nil, err
	}
	defer C.rados_ioctx_destroy(io)
	var s cStrings
	defer s.free()
	data := make([]byte, length)
	result := C.rados_read(io, s.add(o.name(object)), (*C.char)(unsafe.Pointer(&data[0])), C.size_t(length), C.uint64_t(offset))
	if result < 0 && result != -C.ENOENT {
		return nil, fmt.Errorf("read %s: %w", o.name(object), errorOf(result))
	}
	return data, nil
}

// Extent is new content for a part of an object. Without Data, it becomes a hole.
type Extent struct {
	Offset uint64
	Length uint64
	Data   []byte
}

// Patch is a change of one object, which the OSD makes in one transaction.
type Patch struct {
	// Expected is the object's state. If its version has changed, so that rbd-mirror may have
	// written newer data, the patch fails with [ErrChanged].
	Expected replica.Object
	// Preserve are the snapshots that keep their content, the oldest first. The change also shows
	// in any later snapshot that shares the object with the image.
	Preserve []cls.Snapshot
	Remove   bool
	Extents  []Extent
}

// Apply changes an object of the image itself, whichever snapshot o reads.
func (o Objects) Apply(object uint64, patch Patch) error {
	o.Snapshot = cls.Head
	io, err := o.open()
	if err != nil {
		return err
	}
	defer C.rados_ioctx_destroy(io)
	if err := preserve(io, patch.Preserve); err != nil {
		return err
	}
	var s cStrings
	defer s.free()
	op := C.rados_create_write_op()
	defer C.rados_release_write_op(op)

	if patch.Expected.Exists {
		C.rados_write_op_assert_exists(op)
		C.rados_write_op_assert_version(op, C.uint64_t(patch.Expected.Version))
	} else {
		C.rados_write_op_create(op, C.LIBRADOS_CREATE_EXCLUSIVE, nil)
	}
	for _, e := range patch.Extents {
		if e.Data == nil {
			C.rados_write_op_zero(op, C.uint64_t(e.Offset), C.uint64_t(e.Length))
		} else {
			C.rados_write_op_write(op, s.add(string(e.Data)), C.size_t(e.Length), C.uint64_t(e.Offset))
		}
	}
	if patch.Remove {
		C.rados_write_op_remove(op)
	}

	result := C.rados_write_op_operate(op, io, s.add(o.name(object)), nil, 0)
	if slices.Contains([]C.int{C.ERANGE, C.EOVERFLOW, C.EEXIST, C.ENOENT}, -result) {
		return ErrChanged
	}
	if result < 0 {
		return fmt.Errorf("write %s: %w", o.name(object), errorOf(result))
	}
	return nil
}
