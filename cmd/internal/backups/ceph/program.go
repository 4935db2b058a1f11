package ceph

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/blocks"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

// exitGrace is how long the program may take to release its image's lock, once its input has ended.
const exitGrace = time.Second

// errProgramLost means that a pipe has ended before the call.
var errProgramLost = errors.New("the Ceph driver program ended early")

// runProgram makes a call in a new process, which ends with its input, and so with the agent.
func (s *Store) runProgram(ctx context.Context, call Call, disk backupstore.Disk, progress backupstore.Progress) ([]byte, error) {
	call.Config = s.cfg
	call.Patience = s.stallTimeout
	call.From = progress.From
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	// Start the program. Cancelling closes its pipes first, so that it can release the image's lock.
	cmd := exec.CommandContext(ctx, s.cfg.Program, Subcommand)
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	cmd.Cancel = func() error { return errors.Join(in.Close(), out.Close()) }
	cmd.WaitDelay = exitGrace
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start the Ceph driver program: %w", cmp.Or(errors.Unwrap(err), err)) // without its path
	}

	// Serve its disk requests until it sends a result, exits or stalls.
	p := program{wire: newWire(out, in), call: call, disk: disk, progress: progress}
	p.stallTimer = time.AfterFunc(s.stallTimeout, func() { cancel(objects.Unavailable(objects.ErrTimeout)) })
	defer p.stallTimer.Stop()
	volume, err := p.serveRequests(ctx)
	cause := context.Cause(ctx)
	cancel(nil)
	_ = cmd.Wait() // the last request has the outcome

	// A crash is worth a retry. A program that never sent a request is of another release.
	switch {
	case !errors.Is(err, errProgramLost):
		return volume, err
	case cause != nil:
		return nil, cause
	case !p.hasResponded:
		return nil, fmt.Errorf("%w (%v): need the lockstep-driver-rbd of this release", err, cmd.ProcessState)
	}
	return nil, objects.Unavailable(fmt.Errorf("%w (%v)", err, cmd.ProcessState))
}

// program is the agent's side of a call.
type program struct {
	wire

	call         Call
	disk         backupstore.Disk
	progress     backupstore.Progress
	stallTimer   *time.Timer // runs while the agent waits for the program
	buffer       blocks.Buffer
	hasResponded bool
}

func (p *program) serveRequests(ctx context.Context) (volume []byte, err error) {
	if err := p.send(p.call, nil); err != nil {
		return nil, errProgramLost
	}
	for {
		var r request
		if err := p.receive(&r); err != nil {
			return nil, errProgramLost
		}
		p.hasResponded = true
		if r.Kind == askEnd {
			return r.Volume, r.outcome()
		}

		// Time spent on the disk is not a stall of the program.
		p.stallTimer.Stop()
		a, data, err := p.serve(ctx, r)
		if err != nil {
			return nil, fmt.Errorf("%s at offset %d of the volume: %w", r.Kind, r.Range.Offset, err)
		}
		p.stallTimer.Reset(p.call.Patience)
		if err := p.send(a, data); err != nil {
			return nil, errProgramLost
		}
	}
}

func (p *program) receive(r *request) error {
	if err := p.decoder.Decode(r); err != nil || r.Kind != askWrite {
		return err
	}
	_, err := io.ReadFull(p.in, p.buffer.Move(r.Range))
	return err
}

func (p *program) serve(ctx context.Context, r request) (a answer, data []byte, err error) {
	switch r.Kind {
	case askExtents:
		a.Extents, err = p.disk.Extents(ctx, r.Range)
	case askChanged:
		a.Extents, err = p.disk.Changed(ctx, r.Range)
	case askRead:
		data = p.buffer.Move(r.Range)
		err = p.disk.Read(ctx, data, r.Range.Offset)
	case askWrite:
		err = p.disk.Write(ctx, p.buffer.At(r.Range), r.Range.Offset)
	case askZero:
		err = p.disk.Zero(ctx, r.Range)
	case askReached:
		p.progress.Reached(r.Range.End(), p.call.Size)
	case askAlive:
	default:
		err = errors.ErrUnsupported
	}
	return a, data, err
}

func (r request) outcome() error {
	switch {
	case r.Full:
		return objects.ErrFull
	case r.Away:
		return objects.Unavailable(errors.New(r.Failure))
	case r.Failure != "":
		return errors.New(r.Failure)
	}
	return nil
}
