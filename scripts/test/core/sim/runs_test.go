package sim

import (
	"bytes"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// TestRunHistories injects random faults while an operator's runs execute programs and move
// servers. These histories are long, so there is one for every 50 of -seeds.
func TestRunHistories(t *testing.T) {
	t.Parallel()
	r := &runner{t: t, stats: NewCoverage(), began: time.Now(), prefix: "run-", count: max(*seeds/50, 1), enough: 20, needed: []string{
		"run: done", "run: stopped", "run: cancelled", "run: superseded", "step: repeated", "step: stop", "step: enable",
		"nova: evacuate", "nova: unshelve", "nova: migrate", "nova: request late", "nova: answer lost",
		"recovery: from a backup", "checked: servers",
	}}
	r.begin = func(t *testing.T, seed int64) (*story, func()) {
		s := newRunStory(t, seed, r.stats, false)
		return s.story, s.run
	}
	r.all()
}

// lastFollow is the id of the run that ends each history.
const lastFollow = "last"

// runStory is one random history of runs.
type runStory struct {
	*story

	logger   hclog.Logger
	nova     *novatest.Nova
	late     sync.Map // by server: the action that is on its way to Nova
	hostLost atomic.Bool
	forgot   bool // a backup has replaced the log, which may no longer know which servers ran

	luck    *rand.Rand // for programs and Nova; nil: they have no faults. story.mu guards it
	working []*attempt // story.mu guards it
}

func newRunStory(t *testing.T, seed int64, stats *Coverage, drills bool) *runStory {
	r := &runStory{logger: nodeLog(t)}
	r.nova = novatest.New(r.forNova, "c2", "c3", doomed)
	r.story = newStory(t, seed, stats, func(o *Options) {
		o.Size, o.Clusters, o.Earlier, o.Sites, o.beside = 3, nil, false, 0, r.runSteps
		o.drills = drills
	})
	r.c.Array.Heal()
	r.c.Array.UseLocks(false)
	r.c.net.setWeather(nil)
	return r
}

func (r *runStory) run() {
	r.boot()
	r.c.Eventually("a backup", func() bool { r.backUp(r.c.Leader()); return r.backup != nil })
	r.c.net.setWeather(weathers[r.seed%2])
	r.setLuck(chance(^r.seed, 0))
	hostDies := r.rnd.IntN(2) * r.rnd.IntN(r.events+1)
	restores := r.rnd.IntN(r.events + 1)
	for n := range r.events {
		r.rnd = chance(r.seed, n)
		<-time.After(time.Duration(r.rnd.Int64N(int64(1500 * time.Millisecond))))
		switch what := r.rnd.IntN(10); {
		case n == hostDies:
			r.note("compute host %s dies", doomed)
			r.nova.Kill(doomed)
			r.hostLost.Store(true)
			r.failOver(fsm.Forced)
		case n == restores && r.seed%5 == 0:
			r.restoreAlone()
		case n == restores && r.seed%5 == 1:
			r.restoreInPlace()
		case what < 2:
			r.strike()
		case what < 6:
			r.mendOne()
		default:
			r.operate()
		}
		r.unharmed()
	}
	r.setLuck(nil)
	r.heal()
	r.clients.Wait()
	r.finish()
}

func (r *runStory) setLuck(luck *rand.Rand) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.luck = luck
}

// strike breaks a member, most often one that works on a step.
func (r *runStory) strike() {
	m := r.someone(r.rnd.IntN(1000), r.rnd.IntN(2) == 0)
	state := m.Node.Applied()
	for _, o := range r.c.members() {
		if len(state.StepsOf(o.Host())) > 0 && r.rnd.IntN(4) > 0 {
			m = o
		}
	}
	switch r.rnd.IntN(7) {
	case 0, 1:
		r.breaks(m, "cut", func() { r.c.Cut(m) }, func() { r.c.Heal(m) })
	case 2:
		r.cutOneWay(m)
	case 3:
		r.breaks(m, "kill", func() { r.c.Kill(m) }, func() { r.c.Restart(m) })
	case 4:
		r.breaks(m, "stop the process", func() { r.c.Pause(m, false) }, func() { r.c.Resume(m) })
	case 5:
		r.breaks(m, "hand over", func() { r.c.Stop(m) }, func() { r.c.Restart(m) })
	default:
		r.powerCut()
	}
}

