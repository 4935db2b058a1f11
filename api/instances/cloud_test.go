package instances_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const cluster, member = "east@files", "n1@files"

// cloud is a log with one member, and a Nova with the hosts a, b and c.
type cloud struct {
	*novatest.Nova

	t      *testing.T
	mu     sync.Mutex
	state  *fsm.State
	view   *fsm.State                                                // the copy of state that readers share; nil after a command
	crash  context.CancelFunc                                        // ends the member's attempt
	onAct  func(action instances.Action, deliver func() error) error // stands between the member and Nova
	reject func(fsm.Command) bool                                    // answers Nova with 503

	oldSite   fsm.OldSiteState  // as a failover finds it
	rollbacks []fsm.SetRollback // that a failover begins

	movers sync.Map // by run; see [cloud.runStep]
}

func inCloud(t *testing.T, test func(*testing.T, *cloud)) {
	t.Helper()
	inCloudOf(t, fsm.Format, test)
}

func inCloudOf(t *testing.T, format uint8, test func(*testing.T, *cloud)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &cloud{t: t, state: fsm.NewState()}
		c.Nova = novatest.New(c.answerNova, "a", "b", "c")
		c.do(fsm.FinalizeFormat{Format: format},
			fsm.RegisterService{Host: member, Node: "n1", Cluster: cluster, Targets: []string{"site-b"}},
			fsm.MemberSwitched{Host: member, Epoch: 1, ActiveBackendID: "default"},
			fsm.AnnounceSteps{Host: member, Offer: fsm.Offer{Nova: true}})
		test(t, c)
	})
}

func (c *cloud) answerNova(cmd fsm.Command) error {
	if c.reject != nil && c.reject(cmd) {
		return fsm.ErrNoLeader
	}
	_, err := c.Propose(c.t.Context(), "", cmd)
	return err
}

func (c *cloud) Applied() *fsm.State {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.view == nil {
		c.view = c.state.Clone()
	}
	return c.view
}

func (c *cloud) Propose(ctx context.Context, request string, cmd fsm.Command) (uint64, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if ctx.Err() != nil {
		return 0, fsm.ErrNoLeader
	}
	if err := c.state.Supports(cmd); err != nil {
		return 0, err
	}
	m := fsm.Meta{Index: c.state.Index() + 1, Term: 1, At: fsm.TimeOf(time.Now()), Request: request}
	c.view = nil
	return m.Index, c.state.Apply(m, cmd)
}

func (c *cloud) Act(ctx context.Context, id string, action instances.Action) error {
	if r := c.record(id); r.Sent != string(action) || r.SentAt == 0 {
		c.t.Errorf("%s is sent without its intent: %+v", action, r)
	}
	deliver := func() error { return c.Nova.Act(context.WithoutCancel(ctx), id, action) } // it may outlive its sender
	if c.onAct != nil {
		return c.onAct(action, deliver)
	}
	return deliver()
}

func (c *cloud) do(cmds ...fsm.Command) {
	c.t.Helper()
	for _, cmd := range cmds {
		if _, err := c.Propose(c.t.Context(), "", cmd); err != nil {
			c.t.Fatalf("%T: %v", cmd, err)
		}
	}
}

// add gives each server a replicated volume. Those that it names are not replicated.
func (c *cloud) add(all ...instances.Server) {
	c.t.Helper()
	for _, s := range all {
		s.Project = s.ID
		s.State = cmp.Or(s.State, instances.Active)
		s.Host = cmp.Or(s.Host, "b")
		s.Volumes = append(s.Volumes, s.ID)
		for _, id := range s.Volumes {
			c.do(fsm.CreateVolume{Volume: fsm.Volume{ID: id, Host: member, ProjectID: s.Project, Size: 1, Replicated: id == s.ID}})
			c.do(fsm.EndOperation{Operation: c.Applied().Owed(member, 1)[0].ID, Host: member, Epoch: 1})
		}
		if err := c.Add(s); err != nil {
			c.t.Fatal(err)
		}
	}
}

