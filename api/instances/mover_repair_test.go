package instances_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// The failures that are no [novatest.Stage].
const (
	noChassis  novatest.Stage = "binding"
	reserving  novatest.Stage = "reserving"
	releasing  novatest.Stage = "releasing"
	connecting novatest.Stage = "connecting"
	completing novatest.Stage = "completing"
)

// failedMove is one server with two volumes, whose move fails at one stage until the fault is removed.
type failedMove struct {
	*twoSites

	t      *testing.T
	id     string
	action instances.Action
	stage  novatest.Stage
	left   int // how often the stage still fails
}

// moveFault is a way to make a move fail.
type moveFault struct {
	id     string
	mode   fsm.Mode
	action instances.Action
	stage  novatest.Stage
}

func everyMoveFault() (all []moveFault) {
	stages := map[instances.Action][]novatest.Stage{
		instances.Migrate: {
			novatest.Scheduling, novatest.Copying, reserving, releasing, novatest.Networking,
			noChassis, connecting, novatest.Refreshing, novatest.Spawning, completing,
		},
		instances.Confirm:  {novatest.CleaningUp},
		instances.Start:    {novatest.Spawning},
		instances.Shelve:   {novatest.Networking, reserving, releasing},
		instances.Unshelve: {novatest.Scheduling, connecting, completing, novatest.Networking, noChassis, novatest.Spawning, novatest.Recording},
		instances.Evacuate: {novatest.Scheduling, novatest.Networking, noChassis, reserving, releasing, connecting, completing, novatest.Spawning},
	}
	add := func(id string, mode fsm.Mode, actions ...instances.Action) {
		for _, action := range actions {
			for _, stage := range stages[action] {
				all = append(all, moveFault{id, mode, action, stage})
			}
		}
	}
	add("protected-local", fsm.Planned, instances.Migrate, instances.Confirm, instances.Start)
	add("protected-local-off", fsm.Planned, instances.Migrate, instances.Confirm)
	add("protected-swap", fsm.Planned, instances.Migrate)
	add("ephemeral", fsm.Planned, instances.Migrate, instances.Confirm)
	add("ephemeral", fsm.Forced, instances.Migrate, instances.Confirm) // its host survives, so it migrates while it runs
	add("off", fsm.Planned, instances.Migrate, instances.Confirm)
	add("plain", fsm.Planned, instances.Shelve, instances.Unshelve)
	add("plain", fsm.Forced, instances.Shelve, instances.Evacuate)
	add("protected-local", fsm.Forced, instances.Evacuate)
	return all
}

// openGate lets every move pass. The tests of package disks have the real gate.
type openGate struct{}

func (openGate) PrepareDisks(context.Context, instances.DiskMove) error { return nil }

// failMove requests the failover, and returns when its run rests.
func (s *twoSites) failMove(t *testing.T, fault moveFault, times int) *failedMove {
	t.Helper()
	m := &failedMove{twoSites: s, t: t, id: fault.id, action: fault.action, stage: fault.stage, left: times}
	m.addServer()
	s.Fails = func(_ string, action instances.Action, stage novatest.Stage) bool {
		return action == m.action && m.failsNow(stage)
	}
	s.CannotBind = func(string) bool { return m.failsNow(noChassis) }
	s.log.reject = func(cmd fsm.Command) bool {
		return instances.Action(s.log.record(m.id).Sent) == m.action && m.failsNow(m.stageOf(cmd))
	}
	options := &fsm.RunOptions{Servers: true, HostsOff: fault.action == instances.Evacuate}
	if options.HostsOff {
		s.lose()
	}
	s.log.do(fsm.RequestFailover{ID: "first", Cluster: cluster, Target: "site-b", Mode: fault.mode, Run: options})
	s.play(nil)
	time.Sleep(s.Takes)
	m.guest() // Nova ends the task of a cancelled run
	if m.left == times {
		t.Fatalf("nothing has failed: %+v", s.log.last())
	}
	m.left = 0
	return m
}

