package chunked

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
)

// objectReader reads an object, and continues after a lost connection. Servers drop a slow reader, and
// a job reads its lists over hours.
type objectReader struct {
	open     func(offset int64) (io.ReadCloser, error)
	body     io.ReadCloser
	opened   int64 // the offset at which body began
	offset   int64
	storeErr error // of the store
}

func (p location) openObject(ctx context.Context, name string) *objectReader {
	return &objectReader{open: func(offset int64) (io.ReadCloser, error) { return p.container.Open(ctx, name, offset) }}
}

// Read implements [io.Reader].
func (d *objectReader) Read(p []byte) (int, error) {
	if d.body == nil && d.storeErr == nil {
		d.body, d.storeErr = d.open(d.offset)
		d.opened = d.offset
	}
	if d.storeErr != nil {
		return 0, d.storeErr
	}
	n, err := d.body.Read(p)
	d.offset += int64(n)

	// Reconnect at the next read, but only if this connection has delivered data. Otherwise the job backs off.
	if objects.IsUnavailable(err) && d.offset > d.opened {
		d.close()
		return n, nil
	}
	if !errors.Is(err, io.EOF) {
		d.storeErr = err
	}
	return n, err
}

func (d *objectReader) close() {
	if d.body != nil {
		_ = d.body.Close() // reading leaves nothing to flush
		d.body = nil
	}
}

// decodeError returns the cause of a decoder's error: the store's failure, or else damage.
func (d *objectReader) decodeError(err error) error {
	if err == nil {
		return nil
	}
	return cmp.Or(asAccessError(d.storeErr), fmt.Errorf("damaged: %.300s", err.Error()))
}

// upload stores the output of write, unless that fails. It calls write again for each retry.
func (p location) upload(ctx context.Context, name string, write func(io.Writer) error) error {
	return objects.Retry(ctx, func() error { return p.uploadOnce(ctx, name, write) })
}

func (p location) uploadOnce(ctx context.Context, name string, write func(io.Writer) error) error {
	out, in := io.Pipe()
	var writer errgroup.Group
	writer.Go(func() error {
		err := write(in)
		_ = in.CloseWithError(err) // it never fails
		return err
	})
	err := p.container.Stream(ctx, name, out)
	_ = out.Close() // it never fails

	// Return the error of the side that failed first. A closed pipe means that the store did.
	cause := writer.Wait()
	if errors.Is(cause, io.ErrClosedPipe) {
		return cmp.Or(err, cause)
	}
	return cmp.Or(cause, err)
}
