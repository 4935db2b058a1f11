package sim

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/scripts/internal/history"
)

// within returns a random timeout for a client's request.
func (s *story) within() time.Duration {
	return 300*time.Millisecond + time.Duration(s.rnd.Int64N(int64(2*time.Second)))
}

// do sends a client's request in the background.
func (s *story) do(m *Member, r history.Request, cmd fsm.Command, accepted func()) {
	if _, up := s.c.node(m.ID); !up {
		return
	}
	within, client := s.within(), s.rnd.IntN(8)
	s.clients.Go(func() {
		p := s.c.process(m)
		pending, request := p.in.History.Begin(client, r), uuid.NewString()
		err := s.c.ask(p, within, request, cmd)
		answer := answerOf(err)
		if !answer.Unknown {
			p.peer.View(func(st *fsm.State) { answer = answerOf(refusalForUser(st, cmd, err)) })
		}
		pending.End(answer)
		if answer.Unknown {
			s.mu.Lock()
			s.unknown[request] = unanswered{pending, p.in, demoted(err), s.c.now()}
			s.mu.Unlock()
		}
		s.note("%s %s at %s: %v", r.Kind, r.ID, m.ID, err)
		if answer.Code == "" && accepted != nil {
			s.mu.Lock()
			defer s.mu.Unlock()
			accepted()
		}
		kind := "accepted"
		switch {
		case answer.Unknown:
			kind = "unknown"
		case answer.Code != "":
			kind = "refused"
		}
		s.stats.Add(fmt.Sprintf("client: %s %s", r.Kind, kind), 1)
	})
}

// answerOf converts an error from Propose into what the client knows.
func answerOf(err error) history.Answer {
	var refusal *fsm.Refusal
	switch {
	case err == nil:
		return history.Answer{}
	case errors.As(err, &refusal) && fsm.CodeOf(err) != fsm.ErrNoLeader && !demoted(err):
		return history.Answer{Code: refusal.Code}
	}
	return history.Answer{Unknown: true}
}

func (s *story) failover(m *Member, cluster string) {
	target := []string{fsm.DefaultBackendID, "site-b", "site-c"}[s.rnd.IntN(3)]
	mode := []fsm.Mode{fsm.Forced, fsm.Planned}[s.rnd.IntN(2)]
	id := s.name("f")
	s.note("%s failover %s of %s to %s requested at %s", mode, id, cluster, target, m.ID)
	s.do(m, history.Request{Kind: history.RequestFailover, Cluster: cluster, ID: id, Target: target},
		fsm.RequestFailover{ID: id, Cluster: cluster, Target: target, Mode: mode, Attached: true}, func() { s.asked = append(s.asked, asked{id, cluster}) })
}

// abort aborts the latest failover that a client requested.
func (s *story) abort(m *Member) {
	f, ok := s.latest()
	if !ok {
		return
	}
	s.do(m, history.Request{Kind: history.AbortFailover, Cluster: f.cluster, ID: f.id}, fsm.AbortFailover{ID: f.id}, nil)
}

// latest returns the latest failover that a client requested.
func (s *story) latest() (f asked, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.asked) == 0 {
		return asked{}, false
	}
	return s.asked[len(s.asked)-1], true
}

// pick returns a random element. It takes a pointer to the slice, because other clients
// may append to it.
func pick[T any](s *story, of *[]T) (one T) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(*of) == 0 {
		return one
	}
	return (*of)[s.rnd.IntN(len(*of))]
}

func (s *story) freeze(m *Member, cluster string) {
	frozen := s.rnd.IntN(4) == 0
	s.do(m, history.Request{Kind: history.SetFrozen, Cluster: cluster, Frozen: frozen}, fsm.SetFrozen{Cluster: cluster, Frozen: frozen}, nil)
}

// enable runs before volumes are created, because a failover disables a cluster.
func (s *story) enable(m *Member, cluster string) {
	if _, up := s.c.node(m.ID); !up {
		return
	}
	within := s.within()
	s.clients.Go(func() { _ = s.c.Ask(m, within, fsm.SetClusterDisabled{Cluster: cluster}) })
}

