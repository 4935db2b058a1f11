package process

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"

	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// wishful is a driver that wants the locks that a test sends it, and the agent's side of them.
type wishful struct {
	driverpb.DriverClient

	wishes chan map[uint64]string // nil makes the call fail

	mu     sync.Mutex
	events []string
}

func (d *wishful) WantedLocks(_ context.Context, req *driverpb.WantedLocksRequest, _ ...grpc.CallOption) (*driverpb.WantedLocksResponse, error) {
	wanted := <-d.wishes
	if wanted == nil {
		return nil, errors.New("connection lost")
	}
	return &driverpb.WantedLocksResponse{Version: req.GetVersion() + 1, Locks: wanted}, nil
}

func (d *wishful) GrantLock(_ context.Context, req *driverpb.GrantLockRequest, _ ...grpc.CallOption) (*driverpb.Done, error) {
	d.note("told" + req.GetFailure().GetMessage())
	return &driverpb.Done{}, nil
}

func (d *wishful) lock(ctx context.Context, name string) (func(), error) {
	switch name {
	case "bad":
		return nil, errors.New(": refused")
	case "taken":
		<-ctx.Done()
		return nil, errors.New(": given up")
	}
	d.note("take " + name)
	return func() { d.note("release " + name) }, nil
}

func (d *wishful) note(event string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.events = append(d.events, event)
}

// saw checks the events since the last call.
func (d *wishful) saw(t *testing.T, want ...string) {
	t.Helper()
	synctest.Wait()
	d.mu.Lock()
	defer d.mu.Unlock()
	if !slices.Equal(d.events, want) {
		t.Errorf("events %q, want %q", d.events, want)
	}
	d.events = nil
}

func TestALockLastsUntilItsDriverReleasesItOrEnds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		alive, end := context.WithCancel(t.Context())
		d := &wishful{wishes: make(chan map[uint64]string)}
		exited := make(chan struct{})
		go (&remote{driver: services{DriverClient: d}, alive: alive, child: &child{exited: exited}, logger: hclog.NewNullLogger()}).serveLocks(d.lock)

		d.wishes <- map[uint64]string{1: "a"}
		d.saw(t, "take a", "told")
		d.wishes <- map[uint64]string{1: "a", 2: "b"}
		d.saw(t, "take b", "told")
		d.wishes <- map[uint64]string{2: "b"}
		d.saw(t, "release a")
		d.wishes <- map[uint64]string{2: "b", 3: "bad"}
		d.saw(t, "told: refused")
		d.wishes <- nil
		d.wishes <- map[uint64]string{2: "b", 4: "taken"}
		d.saw(t)
		close(d.wishes)
		close(exited)
		d.saw(t, "told: given up") // other processes may still work under b
		end()
		d.saw(t, "release b")
	})
}
