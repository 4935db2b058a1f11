package instances_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// wantProblem checks that the record of the server "one" in the first cluster's run names exactly these commands.
func (s *twoSites) wantProblem(commands ...string) {
	s.log.t.Helper()
	problem := s.log.record("one").Problem
	isMissing := func(command string) bool { return !strings.Contains(problem, command) }
	if slices.ContainsFunc(commands, isMissing) || strings.Count(problem, "`") != 2*len(commands) {
		s.log.t.Errorf("the problem is %q, want the commands %q", problem, commands)
	}
}

func TestEveryTaskOfNovaHasAnOutcomeOnALostHost(t *testing.T) {
	const purge, runs, off = "purge_queue compute.a1; rabbitmqctl purge_queue compute-alt.a1", "followed active az2", "followed stopped az2"
	for _, tt := range []struct {
		state, tasks, want string
		commands           []string
	}{
		{instances.Active, "deleting soft-deleting", "left deleted", nil},
		{instances.Broken, "deleting", "left deleted", nil},
		{"building", "deleting", "left deleted", nil},
		{"soft-delete", "restoring", runs, []string{purge}},
		{instances.Stopped, "powering-on", runs, []string{purge}},
		{instances.Active, "powering-off", off, []string{purge}},
		{instances.Active, "rebooting reboot_pending reboot_started", runs, nil},
		{instances.Stopped, "rebooting_hard reboot_pending_hard reboot_started_hard", runs, nil},
		{instances.Active, "pausing", off, []string{"server start"}},
		{instances.Paused, "unpausing", runs, nil},
		{instances.Active, "suspending", off, []string{"server start", purge}},
		{instances.Suspended, "resuming", runs, []string{purge}},
		{instances.Active, "rescuing", off, []string{"server rescue", purge}},
		{instances.Rescued, "unrescuing", runs, []string{purge}},
		{instances.Active, "shelving shelving_image_pending_upload shelving_image_uploading", off, []string{"server shelve", purge}},
		{instances.Shelved, "shelving_offloading", off, []string{"server shelve", purge}},
		{instances.Shelved, "unshelving", runs, []string{purge}},
		{instances.Offloaded, "spawning", runs, []string{purge}},
		{instances.Active, "image_snapshot image_snapshot_pending image_pending_upload image_uploading", runs, []string{"server image create"}},
		{instances.Stopped, "image_backup", off, []string{"server backup create"}},
		{instances.Active, "updating_password", runs, []string{"server set --password"}},
		{instances.Active, "rebuilding rebuild_block_device_mapping rebuild_spawning", runs, []string{"server rebuild", purge}},
		{instances.Active, "resize_prep resize_migrating resize_migrated resize_finish", runs, []string{"server resize", purge}},
		{instances.Resized, "resize_reverting resize_confirming", runs, []string{"server resize", purge}},
		{instances.Active, "migrating", runs, []string{purge}},
		{"building", "scheduling networking block_device_mapping spawning", "blocked building az1", []string{"server delete"}},
		{instances.Active, "of-a-later-nova", runs, []string{"server event list", purge}},
	} {
		for task := range strings.FieldsSeq(tt.tasks) {
			t.Run(tt.state+"/"+task, func(t *testing.T) {
				atTwoSites(t, func(t *testing.T, s *twoSites) {
					s.add("one")
					s.lose()
					s.Edit("one", func(g *novatest.Guest) {
						g.State = tt.state
						g.Task = task
						g.PoweredOn = tt.state == instances.Active || tt.state == instances.Resized
					})
					began := time.Now()
					s.failOver("site-b", fsm.Forced)

					s.begins("one", tt.want)
					s.wantProblem(tt.commands...)
					if took := time.Since(began); took > 2*time.Minute {
						t.Errorf("the run took %s", took)
					}
				})
			})
		}
	}
}

func TestARequestAfterTheListCountsToo(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("stops", "goes", "fenced")
		s.lose()
		s.request(cluster, "site-b", fsm.Forced)
		s.play(func(passed time.Duration) {
			if passed != 5*time.Second {
				return
			}
			s.Edit("stops", func(g *novatest.Guest) { g.Task = "powering-off" })
			s.Edit("goes", func(g *novatest.Guest) { g.Task = "deleting" })
			s.Edit("fenced", func(g *novatest.Guest) { // Nova's reaction to a guest that has been killed
				g.Task = "powering-off"
				g.PoweredOn = false
			})
		})

		s.begins("stops", "followed stopped")
		s.want("goes", "left deleted / [delete]")
		s.begins("fenced", "followed active")
		if s.log.record("stops").Running || len(s.log.Applied().Attachments("goes"+member)) > 0 {
			t.Errorf("the run is %+v", s.log.last())
		}
	})
}

