package worker_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// locker is a member whose driver takes locks.
type locker struct {
	*node
	lock func(ctx context.Context, name string) (unlock func(), err error)
}

// startLocker starts a member after the given commands. Its driver opens once open is closed.
func startLocker(t *testing.T, open <-chan struct{}, before ...fsm.Command) *locker {
	t.Helper()
	l, w, d := &locker{}, newWorld(t), newDriver()
	for _, host := range []string{hostName, otherHost} {
		w.must(fsm.RegisterService{Host: host, Node: host[:2], Cluster: clusterName, Targets: []string{"site-b", "site-c"}})
	}
	w.must(before...)
	l.node = start(w, d, func(_ *worker.Config, svc *worker.Service) {
		svc.Open = func(ctx context.Context, req driverhost.OpenRequest) (driverhost.Process, error) {
			l.lock = req.Lock
			select {
			case <-open:
				return d, nil
			case <-ctx.Done():
				return nil, context.Cause(ctx)
			}
		}
	})
	l.lease.grant()
	synctest.Wait()
	return l
}

// want asks for the lock "array". The channel gets the function that releases it.
func (l *locker) want(ctx context.Context) <-chan func() {
	granted := make(chan func(), 1)
	go func() {
		if unlock, err := l.lock(ctx, "array"); err == nil {
			granted <- unlock
		}
	}()
	synctest.Wait()
	return granted
}

// holds checks which member holds the lock "array", once everything has settled.
func (l *locker) holds(want string) {
	l.tb.Helper()
	<-time.After(time.Minute)
	if held, _ := l.Applied().Lock(clusterName, "array"); held.Host != want {
		l.tb.Errorf("%q holds the lock, want %q", held.Host, want)
	}
}

func TestLocks(t *testing.T) {
	t.Parallel()
	ofOther := fsm.TakeLock{Host: otherHost, Name: "array", Ticket: 1}
	bubble(t, "a call waits for another member", func(t *testing.T) {
		l := startLocker(t, nil, ofOther)
		granted := l.want(t.Context())
		if len(granted) > 0 {
			t.Error("two members hold the lock")
		}
		l.must(fsm.ReleaseLock{Host: otherHost, Ticket: 1})
		l.holds(hostName)
		(<-granted)()
		l.holds("")
	})
	bubble(t, "a call waits for another call of its member", func(t *testing.T) {
		l := startLocker(t, nil)
		first, second := l.want(t.Context()), l.want(t.Context())
		if len(second) > 0 {
			t.Error("two calls hold the lock")
		}
		(<-first)()
		(<-second)()
		l.holds("")
	})
	bubble(t, "a lock that commits after its call has given up is released", func(t *testing.T) {
		l := startLocker(t, nil)
		late := make(chan fsm.Command, 1)
		l.loseCommands(func(cmd fsm.Command) error {
			if _, takes := cmd.(fsm.TakeLock); takes && len(late) == 0 {
				late <- cmd
			}
			return errBroken
		})
		ctx, cancel := context.WithCancel(t.Context())
		l.want(ctx)
		cancel()
		synctest.Wait()
		l.loseCommands(nil)
		l.must(<-late)
		l.holds("")
	})
	bubble(t, "the locks of an earlier agent stay while its driver may run", func(t *testing.T) {
		open := make(chan struct{})
		l := startLocker(t, open, fsm.TakeLock{Host: hostName, Name: "array", Ticket: 1})
		l.holds(hostName)
		close(open)
		l.holds("")
	})
	bubble(t, "a lock that the log cannot hold is refused", func(t *testing.T) {
		l := startLocker(t, nil)
		if _, err := l.lock(t.Context(), strings.Repeat("x", 256)); !errors.Is(err, fsm.ErrInvalid) {
			t.Errorf("a long name: %v", err)
		}
	})
}