// stopRetaining lets deletions reach the driver in every other history. A new deployment retains their volumes.
func (s *story) stopRetaining(m *Member) {
	node, up := s.c.node(m.ID)
	if up && s.seed%2 == 1 && node.Applied().RetentionPolicy().Scope == fsm.RetainAll {
		s.clients.Go(func() {
			_ = s.c.Ask(m, time.Second, fsm.SetRetention{Policy: fsm.RetentionPolicy{Scope: fsm.RetainNone}})
		})
	}
}

// volume sends a request for a random volume, or creates a few new ones.
func (s *story) volume(m *Member, cluster string) {
	host := m.HostIn(cluster)
	v := pick(s, &s.volumes)
	n := s.rnd.IntN(10)
	if v == "" || n < 5 {
		s.enable(m, cluster)
		s.stopRetaining(m)
		for range 1 + s.rnd.IntN(3) {
			s.create(m, host)
		}
		return
	}
	switch {
	case n < 6:
		s.do(m, history.Request{Kind: history.DeleteVolume, ID: v}, fsm.DeleteVolume{ID: v, Host: host}, nil)
	case n < 8:
		size := 1 + s.rnd.Int64N(5)
		s.do(m, history.Request{Kind: history.ExtendVolume, ID: v, Size: size}, fsm.ExtendVolume{ID: v, Size: size, Host: host}, nil)
	case n < 9:
		id := s.name("s")
		s.do(m, history.Request{Kind: history.CreateSnapshot, ID: id},
			fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: id, VolumeID: v}, Host: host}, func() { s.snapshots = append(s.snapshots, id) })
	default:
		if id := pick(s, &s.snapshots); id != "" {
			s.do(m, history.Request{Kind: history.DeleteSnapshot, ID: id}, fsm.DeleteSnapshot{ID: id, Host: host}, nil)
		}
	}
}

func (s *story) create(m *Member, host string) {
	id, replicated := s.name("v"), s.rnd.IntN(4) > 0
	s.do(m, history.Request{Kind: history.CreateVolume, ID: id, Size: 1},
		fsm.CreateVolume{Volume: fsm.Volume{ID: id, Size: 1, Host: host, Replicated: replicated}},
		func() { s.volumes = append(s.volumes, id) })
}

// read makes a linearizable read.
func (s *story) read(m *Member, cluster string) {
	node, up := s.c.node(m.ID)
	if !up {
		return
	}
	v, f := pick(s, &s.volumes), pick(s, &s.asked).id
	r := history.Request{Kind: history.ReadCluster, Cluster: cluster}
	switch n := s.rnd.IntN(3); {
	case n == 0 && v != "":
		r = history.Request{Kind: history.ReadVolume, ID: v}
	case n == 1 && f != "":
		r = history.Request{Kind: history.ReadFailover, ID: f}
	}
	p, within, client := m.process, s.within(), s.rnd.IntN(8)
	s.clients.Go(func() {
		pending := p.in.History.Begin(client, r)
		ctx, cancel := context.WithTimeout(context.Background(), within)
		defer cancel()
		err := node.Linearize(ctx)
		var a history.Answer
		node.View(func(st *fsm.State) { a = seen(st, r) })
		if err != nil || !p.runs() {
			return // the process has died, so the client got no answer
		}
		s.stats.Add("client: linearizable read", 1)
		pending.End(a)
	})
}

// seen returns what a reader sees in a state.
func seen(st *fsm.State, r history.Request) history.Answer {
	if r.Kind == history.ReadVolume {
		if v, ok := st.VisibleVolume(r.ID); ok {
			return history.Answer{Status: string(v.Status), Size: v.Size}
		}
	}
	if r.Kind == history.ReadFailover {
		if f, ok := st.Failover(r.ID); ok {
			return history.Answer{Phase: f.Phase}
		}
	}
	cl, ok := st.Cluster(r.Cluster)
	if !ok {
		return history.Answer{Code: fsm.ErrNotFound}
	}
	f, _ := st.Failover(cl.Failover)
	return history.Answer{
		Epoch: cl.Epoch, Active: cl.ActiveBackendID, Frozen: new(cl.Frozen), Status: string(cl.ReplicationStatus),
		Failover: cl.Failover, Phase: f.Phase,
	}
}
