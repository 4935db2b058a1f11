package drills_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/drills"
	"github.com/lockstep-storage/lockstep/fsm"
)

// After its order, a twin takes so long to show in Nova, to start, and to print its prompt.
const appearsAfter, startsAfter, promptsAfter = 2 * time.Second, 4 * time.Second, 7 * time.Second

// nova boots twins. Like the real one, it reserves their disks before they exist, and deletes slowly.
type nova struct {
	w      *world
	mu     sync.Mutex
	guests []*guest
	fault  string                  // of each twin
	hook   func(call string) error // may fail a call; "booted" loses the answer of Boot
}

type guest struct {
	drills.Order

	id               string
	ordered, deleted time.Time
}

func (w *world) withNova() *nova {
	n := &nova{w: w, hook: func(string) error { return nil }}
	w.runner.Nova, w.runner.Compute = n, novatest.New(nil, "a")
	w.do(fsm.AnnounceSteps{Host: member, Offer: fsm.Offer{Nova: true}})
	return n
}

// boot runs a drill of a sample, with twins of the servers db and web.
func (w *world) boot(expect string) fsm.Run {
	w.do(fsm.RequestDrill{ID: "d", Cluster: cluster, Options: fsm.DrillOptions{Sample: 1}, Boot: &fsm.Boot{Expect: expect, Within: time.Minute, Twins: []fsm.Twin{
		{Server: "db", Disks: []fsm.TwinDisk{{ID: "c0", Volume: "v0"}, {ID: "c1", Volume: "v1"}}},
		{Server: "web", Disks: []fsm.TwinDisk{{ID: "c2", Volume: "v2"}}},
	}}})
	return w.finish()
}

func (g *guest) gone() bool { return !g.deleted.IsZero() && time.Since(g.deleted) > time.Second }

func (n *nova) left() (ids []string) {
	for _, g := range n.guests {
		if !g.gone() {
			ids = append(ids, g.id)
		}
	}
	return ids
}

func (n *nova) shown(g *guest) instances.Server {
	s := instances.Server{ID: g.id, Host: "b", State: instances.Active, Metadata: g.Metadata, Volumes: g.Disks, Fault: n.fault}
	switch age := time.Since(g.ordered); {
	case age < appearsAfter || g.gone():
		return instances.Server{ID: g.id, State: instances.Deleted}
	case age < startsAfter:
		s.State = "building"
	case n.fault != "":
		s.State = instances.Broken
	}
	return s
}

func (n *nova) guest(id string) *guest {
	return n.guests[slices.IndexFunc(n.guests, func(g *guest) bool { return g.id == id })]
}

func (n *nova) call(name string, do func()) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	err := n.hook(name)
	if err == nil {
		do()
	}
	return err
}

func (n *nova) Boot(ctx context.Context, o drills.Order) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := n.hook("boot"); err != nil {
		return err
	}
	g := &guest{Order: o, id: fmt.Sprint("twin", len(n.guests)), ordered: time.Now()}
	for _, disk := range o.Disks {
		if _, err := n.w.Propose(ctx, "", fsm.ReserveTwin{Disk: disk, Instance: g.id}); err != nil {
			return fmt.Errorf("%w: %w", instances.ErrRefused, err)
		}
	}
	n.guests = append(n.guests, g)
	return n.hook("booted")
}

func (n *nova) Server(_ context.Context, id string) (s instances.Server, err error) {
	err = n.call("server", func() { s = n.shown(n.guest(id)) })
	return s, err
}

func (n *nova) Console(_ context.Context, id string) (text string, err error) {
	err = n.call("console", func() {
		if text = "secret\n"; time.Since(n.guest(id).ordered) >= promptsAfter {
			text += "login:"
		}
	})
	return text, err
}

func (n *nova) Twins(context.Context, string) (all []instances.Server, err error) {
	err = n.call("twins", func() {
		for _, g := range n.guests {
			if s := n.shown(g); s.State != instances.Deleted && g.id != "twin1" { // its cell is silent
				all = append(all, s)
			}
		}
	})
	return all, err
}

func (n *nova) Delete(_ context.Context, id string) error {
	return n.call("delete", func() {
		if g := n.guest(id); !g.gone() {
			g.deleted = time.Now()
		}
	})
}
