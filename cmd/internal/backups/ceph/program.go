package ceph

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/cmd/internal/blocks"
	"github.com/lockstep-storage/lockstep/driverhost"
)

// grace is how long the program may take to release its image's lock, once its input has ended.
const grace = time.Second

// errLost means that a pipe has ended before the call.
var errLost = errors.New("the program for Ceph ended early")

// run makes a call in a new process, which ends with its input, and so with the agent.
func (s *Store) run(ctx context.Context, call Call, disk driverhost.Disk, progress driverhost.Progress) ([]byte, error) {
	call.Config, call.Patience, call.From = s.cfg, s.patience, progress.From
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	cmd := exec.CommandContext(ctx, s.cfg.Program, Subcommand)
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	cmd.Cancel, cmd.WaitDelay = func() error { return errors.Join(in.Close(), out.Close()) }, grace
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start the program for Ceph: %w", cmp.Or(errors.Unwrap(err), err)) // without its path
	}
	p := program{wire: newWire(out, in), call: call, disk: disk, progress: progress}
	p.silence = time.AfterFunc(s.patience, func() { cancel(objects.Away(objects.ErrSilent)) })
	defer p.silence.Stop()
	volume, err := p.attend(ctx)
	cause := context.Cause(ctx)
	cancel(nil)
	_ = cmd.Wait() // the last request has the outcome
	switch {
	case !errors.Is(err, errLost):
		return volume, err
	case cause != nil:
		return nil, cause
	case !p.greeted:
		return nil, fmt.Errorf("%w (%v): need the lockstep-driver-rbd of this release", err, cmd.ProcessState)
	}
	return nil, objects.Away(fmt.Errorf("%w (%v)", err, cmd.ProcessState))
}

// program is the agent's side of a call.
type program struct {
	wire

	call     Call
	disk     driverhost.Disk
	progress driverhost.Progress
	silence  *time.Timer // runs while the agent waits for the program
	buffer   blocks.Buffer
	greeted  bool
}

func (p *program) attend(ctx context.Context) (volume []byte, err error) {
	for lost := p.send(p.call, nil); lost == nil; {
		var r request
		if p.receive(&r) != nil {
			break
		}
		if p.greeted = true; r.Kind == askEnd {
			return r.Volume, r.outcome()
		}
		p.silence.Stop()
		a, data, err := p.serve(ctx, r)
		if err != nil {
			return nil, fmt.Errorf("%s at offset %d of the volume: %w", r.Kind, r.Range.Offset, err)
		}
		p.silence.Reset(p.call.Patience)
		lost = p.send(a, data)
	}
	return nil, errLost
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
		return objects.Away(errors.New(r.Failure))
	case r.Failure != "":
		return errors.New(r.Failure)
	}
	return nil
}
