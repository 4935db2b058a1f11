package instances_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/room"
	"github.com/lockstep-storage/lockstep/fsm"
)

// What the stand-in needs for its work, and how much it does at once.
const (
	apiWorkers = 64
	readTime   = 50 * time.Millisecond
	actionTime = 300 * time.Millisecond
	rowTime    = 12 * time.Millisecond // for each listed server
	pageSize   = 50

	schedulingTime = time.Second // of the conductor, the scheduler and Placement, for one move
	buildsPerHost  = 10          // the default of max_concurrent_builds
	claimTime      = time.Second // a host claims resources for one server at a time

	heartbeat = 10 * time.Second
	downAfter = time.Minute
)

// slots is a semaphore whose waiters are served in order.
type slots chan struct{}

func (s slots) hold(d time.Duration) {
	s <- struct{}{}
	time.Sleep(d)
	<-s
}

type host struct {
	zone           string
	builds, claims slots
	diedAt         time.Time
	isForcedDown   bool
	moves          int // that Nova has accepted for it, and not ended
}

type guest struct {
	instances.Server

	attachments []string // one for each volume
	evacuation  instances.Evacuation
	changedAt   time.Time
	downAt      time.Time // when it was asked to stop
	upAt        time.Time // when it began to run at the target
}

// nova implements [instances.Compute] and [instances.Placer]. Each accepted action has a goroutine.
type nova struct {
	shape

	commit     func(fsm.Command)
	api        slots
	schedulers slots
	tasks      sync.WaitGroup

	mu         sync.Mutex
	hosts      map[string]*host
	guests     map[string]*guest
	order      []*guest
	serial     int
	scheduling int // moves that wait for a scheduler, or have one

	// For the checks of a test:
	firstMoveAt     time.Time
	surveyedAt      time.Time // the last request for the capacity
	mostOnHost      int
	failed, refused int
}

func newNova(s shape, commit func(fsm.Command)) *nova {
	n := &nova{
		shape: s, commit: commit, api: make(slots, apiWorkers), schedulers: make(slots, s.schedulers),
		hosts: map[string]*host{}, guests: map[string]*guest{},
	}
	for i := range s.hosts {
		for _, zone := range []string{"east", "west"} {
			n.hosts[fmt.Sprint(zone, i)] = &host{zone: zone, builds: make(slots, buildsPerHost), claims: make(slots, 1)}
		}
	}
	return n
}

// answer lets a worker of the API take its time, and locks the stand-in.
func (n *nova) answer(d time.Duration) (unlock func()) {
	n.api.hold(d)
	n.mu.Lock()
	return n.mu.Unlock
}

func (n *nova) change(g *guest, edit func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	edit()
	g.changedAt = time.Now()
	g.PoweredOn = g.State == instances.Active
}

func (n *nova) Servers(ctx context.Context, since time.Time) ([]instances.Server, time.Time, error) {
	began := time.Now()
	return n.list(func(g *guest) bool { return !g.changedAt.Before(since) }), began, ctx.Err()
}

func (n *nova) list(matches func(*guest) bool) (all []instances.Server) {
	for next := 0; next < len(n.order); {
		before := len(all)
		n.mu.Lock()
		for ; next < len(n.order) && len(all) < before+pageSize; next++ {
			if matches(n.order[next]) {
				all = append(all, n.order[next].Server)
			}
		}
		n.mu.Unlock()
		n.api.hold(readTime + time.Duration(len(all)-before)*rowTime)
	}
	return all
}

func (n *nova) Server(ctx context.Context, id string) (instances.Server, error) {
	defer n.answer(readTime)()
	return n.guests[id].Server, ctx.Err()
}

func (n *nova) Attachments(ctx context.Context, id string) (map[string]string, error) {
	defer n.answer(readTime)()
	g := n.guests[id]
	used := map[string]string{}
	for i, volume := range g.Volumes {
		used[volume] = g.attachments[i]
	}
	return used, ctx.Err()
}

func (n *nova) Evacuation(ctx context.Context, id string) (instances.Evacuation, error) {
	defer n.answer(readTime)()
	return n.guests[id].evacuation, ctx.Err()
}

func (n *nova) Hosts(ctx context.Context) (all []instances.Host, err error) {
	defer n.answer(readTime)()
	for name, h := range n.hosts {
		last := time.Now().Truncate(heartbeat)
		if !h.diedAt.IsZero() {
			last = h.diedAt
		}
		all = append(all, instances.Host{
			ID: name, Name: name, Zone: h.zone, Up: !h.isForcedDown && time.Since(last) < downAfter,
			ForcedDown: h.isForcedDown, Updated: last, Silent: time.Since(last),
		})
	}
	return all, ctx.Err()
}

func (n *nova) ForceDown(ctx context.Context, h instances.Host) error {
	defer n.answer(readTime)()
	n.hosts[h.Name].isForcedDown = true
	return ctx.Err()
}

func (n *nova) Aggregates(ctx context.Context) ([]room.Aggregate, error) {
	defer n.answer(readTime)()
	return nil, ctx.Err()
}

func (n *nova) Groups(ctx context.Context) ([]room.Group, error) {
	defer n.answer(readTime)()
	return nil, ctx.Err()
}

