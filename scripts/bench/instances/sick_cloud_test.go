package instances_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
)

const (
	// timeout is how long a node waits for an answer of Nova.
	timeout = 30 * time.Second
	// lostEvacuationWait is how long the mover must then wait before it repeats an evacuation (G18).
	lostEvacuationWait = 2 * time.Minute

	brokenNetwork = "0b5d9c1e-7a41-4c55-9f0e-3d2a6b8c4e10"
	noStorage     = "error connecting to the cluster"
)

// faults says what is wrong with a cloud. Each number is a share.
type faults struct {
	seed uint64

	broken    float64 // of the instances fail every evacuation
	badHosts  float64 // of the hosts do
	scattered float64 // of the instances fail their first evacuation
	hanging   float64 // of the requests get no answer; half of such actions have their effect
	overload  bool    // Nova's scheduler has a short queue
}

// draw returns a number from 0 to 1 that depends only on the seed and the words, not on the order of goroutines.
func (f faults) draw(words ...any) float64 {
	return rand.New(rand.NewChaCha8(sha256.Sum256(fmt.Appendln(nil, f.seed, words)))).Float64()
}

func (f faults) isBroken(id string) bool { return f.draw("broken", id) < f.broken }

// shaped gives a cloud the overload. Beyond a queue of 2 to 4 s, Nova answers 429.
func (f faults) shaped(cloud shape) shape {
	if f.overload {
		cloud.rateLimit = int(float64(cloud.schedulers) * (2 + 2*f.draw("queue")))
	}
	return cloud
}

// sickNova is a Nova with faults.
type sickNova struct {
	*currentNova
	faults

	isBadHost map[string]bool

	countsMu sync.Mutex
	counts   map[string]int // by request
	lost     map[string]int // evacuations that had neither an answer nor an effect, by instance
}

// infect gives the mover a Nova with faults.
func (s *site) infect(f faults) *sickNova {
	healthy, _ := s.mover.Compute.(*currentNova)
	n := &sickNova{currentNova: healthy, faults: f, isBadHost: map[string]bool{}, counts: map[string]int{}, lost: map[string]int{}}
	order := rand.New(rand.NewPCG(f.seed, 0)).Perm(s.shape.hosts)
	for _, i := range order[:int(f.badHosts*float64(len(order)))] {
		n.isBadHost[fmt.Sprint("west", i)] = true
	}
	s.mover.Compute = n
	return n
}

func (n *sickNova) count(counts map[string]int, key string) int {
	n.countsMu.Lock()
	defer n.countsMu.Unlock()
	counts[key]++
	return counts[key]
}

func (n *sickNova) hangs(request string) bool {
	return n.hanging > 0 && n.draw("hangs", request, n.count(n.counts, request)) < n.hanging
}

func hang(ctx context.Context) error {
	select {
	case <-ctx.Done():
	case <-time.After(timeout):
	}
	return errors.New("no answer in time")
}

func unlessItHangs[T any](ctx context.Context, n *sickNova, request string, answer func() (T, error)) (T, error) {
	if n.hangs(request) {
		var none T
		return none, hang(ctx)
	}
	return answer()
}

func (n *sickNova) Server(ctx context.Context, id string) (instances.Server, error) {
	return unlessItHangs(ctx, n, "server "+id, func() (instances.Server, error) { return n.nova.Server(ctx, id) })
}

func (n *sickNova) Servers(ctx context.Context, since time.Time) ([]instances.Server, time.Time, error) {
	if n.hangs("servers") {
		return nil, time.Time{}, hang(ctx)
	}
	return n.nova.Servers(ctx, since)
}

func (n *sickNova) Attachments(ctx context.Context, id string) (map[string]string, error) {
	return unlessItHangs(ctx, n, "attachments "+id, func() (map[string]string, error) { return n.nova.Attachments(ctx, id) })
}

func (n *sickNova) Evacuation(ctx context.Context, id string) (instances.Evacuation, error) {
	return unlessItHangs(ctx, n, "evacuation "+id, func() (instances.Evacuation, error) { return n.nova.Evacuation(ctx, id) })
}

func (n *sickNova) Hosts(ctx context.Context) ([]instances.Host, error) {
	return unlessItHangs(ctx, n, "hosts", func() ([]instances.Host, error) { return n.nova.Hosts(ctx) })
}

func (n *sickNova) ForceDown(ctx context.Context, h instances.Host) error {
	if n.hangs("force " + h.Name) {
		return hang(ctx)
	}
	return n.nova.ForceDown(ctx, h)
}

func (n *sickNova) CheckPlacement(ctx context.Context) error {
	if n.hangs("placement") {
		return hang(ctx)
	}
	return n.currentNova.CheckPlacement(ctx)
}

func (n *sickNova) FailedBeforeGuest(ctx context.Context, id string) (bool, error) {
	return unlessItHangs(ctx, n, "events "+id, func() (bool, error) {
		defer n.answer(2 * readTime)()
		return n.guests[id].Fault == noStorage, ctx.Err()
	})
}

func (n *sickNova) Place(ctx context.Context, id string, action instances.Action, to instances.Destination) error {
	if !n.hangs("place " + id) {
		return n.evacuate(ctx, id, action, to)
	}
	if n.draw("arrives", id) < 0.5 || n.evacuate(ctx, id, action, to) != nil {
		n.count(n.lost, id)
	}
	return hang(ctx)
}

func (n *sickNova) evacuate(ctx context.Context, id string, action instances.Action, to instances.Destination) error {
	isFirst := n.count(n.counts, "evacuate "+id) == 1
	var fault string
	switch {
	case n.isBadHost[to.Host]:
		fault = noStorage
	case n.isBroken(id):
		fault = "Binding failed for port " + id + " on network " + brokenNetwork
	case isFirst && n.draw("scattered", id) < n.scattered:
		fault = "Timed out waiting for a reply"
	default:
		return n.nova.Place(ctx, id, action, to)
	}

	defer n.answer(actionTime)()
	g := n.guests[id]
	n.serial++
	g.Task = "rebuilding"
	g.evacuation = instances.Evacuation{ID: fmt.Sprint(n.serial), Host: to.Host}
	g.changedAt = time.Now()
	n.tasks.Go(func() {
		time.Sleep(5 * time.Second)
		if n.isBadHost[to.Host] { // Nova completes the attachments before the hypervisor opens the volumes
			n.reserve(g)
			n.connect(g, to.Host)
		}
		n.change(g, func() {
			n.failed++
			g.Task = ""
			g.State = instances.Broken
			g.Fault = fault
			g.evacuation.Failed = true
		})
	})
	return nil
}
