package term

import (
	"context"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

// LookEvery is the interval at which awaitStatus polls.
const LookEvery = 100 * time.Millisecond

// AwaitStatus polls a status until it differs from passing. A node has answered this
// command before, so it retries while no node answers. If the command ends first, the error names
// follow as the command that shows the progress.
func AwaitStatus(ctx context.Context, what, passing, follow string, look func() (string, error)) error {
	ticker := time.NewTicker(LookEvery)
	defer ticker.Stop()
	for {
		status, err := look()
		switch {
		case client.IdentityUnavailable(err): // the work continues without Keystone
		case err != nil && ctx.Err() == nil && !client.Passing(err): //mutant:waiting-ends-with-the-node
			return err
		case err == nil && status != passing:
			return nil
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return Exit(ExitRunning, fmt.Errorf("%s was %s when this command ended; the operation continues, and to follow it, type: %s",
				what, passing, follow))
		}
	}
}

// IfSlow says what a command waits for, unless it calls done within a few seconds.
func (a *App) IfSlow(text string) (done func()) {
	said := make(chan struct{})
	slow := time.AfterFunc(5*time.Second, func() {
		defer close(said)
		a.Err.Line(text)
	})
	return func() {
		if !slow.Stop() {
			<-said
		}
	}
}
