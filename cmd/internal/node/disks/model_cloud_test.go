package disks_test

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/disks"
	"github.com/lockstep-storage/lockstep/fsm"
)

// This file runs the real state machine, tracker, gate and mover on the models. It plays the leader, the
// member's part of failovers and resyncs, and the operator.

const cluster, member = "east@ceph", "n1@ceph"

func hostsAt(site string) []string {
	if site == siteA {
		return []string{"a1", "a2"}
	}
	return []string{"b1", "b2"}
}

type cloud struct {
	t     *testing.T
	seed  uint64
	began time.Time
	log   *raftLog
	nova  *novatest.Sites

	// Only the test's goroutine uses these.
	rng           *rand.Rand
	lag           int // an image is replicated in one of so many seconds
	trackerPaused bool
	trackedNova   trackedNova // if set, the next tracker gets it
	stopTracker   context.CancelFunc
	reported      map[string]bool

	workers   sync.WaitGroup
	isTracked atomic.Bool
	isFaulty  atomic.Bool // calls may be slow, and their callers may crash

	// Nova's lock guards the rest, see [cloud.locked].
	pools
	instances map[string]*instance
	shown     map[string]shown
	flattened []time.Time
	counts    map[string]int
	notes     []string
}

// inCloud runs a test in a cloud whose instances are all selected.
func inCloud(t *testing.T, seed uint64, test func(*cloud)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &cloud{
			t: t, seed: seed, began: time.Now(), log: &raftLog{state: fsm.NewState()}, rng: rand.New(rand.NewPCG(seed, 0)), lag: 1,
			reported: map[string]bool{}, instances: map[string]*instance{}, shown: map[string]shown{}, counts: map[string]int{},
			at: map[string]pool{siteA: {}, siteB: {}}, stalled: map[string]bool{},
		}
		t.Cleanup(c.workers.Wait)
		c.nova = &novatest.Sites{
			Nova:     novatest.New(c.try, "a1", "a2", "b1", "b2"),
			Zones:    map[string]string{"a1": "az1", "a2": "az1", "b1": "az2", "b2": "az2"},
			MemoryMB: map[string]int64{"a1": 100, "a2": 100, "b1": 100, "b2": 100},
			Disks:    instances.DisksInSitePool,
		}
		c.nova.Hypervisor = c.hypervisor
		zones := []fsm.KeyValue{{Key: siteA, Value: "az1"}, {Key: siteB, Value: "az2"}}
		c.do(fsm.FinalizeFormat{Format: fsm.Format},
			fsm.RegisterService{Host: member, Node: "n1", Cluster: cluster, Targets: []string{siteB}},
			fsm.ReportSites{Host: member, Sites: []fsm.SiteReport{{BackendID: siteA, Identity: "A", Epoch: 1, InUse: true}, {BackendID: siteB, Identity: "B"}}},
			fsm.MemberSwitched{Host: member, Epoch: 1, ActiveBackendID: siteA},
			fsm.AnnounceSteps{Host: member, Offer: fsm.Offer{Nova: true}},
			fsm.ReportAbilities{Host: member, Abilities: fsm.Abilities{Disks: true, Zones: zones}},
			fsm.SelectDisks{Cluster: cluster, Selection: fsm.DiskSelection{All: true}})
		test(c)
	})
}

func (c *cloud) try(cmd fsm.Command) error {
	_, err := c.log.Propose(context.Background(), "", cmd)
	return err
}

func (c *cloud) do(cmds ...fsm.Command) {
	c.t.Helper()
	for _, cmd := range cmds {
		if err := c.try(cmd); err != nil {
			c.t.Errorf("%T: %v", cmd, err) // the caller may hold the lock
		}
	}
}

// locked calls do with Nova's lock, after Nova has finished what is due.
func (c *cloud) locked(do func()) { c.nova.Edit("", func(*novatest.Guest) { do() }) }

func (c *cloud) notef(format string, args ...any) {
	c.notes = append(c.notes, fmt.Sprintf("%7.1f ", time.Since(c.began).Seconds())+fmt.Sprintf(format, args...))
}

func (c *cloud) count(event string) { c.counts[event]++ }

// event notes and counts something that happens without the lock.
func (c *cloud) event(name string) {
	c.locked(func() {
		c.notef("%s", name)
		c.count(name)
	})
}

