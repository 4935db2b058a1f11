// Package blockjobs remembers the jobs that a [driverhost.BlockDriver] has opened, and checks the
// requests for them.
package blockjobs

import (
	"fmt"
	"io/fs"
	"maps"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// abandonedAfter is the time without a call after which a job must have moved to another member.
const abandonedAfter = 24 * time.Hour

// Table has the open jobs of one driver. T says where the bytes of a job are. It must need no
// closing, because the table forgets jobs without notice. The zero value is an empty table.
type Table[T any] struct {
	mu   sync.Mutex
	jobs map[string]*job[T]
}

type job[T any] struct {
	location T
	token    driverhost.Token
	size     int64
	writable bool
	lastUsed time.Time
}

// Check returns [fs.ErrInvalid] for a job that would write to a snapshot or to a frozen copy.
func Check(req driverhost.BlocksJob) error {
	if req.Write && (req.Freeze || req.Snapshot != nil) {
		return fmt.Errorf("job %s cannot write to a snapshot or a frozen copy: %w", req.Job, fs.ErrInvalid)
	}
	return nil
}

// Open adds or replaces a job with a size in bytes, and forgets the abandoned ones.
func (t *Table[T]) Open(req driverhost.BlocksJob, size int64, location T) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.jobs == nil {
		t.jobs = map[string]*job[T]{}
	}
	maps.DeleteFunc(t.jobs, func(_ string, j *job[T]) bool { return time.Since(j.lastUsed) > abandonedAfter })
	t.jobs[req.Job] = &job[T]{location: location, token: req.Token, size: size, writable: req.Write, lastUsed: time.Now()}
}

// Forget removes a job, and returns its location if it was open.
func (t *Table[T]) Forget(id string) (location T, open bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	j, open := t.jobs[id]
	if !open {
		return location, false
	}
	delete(t.jobs, id)
	return j.location, true
}

// ForgetBefore removes the jobs that were opened with a lower token.
func (t *Table[T]) ForgetBefore(token driverhost.Token) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.jobs, func(_ string, j *job[T]) bool { return j.token.Less(token) })
}

// Readable returns the location of a request's job. It returns [driverhost.ErrFenced] for a lower token
// than the job's, and [fs.ErrInvalid] if the job is not open or lacks the range.
func (t *Table[T]) Readable(req driverhost.BlocksRequest) (T, error) {
	j, err := t.find(req)
	return j.location, err
}

// Writable is like Readable, and also refuses a job that was not opened for writing.
func (t *Table[T]) Writable(req driverhost.BlocksRequest) (T, error) {
	j, err := t.find(req)
	if err == nil && !j.writable {
		err = fmt.Errorf("job %s is open only for reading: %w", req.Job, fs.ErrInvalid)
	}
	return j.location, err
}

func (t *Table[T]) find(req driverhost.BlocksRequest) (job[T], error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	j, open := t.jobs[req.Job]
	switch {
	case !open || j.token.Less(req.Token):
		return job[T]{}, fmt.Errorf("job %s is not open: %w", req.Job, fs.ErrInvalid)
	case req.Token.Less(j.token):
		return job[T]{}, fmt.Errorf("job %s: %w", req.Job, driverhost.ErrFenced)
	case req.Offset < 0 || req.Length < 0 || req.Length > j.size-req.Offset:
		return job[T]{}, fmt.Errorf("%d bytes at %d are outside the %d bytes of job %s: %w",
			req.Length, req.Offset, j.size, req.Job, fs.ErrInvalid)
	}
	j.lastUsed = time.Now()
	return *j, nil
}
