package ceph

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/driverhost"
)

// Worker carries out a call. For [Describe] it returns the volume's metadata.
type Worker func(ctx context.Context, call Call, agent *Agent) (volume []byte, err error)

// Serve answers one call from a pipe. It returns soon after that pipe is closed, even if the worker
// hangs in Ceph's libraries. The process must then exit, which ends the goroutines.
func Serve(ctx context.Context, in *os.File, out io.Writer, work Worker) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	agent := &Agent{wire: newWire(in, out), abort: cancel}
	var call Call
	if err := agent.decoder.Decode(&call); err != nil {
		return fmt.Errorf("read the agent's call: %w", err)
	}
	agent.stallTimeout = 5 * call.Patience // the disk may be throttled, or wait for a lease
	if err := agent.Alive(); err != nil {
		return err
	}

	// The agent closes the pipe once it has the result, or to cancel the call.
	go func() {
		awaitHangup(in)
		cancel()
	}()
	done := make(chan error, 1)
	go func() { done <- agent.sendResult(work(ctx, call, agent)) }()
	<-ctx.Done()
	select {
	case err := <-done:
		return err
	case <-time.After(exitGrace):
		return context.Cause(ctx)
	}
}

func awaitHangup(pipe *os.File) {
	for {
		// Without requested events, poll returns only for a hangup or an error.
		_, err := unix.Poll([]unix.PollFd{{Fd: int32(pipe.Fd())}}, -1)
		if !errors.Is(err, unix.EINTR) {
			return
		}
	}
}

// Agent is the program's side of a call, and the job's [backupstore.Disk].
type Agent struct {
	wire

	mu           sync.Mutex // held from a request to its answer
	stallTimeout time.Duration
	abort        func() // a frozen agent must not keep an image locked
}

func (a *Agent) roundTrip(kind string, part driverhost.Extent, data, into []byte) ([]driverhost.Extent, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	timer := time.AfterFunc(a.stallTimeout, a.abort)
	defer timer.Stop()
	if err := a.send(request{Kind: kind, Range: part}, data); err != nil {
		return nil, err
	}
	var got answer
	if err := a.decoder.Decode(&got); err != nil {
		return nil, err
	}
	_, err := io.ReadFull(a.in, into)
	return got.Extents, err
}

func (a *Agent) sendAndWait(kind string, part driverhost.Extent, data []byte) error {
	_, err := a.roundTrip(kind, part, data, nil)
	return err
}

func (a *Agent) sendResult(volume []byte, err error) error {
	r := request{Kind: askEnd, Volume: volume}
	if err != nil {
		_, retryable := driverhost.RetryDelay(err)
		r.Failure = err.Error()
		r.Away = retryable || errors.Is(err, context.Canceled)
		r.Full = errors.Is(err, objects.ErrFull)
	}
	return a.send(r, nil)
}

// Extents implements [backupstore.Disk].
func (a *Agent) Extents(_ context.Context, within driverhost.Extent) ([]driverhost.Extent, error) {
	return a.roundTrip(askExtents, within, nil, nil)
}

// Changed implements [backupstore.Disk].
func (a *Agent) Changed(_ context.Context, within driverhost.Extent) ([]driverhost.Extent, error) {
	return a.roundTrip(askChanged, within, nil, nil)
}

// Read implements [backupstore.Disk].
func (a *Agent) Read(_ context.Context, into []byte, offset int64) error {
	_, err := a.roundTrip(askRead, driverhost.Extent{Offset: offset, Length: int64(len(into))}, nil, into)
	return err
}

// Write implements [backupstore.Disk].
func (a *Agent) Write(_ context.Context, data []byte, offset int64) error {
	return a.sendAndWait(askWrite, driverhost.Extent{Offset: offset, Length: int64(len(data))}, data)
}

// Zero implements [backupstore.Disk].
func (a *Agent) Zero(_ context.Context, part driverhost.Extent) error {
	return a.sendAndWait(askZero, part, nil)
}

// Reached reports that the work up to an offset need not be repeated.
func (a *Agent) Reached(offset int64) error {
	return a.sendAndWait(askReached, driverhost.Extent{Length: offset}, nil)
}

// Alive sends a heartbeat, which restarts the agent's stall timeout.
func (a *Agent) Alive() error { return a.sendAndWait(askAlive, driverhost.Extent{}, nil) }