// failf reports the first violation, with the events before it.
func (c *cloud) failf(format string, args ...any) {
	if !c.t.Failed() {
		c.notef(format, args...)
		c.t.Errorf("seed %d: %s\n%s", c.seed, fmt.Sprintf(format, args...), strings.Join(c.notes[max(0, len(c.notes)-150):], "\n"))
	}
}

func (c *cloud) cluster() fsm.Cluster {
	cl, _ := c.log.Applied().Cluster(cluster)
	return cl
}

func (c *cloud) activeSite() string { return c.cluster().ActiveBackendID }

func (c *cloud) lastRun() fsm.Run {
	r, _ := c.log.Applied().LastRun(cluster)
	return r
}

func (c *cloud) allInstances() (all []*instance) {
	for _, id := range slices.Sorted(maps.Keys(c.instances)) {
		all = append(all, c.instances[id])
	}
	return all
}

// boot creates an instance at the active site. The words of its id describe it. No id may begin with another.
func (c *cloud) boot(id string) *instance {
	s := instances.Server{ID: id, Name: id, Project: "p", Host: hostsAt(c.activeSite())[0], State: "building", LocalDisk: true, RootDevice: "/dev/vda"}
	s.Flavor.MemoryMB = 1
	s.Metadata = map[string]string{}
	for word := range strings.SplitSeq(id, "-") {
		switch word {
		case "ephemeral":
			s.Flavor.EphemeralGB = 1
		case "swap":
			s.Flavor.SwapMB = 1
		case "disposable":
			s.Metadata[consentKey] = disposable
		case "outdated":
			s.Metadata[consentKey] = acceptOutdated
		case "other":
			s.Project = "q"
		case "volume":
			s.Volumes = []string{id}
			c.do(fsm.CreateVolume{Volume: fsm.Volume{ID: id, Host: member, ProjectID: s.Project, Size: 1, Replicated: true}})
			c.do(fsm.EndOperation{Operation: c.log.Applied().Owed(member, 1)[0].ID, Host: member, Epoch: c.cluster().Epoch})
		}
	}
	if err := c.nova.Add(s); err != nil {
		c.t.Fatal(err)
	}
	in := &instance{}
	c.nova.Edit(id, func(g *novatest.Guest) {
		in.Guest = g
		c.instances[id] = in
		c.notef("%s: boot", id)
		g.Request("create", "spawning", c.spawnSteps(in, "boot")...)
	})
	return in
}

// pass lets the cloud work for some time.
func (c *cloud) pass(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end) && !c.t.Failed(); {
		c.tick()
	}
}

// finishRun lets the cloud work until the open run rests.
func (c *cloud) finishRun() {
	for began := time.Now(); c.lastRun().State == fsm.RunRunning && !c.t.Failed(); c.tick() {
		if time.Since(began) > 2*time.Hour {
			c.locked(func() { c.failf("the run does not end: %+v", c.lastRun()) })
		}
	}
}

// tick is one second.
func (c *cloud) tick() {
	c.locked(func() {
		c.checkReports()
		for _, in := range c.allInstances() {
			c.checkNothingIsLost(in)
			c.write(in)
		}
		for _, name := range c.names() {
			if c.rng.IntN(c.lag) == 0 && !c.isNameReserved(name) {
				c.replicate(name)
			}
		}
		c.noteChanges()
		c.lead()
		c.doTask()
		c.tendOldSite()
	})
	c.startWorkers()
	time.Sleep(time.Second)
}

// isNameReserved excludes a race that Lockstep cannot prevent. While both sites have a primary image, a mirror
// daemon could give a replica the name of a disk that Nova is just replacing.
func (c *cloud) isNameReserved(name string) bool {
	id, _, _ := strings.Cut(name, "_")
	in := c.instances[id]
	if in == nil { // Nova never uses the name of a retained disk
		return false
	}
	if c.at[c.activeSite()][name] == nil && c.lastRun().State == fsm.RunRunning {
		return true
	}
	return in.Task != "" && c.at[siteOf(in.Host)][name] == nil
}