func (m *failedMove) addServer() {
	server := described(m.id)
	server.Volumes = []string{"first", "second"}
	for _, id := range server.Volumes {
		m.log.do(fsm.CreateVolume{Volume: fsm.Volume{ID: id, Host: member, ProjectID: m.id, Size: 1, Replicated: true}})
		m.log.do(fsm.EndOperation{Operation: m.log.Applied().Owed(member, 1)[0].ID, Host: member, Epoch: 1})
	}
	if err := m.Add(server); err != nil {
		m.t.Fatal(err)
	}
	m.DisksInFiles = !m.isProtected()
	if m.isProtected() {
		m.Edit(m.id, func(g *novatest.Guest) { g.Replicated = true })
		m.configure(fsm.Abilities{Disks: true, Zones: bySite("az1", "az2")})
		m.log.do(fsm.RecordDisks{
			Host: member, Epoch: 1, Owner: fsm.DiskOwner{ID: m.id, Host: server.Host, Generation: "none", Stage: fsm.DisksReplicated},
			Disks: []fsm.FoundDisk{{ID: "disk", Name: m.id + "_disk", Size: 1, Replicated: true}},
		})
	}
}

func (m *failedMove) isProtected() bool { return strings.HasPrefix(m.id, "protected") }

func (m *failedMove) failsNow(stage novatest.Stage) bool {
	if stage != m.stage || m.left == 0 {
		return false
	}
	m.left--
	return true
}

// stageOf names a request of Nova's. Only those for the second volume fail, so that the volumes differ afterwards.
func (m *failedMove) stageOf(cmd fsm.Command) novatest.Stage {
	switch c := cmd.(type) {
	case fsm.CreateAttachment:
		if c.Attachment.VolumeID == "second" {
			return reserving
		}
	case fsm.DeleteAttachments:
		if c.VolumeID == "second" {
			return releasing
		}
	case fsm.UpdateAttachment:
		a, _ := m.log.Applied().Attachment(c.ID)
		if a.VolumeID == "second" && c.Complete {
			return completing
		}
		if a.VolumeID == "second" {
			return connecting
		}
	}
	return ""
}

func (m *failedMove) guest() (guest novatest.Guest) {
	m.Edit(m.id, func(g *novatest.Guest) { guest = *g })
	return guest
}

// byHand is a request of the operator, which Nova may refuse.
func (m *failedMove) byHand(action instances.Action) {
	if m.Act(m.t.Context(), m.id, action) == nil {
		time.Sleep(m.Takes)
	}
}

// startByHand is what an operator does who sees an instance that is off at the target.
func (m *failedMove) startByHand() {
	g := m.guest()
	if m.Zones[g.Host] != "az2" || g.PoweredOn || described(m.id).State == instances.Stopped {
		return
	}
	if err := m.Bind(m.t.Context(), m.id, g.Host); err != nil {
		m.t.Fatal(err)
	}
	m.byHand(instances.Stop)
	m.byHand(instances.Start)
}

func (m *failedMove) resetByHand() {
	if g := m.guest(); g.State == instances.Broken && m.Zones[g.Host] == "az2" {
		if err := m.MarkActive(m.t.Context(), m.id); err != nil {
			m.t.Fatal(err)
		}
	}
}

// followAdvice does what the server's problem asks of an operator, apart from the retry.
func (m *failedMove) followAdvice() {
	problem := m.log.record(m.id).Problem
	if strings.Contains(problem, "mkdir") || strings.Contains(problem, "rename their directory") {
		m.Edit(m.id, func(g *novatest.Guest) { g.DirectoryRenamed = false })
	}
	if strings.Contains(problem, "openstack server stop") {
		m.byHand(instances.Stop)
	}
	_, volumes, isAdvised := strings.Cut(problem, "volume_attachment refresh")
	for _, volume := range m.guest().Volumes {
		if isAdvised && strings.Contains(volumes, volume) && m.guest().State == instances.Stopped {
			if err := m.Refresh(m.id, volume); err != nil {
				m.t.Fatalf("the advised refresh fails: %v", err)
			}
		}
	}
}

func (m *failedMove) retry() { m.log.do(fsm.RetryRun{ID: m.log.last().ID}) }

func (m *failedMove) recoverInstances() {
	m.runs++
	options := fsm.RunOptions{HostsOff: m.action == instances.Evacuate}
	m.log.do(fsm.FollowServers{ID: fmt.Sprint("recover", m.runs), Cluster: cluster, Options: options})
}

// finish follows the advice until the run is done. A guest that runs with its connections must not notice.
func (m *failedMove) finish(again func()) {
	m.t.Helper()
	before := m.guest()
	ranAtTarget := before.PoweredOn && m.Zones[before.Host] == "az2" && fmt.Sprint(before.Stored) == fmt.Sprint(before.Uses)
	for range 3 {
		if m.log.last().State == fsm.RunDone {
			break
		}
		m.followAdvice()
		again()
		m.play(nil)
	}
	if sent := m.guest().Accepted[len(before.Accepted):]; ranAtTarget && len(sent) > 0 {
		m.t.Errorf("the guest ran at the target, and has got %s", sent)
	}
	m.wantRecoveredAt("az2")
}