// Capacity shows hosts of different sizes, each with enough room.
func (n *nova) Capacity(ctx context.Context) (*room.Capacity, error) {
	defer n.answer(readTime + time.Duration(len(n.hosts))*rowTime)()
	n.surveyedAt = time.Now()
	c := &room.Capacity{Hosts: map[string]room.Stock{}}
	for i, name := range slices.Sorted(maps.Keys(n.hosts)) {
		plenty := int64(1+i%2) << 24
		all := room.Amounts{plenty, 0, plenty, plenty}
		c.Hosts[name] = room.Stock{Free: all, Largest: all}
	}
	return c, ctx.Err()
}

func (n *nova) Act(ctx context.Context, id string, action instances.Action) error {
	return n.Place(ctx, id, action, instances.Destination{})
}

func (n *nova) Place(_ context.Context, id string, action instances.Action, to instances.Destination) error {
	defer n.answer(actionTime)()
	g := n.guests[id]
	isMove := action == instances.Evacuate || action == instances.Unshelve
	switch {
	case g.Task != "":
		return fmt.Errorf("%w: %s during %s", instances.ErrRefused, action, g.Task)
	case isMove && n.rateLimit > 0 && n.scheduling >= n.rateLimit:
		n.refused++
		return fmt.Errorf("%w: too many requests", instances.ErrNotNow)
	case isMove:
		n.beginMove(g, action, to.Host)
	case action == instances.Stop:
		g.Task = "powering-off"
		g.downAt = time.Now()
		n.tasks.Go(func() { n.stop(g) })
	case action == instances.Shelve:
		g.Task = "shelving"
		n.tasks.Go(func() { n.shelve(g) })
	default:
		return fmt.Errorf("%w: the stand-in lacks %s", instances.ErrRefused, action)
	}
	g.changedAt = time.Now()
	return nil
}

func (n *nova) stop(g *guest) {
	time.Sleep(n.taskTime)
	n.change(g, func() {
		g.State = instances.Stopped
		g.Task = ""
	})
}

func (n *nova) shelve(g *guest) {
	n.hosts[g.Host].builds.hold(n.taskTime)
	n.reserve(g)
	n.change(g, func() {
		g.State = instances.Offloaded
		g.Host = ""
		g.Task = ""
	})
}

func (n *nova) beginMove(g *guest, action instances.Action, to string) {
	g.Task = "unshelving"
	if action == instances.Evacuate {
		n.serial++
		g.Task = "rebuilding"
		g.evacuation = instances.Evacuation{ID: fmt.Sprint(n.serial)}
	}
	if n.firstMoveAt.IsZero() {
		n.firstMoveAt = time.Now()
	}
	n.scheduling++
	n.hosts[to].moves++
	n.mostOnHost = max(n.mostOnHost, n.hosts[to].moves)
	isDoomed := n.deadlocksAt > 0 && n.scheduling > n.deadlocksAt
	n.tasks.Go(func() {
		if isDoomed {
			n.failMove(g, to)
		} else {
			n.move(g, action, to)
		}
	})
}

// failMove ends a move whose request to Placement has waited for a database connection in vain.
func (n *nova) failMove(g *guest, to string) {
	time.Sleep(30 * time.Second)
	n.change(g, func() {
		n.scheduling--
		n.hosts[to].moves--
		n.failed++
		g.Task = ""
		g.evacuation.Failed = true
		if g.State != instances.Offloaded {
			g.State = instances.Broken
		}
	})
}

func (n *nova) move(g *guest, action instances.Action, to string) {
	n.schedulers.hold(schedulingTime)
	n.mu.Lock()
	n.scheduling--
	g.evacuation.Building = true
	g.evacuation.Host = to
	n.mu.Unlock()

	h := n.hosts[to]
	h.builds <- struct{}{}
	defer func() { <-h.builds }()
	h.claims.hold(claimTime)
	task := "spawning"
	if action == instances.Evacuate {
		task = "rebuild_spawning"
		n.reserve(g)
	}
	n.change(g, func() { g.Task = task })
	n.connect(g, to)

	time.Sleep(n.taskTime - schedulingTime - claimTime)
	n.change(g, func() {
		h.moves--
		g.State = instances.Active
		g.Task = ""
		g.Host = to
		g.evacuation.Building = false
		g.upAt = time.Now()
	})
}

// reserve replaces the attachments of the guest's volumes.
func (n *nova) reserve(g *guest) {
	for i, volume := range g.Volumes {
		n.mu.Lock()
		n.serial++
		old := g.attachments[i]
		fresh := fmt.Sprint("attachment-", n.serial)
		g.attachments[i] = fresh
		n.mu.Unlock()

		n.commit(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: fresh, VolumeID: volume, Instance: g.ID}})
		if old != "" {
			n.commit(fsm.DeleteAttachments{VolumeID: volume, ID: old})
		}
	}
}

func (n *nova) connect(g *guest, to string) {
	for i, id := range g.attachments {
		n.commit(fsm.UpdateAttachment{ID: id, HostName: to, Mountpoint: fmt.Sprintf("/dev/vd%c", 'a'+i)})
		n.commit(fsm.UpdateAttachment{ID: id, Complete: true})
	}
}