// checkReports judges the instances that the last run has newly reported as recovered.
func (c *cloud) checkReports() {
	run := c.lastRun()
	hasMoved := slices.ContainsFunc(run.Steps, func(st fsm.Step) bool { // earlier steps only predict that an instance is current
		return st.Kind == fsm.StepMove && (st.State == fsm.StepDone || st.State == fsm.StepFailed)
	})
	for _, record := range run.Servers {
		key := fmt.Sprint(run.ID, record.ID, record.State)
		if c.reported[key] || (record.State == fsm.ServerCurrent && !hasMoved) {
			continue
		}
		c.reported[key] = true
		c.notef("%s is %s %s", record.ID, record.State, record.Problem)
		c.count("reported as " + string(record.State))
		in := c.instances[record.ID]
		isRecovered := slices.Contains([]fsm.ServerState{fsm.ServerFollowed, fsm.ServerCurrent, fsm.ServerRestarted}, record.State)
		if !isRecovered || !in.IsIdle() {
			continue
		}
		if flaw := c.flawAt(in, siteOf(in.Host), in.usedConsent); flaw != "" {
			c.failf("%s is reported as %s on %s, although %s", in.ID, record.State, in.Host, flaw)
		}
	}
}

func (c *cloud) lead() {
	seen := fsm.Observation{Term: 1, Node: "n1", Now: fsm.TimeOf(time.Now()), Limits: fsm.DefaultLimits(), Live: map[string]bool{member: true}}
	for _, cmd := range c.log.Applied().Plan(seen) {
		_ = c.try(cmd) // the next plan repeats what is still due
	}
}

// doTask does the member's next task in a failover. Its survey after a restore corrects no record.
func (c *cloud) doTask() {
	state := c.log.Applied()
	cl := c.cluster()
	task, _ := state.Todo(member, cl.Epoch)
	switch task.Kind {
	case fsm.TaskDrain:
		c.do(fsm.MemberDrained{Failover: task.Failover, Attempt: task.Attempt, Host: member})
	case fsm.TaskPromote:
		if f, _ := state.Failover(task.Failover); f.ClaimIndex == 0 {
			c.do(fsm.Claim{Failover: f.ID, Attempt: f.Attempt, Host: member})
		} else {
			c.promote(state, &f)
		}
	case fsm.TaskSwitch:
		if cl.Survey.AskedIn != 0 {
			c.do(fsm.ReportFound{Host: member, Epoch: cl.Epoch, Survey: cl.Survey.AskedIn, Done: true})
		}
		c.do(fsm.MemberSwitched{Host: member, Epoch: cl.Epoch, ActiveBackendID: cl.ActiveBackendID})
	case fsm.TaskFreeze, fsm.TaskThaw:
	}
}

func (c *cloud) promote(state *fsm.State, f *fsm.Failover) {
	promoted := slices.DeleteFunc(slices.Collect(state.ReplicatedVolumes(cluster)), func(v fsm.Volume) bool {
		return v.Disk == nil || !state.Promotes(f, &v)
	})
	done := fsm.FailoverCompleted{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, OldSite: fsm.OldSiteUnreachable}
	if f.Mode == fsm.Forced {
		failed := c.promoteByForce(f.Target, promoted)
		c.do(fsm.StageResults{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Results: failed})
		c.counts["missing replica"] += len(failed)
		done.Results = uint64(len(failed))
		for _, in := range c.instances {
			in.mayLoseWrites = true
		}
	} else {
		isReady := c.lostSite == ""
		if isReady {
			done.OldSite, isReady = c.switchOver(f.Target, promoted)
		}
		if !isReady {
			c.count("refused failover")
			c.do(fsm.FailoverRefused{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Refusal: fsm.NotBegun, Error: "a replica is not ready"})
			return
		}
	}
	c.notef("%s switch to %s", f.Mode, f.Target)
	c.count(string(f.Mode) + " failover")
	c.do(done)
}

func (c *cloud) tendOldSite() {
	state := c.log.Applied()
	epoch := c.cluster().Epoch
	if c.lostSite != "" || state.Admit(member, epoch, fsm.CallOldSite) != nil || c.rng.IntN(c.lag) != 0 {
		return
	}
	for _, task := range state.OwedSites(member) {
		if task.AskedIn == 0 {
			c.closeSite(task.BackendID)
			c.notef("%s is closed", task.BackendID)
			c.do(fsm.SiteClosed{Host: member, BackendID: task.BackendID, Epoch: epoch})
			continue
		}
		left := c.resync(task.BackendID, state)
		c.do(fsm.SiteResynced{Host: member, BackendID: task.BackendID, Epoch: epoch, AskedIn: task.AskedIn, Remaining: left})
		if left == 0 {
			c.notef("%s is reprotected", task.BackendID)
			c.count("finished reprotect")
		}
	}
}