func (m *failedMove) wantRecoveredAt(zone string) {
	m.t.Helper()
	g := m.guest()
	wanted := described(m.id).State
	if m.log.last().State != fsm.RunDone || g.State != wanted || g.PoweredOn != (wanted == instances.Active) || m.Zones[g.Host] != zone {
		m.t.Fatalf("%s on %s after %s; runs: %t; %+v", g.State, g.Host, g.Accepted, g.PoweredOn, m.log.record(m.id))
	}
	if len(g.Harm) > 0 || (m.isProtected() && slices.Contains(g.Accepted, instances.Shelve)) {
		m.t.Errorf("disks are lost by %s: %q", g.Accepted, g.Harm)
	}
	if g.Port.Failed || g.Port.Host != g.Host {
		m.t.Errorf("the port of the instance on %s is %+v", g.Host, g.Port)
	}
	for _, volume := range g.Volumes {
		held := m.log.Applied().Attachments(volume)
		if len(held) != 1 || held[0].Status != fsm.AttachAttached || held[0].ID != g.Stored[volume] {
			m.t.Fatalf("Nova has the connection of %s, and volume %s has %+v", g.Stored[volume], volume, held)
		}
		if _, stale := m.log.Applied().Stale(&held[0]); stale {
			m.t.Errorf("volume %s is connected to the former primary", volume)
		}
	}
}

func (m *failedMove) failBack() {
	m.request(cluster, fsm.DefaultBackendID, fsm.Planned)
	m.play(nil)
}

func TestTheAdviceRecoversAServerFromEachStageOfAFailedMove(t *testing.T) {
	const always = 1 << 20
	operators := []struct {
		name  string
		times int
		first func(*failedMove)
		again func(*failedMove)
	}{
		{"once", 1, func(*failedMove) {}, (*failedMove).retry},
		{"retry", always, func(*failedMove) {}, (*failedMove).retry},
		{"recover", always, func(*failedMove) {}, (*failedMove).recoverInstances},
		{"start and retry", always, (*failedMove).startByHand, (*failedMove).retry},
		{"start and recover", always, (*failedMove).startByHand, (*failedMove).recoverInstances},
		{"reset and retry", always, (*failedMove).resetByHand, (*failedMove).retry},
	}
	for i, fault := range everyMoveFault() {
		for j, operator := range operators {
			isSlow := fault.mode == fsm.Forced && operator.times > 1 // the run keeps trying for minutes
			if testing.Short() && isSlow && (i+j)%(2*len(operators)) != 0 {
				continue
			}
			t.Run(fmt.Sprint(fault.id, " ", fault.mode, " ", fault.action, " ", fault.stage, " ", operator.name), func(t *testing.T) {
				atTwoSites(t, func(t *testing.T, s *twoSites) {
					m := s.failMove(t, fault, operator.times)
					operator.first(m)
					m.finish(func() { operator.again(m) })

					// Nothing may be left that fails the next move.
					if fault.mode == fsm.Planned {
						m.failBack()
						m.wantRecoveredAt("az1")
					}
				})
			})
		}
	}
}

// leftInError returns a server as a cancelled run leaves it: in error at the target, with incomplete attachments.
func (s *twoSites) leftInError(t *testing.T, id string) *failedMove {
	t.Helper()
	s.crashes = func() bool { return true }
	s.afterCrash = func() { s.log.do(fsm.CancelRun{ID: "first"}) }
	m := s.failMove(t, moveFault{id, fsm.Planned, instances.Migrate, noChassis}, 1)
	s.crashes = nil
	return m
}

func TestG25_AServerThatAnOperatorHasStartedAfterAFailedMigrationKeepsRunning(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		m := s.leftInError(t, "protected-local")
		m.startByHand()
		m.finish(m.recoverInstances)
	})
}

func TestG25_AGuestInErrorKeepsRunningWhileItsHypervisorDoesNotAnswer(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		m := s.leftInError(t, "protected-local")
		m.startByHand()
		s.Edit(m.id, func(g *novatest.Guest) { g.State = instances.Broken })
		questions := 0
		s.Diagnostics = func() error {
			questions++
			if questions <= 2 {
				return errors.New("504 Gateway Timeout")
			}
			return nil
		}
		m.finish(m.recoverInstances)
	})
}