func failover(mode fsm.Mode, o fsm.RunOptions) fsm.Command {
	o.Servers = true
	return fsm.RequestFailover{ID: "f", Cluster: cluster, Target: "site-b", Mode: mode, Run: &o}
}

func losing(hosts ...string) fsm.Command {
	return failover(fsm.Forced, fsm.RunOptions{LostHosts: hosts})
}

// run commits cmds, and plays leader and member until the run rests.
func (c *cloud) run(want fsm.RunState, cmds ...fsm.Command) {
	c.t.Helper()
	c.do(cmds...)
	for i := 0; i < 100 && c.last().State == fsm.RunRunning; i++ {
		c.step()
	}
	if r := c.last(); r.State != want {
		c.t.Fatalf("the run is %s, want %s: %+v", r.State, want, r)
	}
}

func (c *cloud) completeFailover(name, host string) {
	if f, ok := c.Applied().Unfinished(name); ok {
		c.do(fsm.MemberDrained{Failover: f.ID, Host: host}, fsm.Assign{Failover: f.ID, Executor: host, Term: 1})
		cl, _ := c.Applied().Cluster(name)
		claim, _ := c.Propose(c.t.Context(), "", fsm.Claim{Failover: f.ID, Attempt: 1, Host: host}) // a refusal fails the next command
		if len(c.rollbacks) > 0 {
			c.do(fsm.BeginRollbacks{Failover: f.ID, Attempt: 1, ClaimIndex: claim, Rollbacks: c.rollbacks})
		}
		c.do(fsm.FailoverCompleted{Failover: f.ID, Attempt: 1, ClaimIndex: claim, OldSite: c.oldSite}, fsm.MemberSwitched{Host: host, Epoch: cl.Epoch + 1, ActiveBackendID: f.Target})
	}
}

func (c *cloud) step() {
	c.completeFailover(cluster, member)
	c.do(c.Applied().Plan(fsm.Observation{Term: 1, Node: "n1", Now: fsm.TimeOf(time.Now()), Limits: fsm.DefaultLimits(), Live: map[string]bool{member: true}})...)
	for _, owed := range c.Applied().StepsOf(member) {
		c.do(fsm.ClaimStep{Task: owed.Task})
		ctx, cancel := context.WithCancel(c.t.Context())
		c.crash = cancel
		err := c.runStep(ctx, &instances.Mover{Compute: c, Log: c}, owed.Task)
		c.do(fsm.EndStep{Task: owed.Task, Failed: err != nil, Interrupted: ctx.Err() != nil, Message: fmt.Sprint(err)})
		cancel()
	}
}

// runStep uses the mover that has run the step before the switch, as a member does, and otherwise the given one.
func (c *cloud) runStep(ctx context.Context, mover *instances.Mover, task fsm.StepTask) error {
	if task.Kind == fsm.StepList || task.Kind == fsm.StepStop {
		c.movers.Store(task.Run, mover)
	} else if earlier, ok := c.movers.LoadAndDelete(task.Run); ok {
		mover, _ = earlier.(*instances.Mover)
	}
	return mover.Do(ctx, task)
}

func (c *cloud) last() fsm.Run {
	r, _ := c.Applied().LastRun(cluster)
	return r
}

func (c *cloud) record(id string) fsm.RunServer {
	all := c.last().Servers
	if i := slices.IndexFunc(all, func(s fsm.RunServer) bool { return s.ID == id }); i >= 0 {
		return all[i]
	}
	return fsm.RunServer{}
}

// want compares a server's state in the run, its state in Nova, and the actions that Nova took.
func (c *cloud) want(id, want string, problem ...string) {
	c.t.Helper()
	r := c.record(id)
	c.Edit(id, func(g *novatest.Guest) {
		got := fmt.Sprintf("%s %s %s", r.State, g.State, g.Accepted)
		if got != want || len(g.Harm) > 0 || !strings.Contains(r.Problem, strings.Join(problem, "")) {
			c.t.Errorf("%s: got %s, %q, harm %q; want %s, %q", id, got, r.Problem, g.Harm, want, problem)
		}
	})
}
