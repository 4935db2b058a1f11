package instances_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	cluster = "prod@files"
	member  = "n1@files"

	commitTime = 5 * time.Millisecond
	// detectionTime passes between the loss of a site and the request. Nova still calls its hosts up.
	detectionTime = 20 * time.Second
)

// shape describes a cloud.
type shape struct {
	instances  int
	hosts      int           // at each site
	taskTime   time.Duration // of one stop, shelve, unshelve or evacuation that waits for nothing
	schedulers int

	dataDisks     int // of each instance, besides its boot volume
	promotionTime time.Duration

	deadlocksAt int   // a move fails if it finds so many others in the scheduler; 0: never
	rateLimit   int   // Nova answers 429 instead; 0: never
	format      uint8 // of the log; 0: the newest
}

func cloudOf(size, hosts int) shape {
	return shape{instances: size, hosts: hosts, taskTime: 20 * time.Second, schedulers: 64, promotionTime: 9 * time.Second}
}

// site is a log with one member, and the Nova whose instances use its volumes.
type site struct {
	*nova

	t     *testing.T
	mover *instances.Mover

	logMu sync.Mutex
	state *fsm.State
	view  *fsm.State // the copy that readers share; nil after a command

	beforeSwitch func(failover string, claim uint64) // may be nil
	switchedAt   time.Time
}

// inSite runs a test in simulated time. Each instance runs in the east, and boots from a replicated volume.
func inSite(t *testing.T, cloud shape, test func(*site)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &site{t: t, state: fsm.NewState()}
		s.nova = newNova(cloud, func(cmd fsm.Command) { s.do(cmd) })
		defer s.tasks.Wait()
		if cloud.format == 0 {
			cloud.format = fsm.Format
		}
		zones := []fsm.KeyValue{{Key: "default", Value: "east"}, {Key: "site-b", Value: "west"}}
		s.do(fsm.FinalizeFormat{Format: cloud.format},
			fsm.RegisterService{Host: member, Node: "n1", Cluster: cluster, Targets: []string{"site-b"}},
			fsm.MemberSwitched{Host: member, Epoch: 1, ActiveBackendID: "default"},
			fsm.AnnounceSteps{Host: member, Offer: fsm.Offer{Nova: true}},
			fsm.ReportAbilities{Host: member, Abilities: fsm.Abilities{Zones: zones}})
		for i := range cloud.instances {
			s.addInstance(i)
		}

		s.mover = &instances.Mover{Compute: s.nova, Log: s}
		if current, ok := any(s).(interface{ extend() (stop func()) }); ok { // see current_test.go
			defer current.extend()()
		}
		time.Sleep(10 * time.Minute)
		test(s)
	})
}

func (s *site) addInstance(i int) {
	const scatter = 2654435761 // real ids have no order
	id := fmt.Sprintf("%08x-0000-4000-8000-%012d", uint32(i*scatter), i)
	g := &guest{
		ID: id, Name: fmt.Sprint("vm", i), Project: fmt.Sprint("project", i), Host: fmt.Sprint("east", i%s.shape.hosts),
		State: instances.Active, PoweredOn: true, Volumes: []string{id}, RootDevice: "/dev/vda", HasPorts: true,
	}
	g.Flavor.MemoryMB = 4096
	for disk := range s.dataDisks {
		g.Volumes = append(g.Volumes, fmt.Sprint(id, "-", disk))
	}
	g.attachments = make([]string, len(g.Volumes))
	s.guests[id] = g
	s.order = append(s.order, g)

	for _, volume := range g.Volumes {
		s.do(fsm.CreateVolume{Volume: fsm.Volume{ID: volume, Host: member, ProjectID: g.Project, Size: 1, Replicated: true}})
		s.do(fsm.EndOperation{Operation: s.state.Owed(member, 1)[0].ID, Host: member, Epoch: 1})
	}
	s.reserve(g)
	s.connect(g, g.Host)
}

func (s *site) Applied() *fsm.State {
	s.logMu.Lock()
	defer s.logMu.Unlock()
	if s.view == nil {
		s.view = s.state.Clone()
	}
	return s.view
}

func (s *site) Propose(_ context.Context, request string, cmd fsm.Command) (uint64, error) {
	time.Sleep(commitTime)
	s.logMu.Lock()
	defer s.logMu.Unlock()
	if err := s.state.Supports(cmd); err != nil {
		return 0, err
	}
	m := fsm.Meta{Index: s.state.Index() + 1, Term: 1, At: fsm.TimeOf(time.Now()), Request: request}
	if _, isReport := cmd.(fsm.ReportServers); isReport {
		if _, err := fsm.Encode(m, cmd); err != nil { // it checks the bounds of an entry
			return 0, err
		}
	}
	s.view = nil
	return m.Index, s.state.Apply(m, cmd)
}