// startWorkers starts the steps that are due, and replaces a tracker that has crashed.
func (c *cloud) startWorkers() {
	agent := agent{Sites: c.nova, cloud: c}
	for _, owed := range c.log.Applied().StepsOf(member) {
		if owed.Claimed || c.try(fsm.ClaimStep{Task: owed.Task}) != nil {
			continue
		}
		ctx, crash := crashable(c.t.Context(), "mover")
		c.workers.Go(func() {
			defer crash()
			gate := &disks.Gate{State: c.log.Applied, Nova: agent, Storage: agent.storage}
			err := (&instances.Mover{Compute: agent, Log: agent, Disks: gate}).Do(ctx, owed.Task)
			end := fsm.EndStep{Task: owed.Task, Failed: err != nil, Interrupted: ctx.Err() != nil, Message: fmt.Sprintf("%.1000s", fmt.Sprint(err))}
			_, _ = c.log.Propose(ctx, "", end) // another run may have replaced it
		})
	}
	if c.trackerPaused || c.isTracked.Swap(true) {
		return
	}
	ctx, crash := crashable(c.t.Context(), "tracker")
	c.stopTracker = crash
	nova := inventoried{trackedNova: cmp.Or[trackedNova](c.trackedNova, agent)}
	nova.inventory = instances.NewInventory(nova.trackedNova, agent.Applied)
	c.workers.Go(func() { nova.inventory.Run(ctx) })
	c.workers.Go(func() {
		defer c.isTracked.Store(false)
		(&disks.Tracker{Cluster: cluster, Service: member, Log: agent, Nova: nova, Storage: agent.storage, Logger: hclog.NewNullLogger()}).Run(ctx)
	})
}

func (c *cloud) pauseTracker() {
	c.trackerPaused = true
	c.stopTracker()
}

// The operator's part follows.

// failOver asks for a failover to the other site, and reports whether the log has accepted that.
func (c *cloud) failOver(mode fsm.Mode, leave ...string) bool {
	c.event("request of a " + string(mode) + " failover")
	options := &fsm.RunOptions{Servers: true, HostsOff: mode == fsm.Forced, Leave: leave}
	id := fmt.Sprint("f", c.log.Applied().Index())
	return c.try(fsm.RequestFailover{ID: id, Cluster: cluster, Target: otherSite(c.activeSite()), Mode: mode, Run: options, Attached: true}) == nil
}

func (c *cloud) recoverInstances() {
	var hostsOff bool
	c.locked(func() { hostsOff = c.lostSite == otherSite(c.activeSite()) })
	if c.try(fsm.FollowServers{ID: fmt.Sprint("r", c.log.Applied().Index()), Cluster: cluster, Options: fsm.RunOptions{HostsOff: hostsOff}}) == nil {
		c.event("recovery")
	}
}

func (c *cloud) loseActiveSite() {
	site := c.activeSite()
	c.locked(func() { c.lostSite = site })
	for _, host := range hostsAt(site) {
		c.nova.Kill(host)
	}
	c.event("loss of " + site)
}

func (c *cloud) returnLostSite() {
	var site string
	c.locked(func() { site = c.lostSite })
	if site == "" {
		return
	}
	for _, host := range hostsAt(site) {
		c.nova.Reboot(host)
	}
	c.locked(func() { c.lostSite = "" })
	c.event("return of " + site)
}

func (c *cloud) reprotect() {
	if c.try(fsm.ReprotectSite{Cluster: cluster}) == nil {
		c.event("reprotect")
	}
}

func (c *cloud) backUpState() []byte {
	var file bytes.Buffer
	if err := fsm.WriteBackup(&file, fsm.Backup{Deployment: "east", Node: "n1"}, c.log.Applied()); err != nil {
		c.t.Fatal(err)
	}
	return file.Bytes()
}

// restoreState also adopts the storage, which is due if the cluster has switched since the backup.
func (c *cloud) restoreState(file []byte) {
	id := fmt.Sprint("restore-", c.log.Applied().Index())
	err := cmp.Or(c.try(fsm.BackupPart{Restore: id, Part: file}),
		c.try(fsm.RestoreBackup{Restore: id, Size: uint64(len(file)), Deployment: "east", Node: "n1"}))
	if err != nil {
		return // a failover is under way
	}
	c.event("state restore")
	if newest, isAhead := c.log.Applied().Ahead(cluster); isAhead {
		active, _ := c.log.Applied().InUse(cluster)
		c.do(fsm.AdoptCluster{Cluster: cluster, ActiveBackendID: active.BackendID, Epoch: newest.Seen.Epoch, Claim: newest.Seen.Claim})
		c.event("adoption")
	}
}
