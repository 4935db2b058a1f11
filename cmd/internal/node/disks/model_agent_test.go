package disks_test

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// This file has the calls of the tracker and the mover. Each takes time, and its caller may crash before or after it.

// raftLog is a log with one node.
type raftLog struct {
	mu    sync.Mutex
	state *fsm.State
	view  *fsm.State // the copy of state that readers share; nil after a command
}

func (l *raftLog) Applied() *fsm.State {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.view == nil {
		l.view = l.state.Clone()
	}
	return l.view
}

func (l *raftLog) Propose(_ context.Context, request string, cmd fsm.Command) (uint64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	m := fsm.Meta{Index: l.state.Index() + 1, Term: 1, At: fsm.TimeOf(time.Now()), Request: request}
	if err := fsm.Check(m, cmd); err != nil {
		return 0, err
	}
	l.view = nil
	return m.Index, l.state.Apply(m, cmd)
}

type workerKey struct{}

type worker struct {
	name  string
	crash context.CancelFunc
}

func crashable(ctx context.Context, name string) (context.Context, context.CancelFunc) {
	ctx, crash := context.WithCancel(ctx)
	return context.WithValue(ctx, workerKey{}, worker{name, crash}), crash
}

// call takes its chances from its name and its time, so that they do not depend on the order of goroutines.
func call[T any](ctx context.Context, c *cloud, name string, do func() (T, error)) (result T, err error) {
	sum := fnv.New64()
	fmt.Fprint(sum, name, time.Now().UnixNano())
	rng := rand.New(rand.NewPCG(c.seed, sum.Sum64()))
	disturb := func() error {
		longest := 10 * time.Millisecond
		if c.isFaulty.Load() && rng.IntN(30) == 0 {
			longest = 6 * time.Second
		}
		time.Sleep(time.Duration(rng.Int64N(int64(longest))))
		if w, ok := ctx.Value(workerKey{}).(worker); ok && c.isFaulty.Load() && rng.IntN(150) == 0 && ctx.Err() == nil {
			w.crash()
			c.event("crash of the " + w.name)
		}
		return ctx.Err()
	}
	if err := disturb(); err != nil {
		return result, err
	}
	result, err = do()
	return result, errors.Join(err, disturb())
}

// agent is Nova and the log, as the tracker and the mover reach them.
type agent struct {
	*novatest.Sites

	cloud *cloud
}

// inventoried is a Nova with an inventory.
type inventoried struct {
	trackedNova

	inventory *instances.Inventory
}

// trackedNova is what a tracker uses of Nova.
type trackedNova interface {
	instances.Compute
	instances.Placer
	instances.ActionLister
}

func (n inventoried) Inventory() *instances.Inventory { return n.inventory }

func (a agent) Applied() *fsm.State { return a.cloud.log.Applied() }

func (a agent) Propose(ctx context.Context, request string, cmd fsm.Command) (uint64, error) {
	name := fmt.Sprintf("%T", cmd)
	switch cmd := cmd.(type) {
	case fsm.RecordDisks:
		name = fmt.Sprintf("%s: %d disks are recorded as %q in %q", cmd.Owner.ID, len(cmd.Disks), cmd.Owner.Stage, cmd.Owner.Generation)
	case fsm.LocateDisks:
		name = fmt.Sprintf("%s: disks are compared, and left at %q: %s", cmd.Instance, cmd.LeftAt, cmd.Problem)
	}
	return call(ctx, a.cloud, name, func() (uint64, error) {
		index, err := a.cloud.log.Propose(ctx, request, cmd)
		if _, isReport := cmd.(fsm.ReportServers); err == nil && !isReport {
			a.cloud.locked(func() { a.cloud.notef("%s", name) })
		}
		if located, ok := cmd.(fsm.LocateDisks); ok && err == nil && located.LeftAt != "" {
			a.cloud.locked(func() { a.cloud.count("disks left at the former primary") })
		}
		return index, err
	})
}

// shown is what Nova last showed of a server.
type shown struct {
	text  string
	since time.Time
}

func (c *cloud) noteChanges() {
	for id, in := range c.instances {
		if text := fmt.Sprint(in.State, in.Task, in.Host, in.LaunchedAt, in.Metadata); text != c.shown[id].text {
			c.shown[id] = shown{text, time.Now()}
		}
	}
}