func (s *site) do(cmds ...fsm.Command) (index uint64) {
	for _, cmd := range cmds {
		var err error
		if index, err = s.Propose(s.t.Context(), "", cmd); err != nil {
			s.t.Errorf("%T: %v", cmd, err)
		}
	}
	return index
}

func (s *site) loseTheEast() {
	s.mu.Lock()
	for _, h := range s.hosts {
		if h.zone == "east" {
			h.diedAt = time.Now()
		}
	}
	s.mu.Unlock()
	time.Sleep(detectionTime)
}

// failOver requests a failover with its instances, and returns its run once that rests.
func (s *site) failOver(mode fsm.Mode) fsm.Run {
	options := &fsm.RunOptions{Servers: true, HostsOff: mode == fsm.Forced}
	if mode == fsm.Forced {
		s.loseTheEast()
	}
	return s.play(fsm.RequestFailover{ID: "f", Cluster: cluster, Target: "site-b", Mode: mode, Run: options})
}

// play commits a request, and is the leader and the member until its run rests.
func (s *site) play(request fsm.Command) fsm.Run {
	var steps sync.WaitGroup
	defer steps.Wait()
	s.do(request)
	for began := time.Now(); time.Since(began) < 10*time.Hour; time.Sleep(50 * time.Millisecond) {
		state := s.Applied()
		if run, _ := state.LastRun(cluster); run.State != fsm.RunRunning {
			return run
		}
		if f, ok := state.Unfinished(cluster); ok && s.switchedAt.IsZero() && time.Since(f.RequestedAt.Time()) >= s.promotionTime {
			s.promote(f.ID)
		}
		s.lead()
		for _, owed := range s.Applied().StepsOf(member) {
			if owed.Claimed {
				continue
			}
			s.do(fsm.ClaimStep{Task: owed.Task})
			steps.Go(func() {
				err := s.mover.Do(s.t.Context(), owed.Task)
				s.do(fsm.EndStep{Task: owed.Task, Failed: err != nil, Message: fmt.Sprint(err)})
			})
		}
	}
	s.t.Fatal("the run does not end")
	return fsm.Run{}
}

func (s *site) lead() {
	o := fsm.Observation{Term: 1, Node: "n1", Now: fsm.TimeOf(time.Now()), Limits: fsm.DefaultLimits(), Live: map[string]bool{member: true}}
	for _, cmd := range s.Applied().Plan(o) {
		switch cmd.(type) {
		case fsm.AssignStep, fsm.FinishFailover:
			s.do(cmd)
		}
	}
}

func (s *site) promote(failover string) {
	claim := s.do(fsm.MemberDrained{Failover: failover, Host: member}, fsm.Assign{Failover: failover, Executor: member, Term: 1},
		fsm.Claim{Failover: failover, Attempt: 1, Host: member})
	if s.beforeSwitch != nil {
		s.beforeSwitch(failover, claim)
	}
	s.do(fsm.FailoverCompleted{Failover: failover, Attempt: 1, ClaimIndex: claim})
	s.switchedAt = time.Now()
	s.do(fsm.MemberSwitched{Host: member, Epoch: 2, ActiveBackendID: "site-b"})
}

// wantRecovered fails the test unless a run has ended well, and all instances run in the west.
func (s *site) wantRecovered(run fsm.Run) {
	s.t.Helper()
	if down := slices.IndexFunc(s.order, func(g *guest) bool { return g.upAt.IsZero() }); run.State != fsm.RunDone || down >= 0 {
		record, _ := run.Server(s.order[max(down, 0)].ID)
		s.t.Fatalf("the run is %s with %d instances followed; the first that is down: %+v", run.State, run.Count(fsm.ServerFollowed), record)
	}
}

// recoveryTime returns the time from the switch until the last instance runs.
func (s *site) recoveryTime() time.Duration {
	last := slices.MaxFunc(s.order, func(a, b *guest) int { return a.upAt.Compare(b.upAt) })
	return last.upAt.Sub(s.switchedAt)
}

// downtimes returns, sorted, for how long a switchover has stopped each instance.
func (s *site) downtimes() (all []time.Duration) {
	for _, g := range s.order {
		all = append(all, g.upAt.Sub(g.downAt))
	}
	slices.Sort(all)
	return all
}