// operate does what an operator might. Mostly, a run that is at work is left alone.
func (r *runStory) operate() {
	m := r.someone(r.rnd.IntN(1000), true)
	run, open := m.Node.Applied().OpenRun(ClusterName)
	switch what, stopped := r.rnd.IntN(16), run.State == fsm.RunStopped; {
	case r.c.opts.drills && !open && what > 0:
		r.drill(m)
	case r.c.opts.drills && stopped:
		r.send(fsm.CancelRun{ID: run.ID})
	case what == 0, !open && what < 4:
		r.failOver(fsm.Forced)
	case !open && what < 13:
		r.failOver(fsm.Planned)
	case !open, what == 1:
		r.send(fsm.FollowServers{ID: r.name("r"), Cluster: ClusterName, Options: fsm.RunOptions{LostHosts: r.lostHosts()}})
	case what == 2, run.Halted && what == 3:
		r.send(fsm.CancelRun{ID: run.ID})
	case stopped && what < 7:
		r.send(fsm.SkipStep{ID: run.ID})
	case stopped:
		r.send(fsm.RetryRun{ID: run.ID})
	case what < 7 && r.knowsFleet(m):
		r.backUp(m)
	}
}

func (r *runStory) failOver(mode fsm.Mode) {
	c := fsm.RequestFailover{ID: r.name("f"), Cluster: ClusterName, Target: sites()[r.rnd.IntN(3)], Mode: mode, Attached: true}
	if r.rnd.IntN(8) > 0 {
		c.Run = &fsm.RunOptions{Servers: true, Enable: r.rnd.IntN(2) == 0}
		if mode == fsm.Planned || r.rnd.IntN(2) == 0 { // otherwise only the fence names them
			c.Run.LostHosts = r.lostHosts()
		}
	}
	if r.rnd.IntN(6) == 0 {
		r.c.Array.Next([]Behaviour{Refuse, Break}[r.rnd.IntN(2)])
	}
	r.send(c)
}

// send sends commands in the background, one after the other.
func (r *runStory) send(cmds ...fsm.Command) {
	m, within := r.someone(r.rnd.IntN(1000), r.rnd.IntN(4) > 0), r.within()
	r.clients.Go(func() {
		for _, cmd := range cmds {
			r.note("operator: %T at %s: %v", cmd, m.ID, r.c.Ask(m, within, cmd))
		}
	})
}

// knowsFleet reports false for a member that has just started, and has applied too little for a backup.
func (r *runStory) knowsFleet(m *Member) bool {
	return m.Node.Applied().Index() >= r.backup.state.Index()
}

// restoreAlone loses all nodes, and founds the deployment anew from the last backup.
func (r *runStory) restoreAlone() {
	m := r.c.members()[0]
	r.beforeDisaster()
	for _, o := range r.c.members() {
		r.c.PowerOff(o)
	}
	<-time.After(lateRequest) // a backup lacks the intents that are newer
	r.note("operator: restores a backup up to entry %d on %s", r.backup.state.Index(), m.ID)
	r.stats.Add("recovery: from a backup", 1)
	r.c.restores(m, r.backup)
	r.forgot, r.raised[ClusterName] = true, true
	r.c.Restart(m)
	r.joinAgain()
}

// restoreInPlace takes a backup, and restores it through the log.
func (r *runStory) restoreInPlace() {
	m := r.someone(0, true)
	if !r.knowsFleet(m) {
		return
	}
	var file bytes.Buffer
	if err := fsm.WriteBackup(&file, fsm.Backup{Deployment: "test", Node: m.ID}, m.Node.Applied()); err != nil {
		r.t.Fatal(err)
	}
	r.raised[ClusterName] = true
	r.send(fsm.BackupPart{Restore: "b", Part: file.Bytes()}, fsm.RestoreBackup{Restore: "b", Size: uint64(file.Len()), Deployment: "test", Node: m.ID})
}

// finish gives up the open run once it rests, and lets the servers follow without faults.
func (r *runStory) finish() {
	<-time.After(lateRequest)
	r.rest()
	r.reopen(ClusterName)
	for run := r.rest(); run.State == fsm.RunStopped; run = r.rest() {
		r.must(fsm.CancelRun{ID: run.ID})
	}
	r.must(fsm.FollowServers{ID: lastFollow, Cluster: ClusterName, Options: fsm.RunOptions{LostHosts: r.lostHosts()}})
	r.rest()
	if r.c.opts.drills {
		r.noCopyIsLeft()
	}
	r.check()
}

// rest waits until the newest run has ended or needs an operator, and checks the servers.
func (r *runStory) rest() fsm.Run {
	r.c.Eventually("G5: all nodes quiet and in agreement", r.c.Quiet)
	for end := r.c.now() + 20*time.Minute; ; <-time.After(time.Second) {
		r.unharmed()
		run, _ := r.c.Leader().Node.Applied().LastRun(ClusterName)
		if run.State != fsm.RunRunning {
			r.noneInSilence()
			return run
		}
		if r.c.now() > end {
			r.t.Fatalf("runs: this run does not end: %+v", run)
		}
	}
}