// Servers lists only the changes, if it is asked to. Only those include deleted servers.
func (a agent) Servers(ctx context.Context, since time.Time) ([]instances.Server, time.Time, error) {
	var at time.Time
	listed, err := call(ctx, a.cloud, "servers", func() (all []instances.Server, err error) {
		all, at, err = a.Sites.Servers(ctx, since)
		a.cloud.locked(func() {
			a.cloud.noteChanges()
			all = slices.DeleteFunc(all, func(s instances.Server) bool {
				return a.cloud.shown[s.ID].since.Before(since) || (since.IsZero() && s.State == instances.Deleted)
			})
		})
		return all, err
	})
	return listed, at, err
}

func (a agent) Server(ctx context.Context, id string) (instances.Server, error) {
	return call(ctx, a.cloud, "server "+id, func() (instances.Server, error) { return a.Sites.Server(ctx, id) })
}

func (a agent) Actions(ctx context.Context, id string) ([]instances.ActionRecord, error) {
	return call(ctx, a.cloud, "actions "+id, func() ([]instances.ActionRecord, error) { return a.Sites.Actions(ctx, id) })
}

func (a agent) Act(ctx context.Context, id string, action instances.Action) error {
	_, err := call(ctx, a.cloud, "act "+id, func() (bool, error) { return true, a.Sites.Act(ctx, id, action) })
	return err
}

func (a agent) Place(ctx context.Context, id string, action instances.Action, to instances.Destination) error {
	_, err := call(ctx, a.cloud, "place "+id, func() (bool, error) { return true, a.Sites.Place(ctx, id, action, to) })
	return err
}

func (a agent) storage(_ string, epoch uint64) driverhost.DiskReplicator {
	return storage{a.cloud, epoch}
}

// storage is the driver behind the member's gate.
type storage struct {
	cloud *cloud
	epoch uint64
}

type (
	request = driverhost.DisksRequest
	result  = driverhost.DisksResult
)

func (s storage) call(ctx context.Context, name string, do func(driver) (result, error)) (result, error) {
	c := s.cloud
	return call(ctx, c, name, func() (found result, err error) {
		c.locked(func() {
			site := c.activeSite()
			if err = c.log.Applied().Admit(member, s.epoch, fsm.CallLook); err != nil {
				return
			}
			if site == c.lostSite {
				err = errors.New("the site does not answer")
				return
			}
			found, err = do(driver{&c.pools, c.at[site], c.at[otherSite(site)]})
		})
		return found, err
	})
}

func (s storage) ListDisks(ctx context.Context, _ request) (result, error) {
	return s.call(ctx, "list", func(d driver) (result, error) { return d.describe(""), nil })
}

func (s storage) InspectDisks(ctx context.Context, req request) (result, error) {
	return s.call(ctx, "inspect "+req.Instance, func(d driver) (result, error) { return d.describe(req.Instance), nil })
}

func (s storage) FlattenDisk(ctx context.Context, req request) error {
	_, err := s.call(ctx, "flatten", func(d driver) (result, error) {
		i := d.home[req.Names[0]]
		if i == nil {
			return result{}, errors.New("no such image")
		}
		i.sharedBytes = 0
		s.cloud.flattened = append(s.cloud.flattened, time.Now())
		return result{}, nil
	})
	return err
}

func (s storage) ReplicateDisks(ctx context.Context, req request) (result, error) {
	return s.call(ctx, "replicate "+req.Instance, func(d driver) (result, error) { return d.replicateDisks(req) })
}

func (s storage) ReleaseDisks(ctx context.Context, req request) error {
	_, err := s.call(ctx, "release "+req.Instance, func(d driver) (result, error) {
		d.release(req.Instance)
		s.cloud.count("release")
		return result{}, nil
	})
	return err
}

func (s storage) QuarantineDisks(ctx context.Context, req request) error {
	_, err := s.call(ctx, "quarantine "+req.Instance, func(d driver) (result, error) {
		if d.quarantine(req.Instance, req.Names) > 0 {
			s.cloud.notef("%s: disks are set aside", req.Instance)
			s.cloud.count("quarantine")
		}
		return result{}, nil
	})
	return err
}

func (s storage) RemoveResizeSnapshot(ctx context.Context, req request) (result, error) {
	return s.call(ctx, "remove the snapshot of "+req.Instance, func(d driver) (result, error) { return d.removeResizeSnapshot(req), nil })
}
