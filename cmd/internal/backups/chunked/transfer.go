package chunked

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// download reads an object, and continues after a lost connection. Servers drop a slow reader, and
// a job reads its lists over hours.
type download struct {
	open   func(offset int64) (io.ReadCloser, error)
	body   io.ReadCloser
	opened int64 // the offset at which body began
	offset int64
	failed error // of the store
}

func (p place) download(ctx context.Context, name string) *download {
	return &download{open: func(offset int64) (io.ReadCloser, error) { return p.container.Open(ctx, name, offset) }}
}

// Read implements [io.Reader].
func (d *download) Read(p []byte) (int, error) {
	if d.body == nil && d.failed == nil {
		d.body, d.failed = d.open(d.offset)
		d.opened = d.offset
	}
	if d.failed != nil {
		return 0, d.failed
	}
	n, err := d.body.Read(p)
	d.offset += int64(n)
	if _, away := driverhost.RetryDelay(err); away && d.offset > d.opened {
		d.close()
		return n, nil
	}
	if !errors.Is(err, io.EOF) {
		d.failed = err
	}
	return n, err
}

func (d *download) close() {
	if d.body != nil {
		_ = d.body.Close() // reading leaves nothing to flush
		d.body = nil
	}
}

// blame returns the cause of a decoder's error: the store's failure, or else damage.
func (d *download) blame(err error) error {
	if err == nil {
		return nil
	}
	return cmp.Or(d.failed, fmt.Errorf("damaged: %.300s", err.Error()))
}

// upload stores the output of write, unless that fails.
func (p place) upload(ctx context.Context, name string, write func(io.Writer) error) error {
	out, in := io.Pipe()
	var writer errgroup.Group
	writer.Go(func() error {
		err := write(in)
		_ = in.CloseWithError(err) // it never fails
		return err
	})
	err := p.container.Stream(ctx, name, out)
	_ = out.Close() // it never fails
	cause := writer.Wait()
	if errors.Is(cause, io.ErrClosedPipe) {
		return cmp.Or(err, cause)
	}
	return cmp.Or(cause, err)
}
