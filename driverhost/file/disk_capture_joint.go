package file

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
)

// jointTimeout is how long a joint capture waits for a pause in the writes, after its first attempt.
const jointTimeout = 3 * time.Second

// errNoJointPause means that a joint capture has failed because of writes. Its text reaches users.
var errNoJointPause = fmt.Errorf("%w: the writes to the volumes never paused, so no copy would show them at one moment: "+
	"pause the writes for as long as it takes to read the volumes", driverhost.ErrBusy)

// jointCapture reads several files that others may write to, until it has passed on the bytes of one
// instant of them all. It applies the first two proofs of a [capture] to all files at once.
type jointCapture []*jointFile

// jointFile is one file of a joint capture.
type jointFile struct {
	capture

	// known is a state in which the file has the stored bytes, for as long as it keeps that state.
	// It is zero while the file must be read.
	known fileState

	// forget drops the bytes that were known before the capture began. It may be nil.
	forget func()

	before       fileState // at the start of the attempt
	timesSuffice bool      // in this attempt
}

// run returns nil if the stored blocks of all files are crash-consistent together.
func (j jointCapture) run(ctx context.Context) error {
	for _, f := range j {
		f.reset()
	}

	err := j.attempt(ctx)
	began := time.Now()
	for attempts := 0; errors.Is(err, errWritten); attempts++ {
		if attempts >= minAttempts && time.Since(began) > jointTimeout {
			return errNoJointPause
		}
		if err := sleep.For(ctx, time.Millisecond); err != nil {
			return err
		}
		err = j.attempt(ctx)
	}
	return err
}

// attempt succeeds if no file was written between its first and its last step.
func (j jointCapture) attempt(ctx context.Context) (err error) {
	for _, f := range j {
		if f.before, err = currentState(f.source); err != nil {
			return err
		}
		if f.before.Size != f.size {
			return driverhost.RetryAfter(time.Second, fmt.Errorf("%s was extended meanwhile", f.source.Name()))
		}
	}

	// Files whose times may miss a write must be read twice with the same bytes.
	unproven := j
	for range 2 {
		var again jointCapture
		readTwice := true
		for _, f := range unproven {
			differed, err := f.read(ctx, j.unwritten)
			if err != nil && !errors.Is(err, errWritten) {
				return err
			}
			if !f.timesSuffice {
				again = append(again, f)
				readTwice = readTwice && !differed && f.passes > 1
			}
		}
		if err := j.unwritten(); err != nil || readTwice {
			return err
		}
		unproven = again
	}
	return errWritten
}

// unwritten returns errWritten if the state of any file has changed during the attempt.
func (j jointCapture) unwritten() error {
	for _, f := range j {
		now, err := currentState(f.source)
		if err != nil {
			return err
		}
		if now != f.before {
			return errWritten
		}
	}
	return nil
}

// read makes a pass, unless the bytes of the file are known. See [capture.pass].
func (f *jointFile) read(ctx context.Context, check func() error) (differed bool, err error) {
	if f.known == f.before {
		f.timesSuffice = true
		return false, nil
	}
	f.known = fileState{}
	if f.passes == 0 && f.forget != nil {
		f.forget()
	}
	f.timesSuffice = showsEveryWrite(f.source, f.before)

	// The data of a direct write can arrive long after the times have changed. A later attempt may
	// rely on this pass only if no write can be under way.
	isOld := time.Since(time.Unix(0, f.before.Changed)) >= readAgain
	if !f.timesSuffice || (!isOld && !atRest(f.source, f.before)) {
		return f.pass(ctx, check)
	}
	differed, err = f.pass(ctx, jointCapture{f}.unwritten)
	if err == nil {
		f.known = f.before
	}
	return differed, err
}