func TestEveryStatusOfAVolumeHasAnOutcome(t *testing.T) {
	const data = "one" + member
	detach := fsm.MoveAttaching{VolumeID: data, Step: fsm.StepBeginDetaching}
	for name, tt := range map[string]struct {
		command  func(attachment string) fsm.Command
		want     string
		status   fsm.VolumeStatus
		commands []string
	}{
		"detaching": {
			func(string) fsm.Command { return detach },
			"followed active az2/ [evacuate os-stop detach os-start]", fsm.StatusAvailable, nil,
		},
		"attaching": {
			func(id string) fsm.Command { return fsm.UpdateAttachment{ID: id, HostName: "a1"} },
			"followed active az2/ [evacuate]", fsm.StatusInUse, nil,
		},
		"extending": {
			func(string) fsm.Command { return fsm.ExtendVolume{ID: data, Size: 2, InUse: true} },
			"followed active az2/ [evacuate]", fsm.StatusInUse, nil,
		},
		"error_extending": {
			func(string) fsm.Command { return fsm.ResetVolume{ID: data, Status: fsm.StatusErrorExtending} },
			"blocked active az1/ []", fsm.StatusErrorExtending,
			[]string{"lockstep volume show", "volume set --state in-use " + data},
		},
	} {
		t.Run(name, func(t *testing.T) {
			atTwoSites(t, func(t *testing.T, s *twoSites) {
				s.add("one")
				s.lose()
				s.log.do(tt.command(s.log.Applied().Attachments(data)[0].ID))
				s.request(cluster, "site-b", fsm.Forced)
				s.play(func(passed time.Duration) {
					if passed == time.Minute {
						(&tenantCloud{twoSites: s}).endOperations()
					}
				})

				s.want("one", tt.want)
				s.wantProblem(tt.commands...)
				if v, _ := s.log.Applied().Volume(data); v.Status != tt.status {
					t.Errorf("the volume is %s, want %s", v.Status, tt.status)
				}
			})
		})
	}
}

func TestAnInterruptedSwapKeepsTheVolumeWithTheData(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("one")
		s.addSpareVolumes("one", "old", "new")
		s.changeVolumes("one", instances.Attach, "old")
		s.log.do(fsm.MoveAttaching{VolumeID: "old", Step: fsm.StepBeginDetaching},
			fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "copy", VolumeID: "new", Instance: "one"}},
			fsm.UpdateAttachment{ID: "copy", HostName: "a1"})
		s.recoverFromLoss(nil)

		s.want("one", "followed active az2/ [evacuate]")
		s.wantProblem("nova volume-update one", "volume attachment delete copy", "server add volume one new")
	})
}

func TestAPlannedFailoverStopsNoGuestWhoseVolumeTakesNoAttachment(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("one")
		s.log.do(fsm.ResetVolume{ID: "one" + member, Status: fsm.StatusErrorExtending})
		s.wantForecast(instances.Question{}, map[string]string{"one": "blocked state"})
		s.wantForecast(instances.Question{Forced: true, SiteLost: true}, map[string]string{"one": "blocked state"})

		s.request(cluster, "site-b", fsm.Planned)
		s.play(nil)
		s.want("one", "waiting active az1/ []")
	})
}

func TestALiveMigrationToASurvivingHostBlocksTheEvacuation(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("one")
		s.log.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "next", VolumeID: "one" + member, Instance: "one"}},
			fsm.UpdateAttachment{ID: "next", HostName: "a2"})
		s.Edit("one", func(g *novatest.Guest) { g.Task = "migrating" })
		s.Kill("a1")
		s.log.do(losing("a1"))
		s.play(nil)
		s.want("one", "blocked active az1/ []")
		s.wantProblem("virsh destroy", "virsh undefine", "server set --state error one")
	})
}

func TestAForcedRunAccountsForServersWithoutVolumes(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		for _, id := range []string{"local", "local-disposable", "local-b1"} {
			if err := s.Add(described(id)); err != nil {
				t.Fatal(err)
			}
		}
		s.Edit("local-disposable", func(g *novatest.Guest) { g.Metadata["lockstep:priority"] = "1" })
		s.add("one", "second")
		s.lose()
		s.request(cluster, "site-b", fsm.Forced)
		var order []string
		for _, v := range s.look(instances.Question{Forced: true, HostsOff: true}).Servers {
			order = append(order, v.ID)
		}
		s.play(nil)

		if order[0] != "one" {
			t.Errorf("the order is %v, although only the first has data to recover", order)
		}
		s.want("local", "blocked active az1/ []")
		s.want("local-disposable", "followed active az2/ [evacuate]")
		s.want("local-b1", " active az2/ []")
		s.want("second", "blocked active az1/ []")
		if run := s.log.last(); run.State != fsm.RunStopped {
			t.Errorf("the run is %s", run.State)
		}

		// The operator accepts the loss of one, and fails the other's cluster over.
		s.request(second, "site-b", fsm.Forced, cluster)
		s.play(nil)
		s.log.do(fsm.FollowServers{ID: "again", Cluster: cluster, Options: fsm.RunOptions{HostsOff: true, Leave: []string{"local"}}})
		s.play(nil)
		if run := s.log.last(); run.State != fsm.RunDone {
			t.Errorf("the run is %s: %s", run.State, fmt.Sprint(run.Servers))
		}
	})
}