func TestAFailbackWaitsForTheRepairOfAServerThatNovaCannotMove(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		m := s.leftInError(t, "protected-local")
		m.failBack()
		if r := s.log.last(); r.State != fsm.RunStopped || r.Failover != "" || !strings.Contains(fmt.Sprint(r.Steps), "instances recover") {
			t.Fatalf("the failback is %+v", r)
		}
		s.log.do(fsm.CancelRun{ID: s.log.last().ID})
		s.play(nil)
		m.finish(m.recoverInstances)
		m.failBack()
		m.wantRecoveredAt("az1")
	})
}

func TestAServerThatStayedAtTheTargetWithoutAGuestPreventsNoFailback(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("local", "plain")
		s.lose()
		s.failOver("site-b", fsm.Forced)
		s.log.do(fsm.CancelRun{ID: s.log.last().ID})
		s.Revive("a1")
		s.Edit("local", func(g *novatest.Guest) {
			g.State = instances.Stopped
			g.PoweredOn = false
			g.NoGuest = true
		})
		s.wantForecast(instances.Question{Target: "default"}, map[string]string{"local": "follows", "plain": "follows"})
	})
}

func TestAFailbackMovesAServerWhoseAttachmentsAreStillIncomplete(t *testing.T) {
	for _, mode := range []fsm.Mode{fsm.Planned, fsm.Forced} {
		atTwoSites(t, func(t *testing.T, s *twoSites) {
			m := s.leftInError(t, "ephemeral")
			m.startByHand()
			s.log.do(fsm.RequestFailover{ID: "back", Cluster: cluster, Target: fsm.DefaultBackendID, Mode: mode, Run: &fsm.RunOptions{Servers: true}})
			s.play(nil)
			m.wantRecoveredAt("az1")
		})
	}
}

func TestARetryRepairsTheBindingsOfARunningServer(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		m := s.leftInError(t, "protected-local")
		m.startByHand()
		s.Edit(m.id, func(g *novatest.Guest) { g.Port = novatest.Port{Host: "a1", Inactive: []string{g.Host}} })
		m.finish(m.recoverInstances)
	})
}

func TestAnInactiveBindingFailsAMoveOnlyOnce(t *testing.T) {
	for mode, want := range map[fsm.Mode]string{fsm.Planned: "[os-stop shelve unshelve unshelve]", fsm.Forced: "[evacuate evacuate]"} {
		atTwoSites(t, func(_ *testing.T, s *twoSites) {
			s.add("plain")
			s.Edit("plain", func(g *novatest.Guest) { g.Port.Inactive = []string{"b1", "b2"} })
			if mode == fsm.Forced {
				s.lose()
			}
			s.failOver("site-b", mode)
			s.want("plain", "followed active az2/ "+want)
		})
	}
}

func TestG25_ProtectedDisksAreNotShelvedForLackOfAnotherHost(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		m := &failedMove{twoSites: s, t: t, id: "protected-local-b1"}
		m.addServer()
		s.MemoryMB["b2"] = 0
		s.log.do(losing())
		s.play(nil)
		s.log.want(m.id, "blocked active []", "has capacity")
	})
}

func TestAGuestAtTheTargetKeepsRunningWhileItsOwnerAttachesAVolume(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		m := s.leftInError(t, "protected-local")
		m.startByHand()
		cl, _ := s.log.Applied().Cluster(cluster)
		s.log.do(fsm.SetClusterDisabled{Cluster: cluster}, fsm.CreateVolume{Volume: fsm.Volume{ID: "third", Host: member, ProjectID: m.id, Size: 1}})
		s.log.do(fsm.EndOperation{Operation: s.log.Applied().Owed(member, 1)[0].ID, Host: member, Epoch: cl.Epoch})
		s.Edit(m.id, func(g *novatest.Guest) { g.Volumes = append(g.Volumes, "third") })
		attached := time.AfterFunc(time.Minute, func() {
			if err := s.Refresh(m.id, "third"); err != nil {
				t.Error(err)
			}
		})
		defer attached.Stop()
		m.finish(m.recoverInstances)
	})
}

func TestACancelledFailbackRestartsAServerWhoseAttachmentsWereIncomplete(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		m := s.leftInError(t, "protected-local")
		m.startByHand()
		s.stalled = cluster
		s.request(cluster, fsm.DefaultBackendID, fsm.Planned)
		cancelled := false
		s.play(func(time.Duration) {
			if !cancelled && s.log.record(m.id).State == fsm.ServerStopping {
				cancelled = true
				s.log.do(fsm.CancelRun{ID: s.log.last().ID})
			}
		})
		s.log.want(m.id, "restarted active [os-stop migrate os-stop os-start os-stop os-start]")
	})
}
