package instances_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// addSpareVolumes creates replicated volumes without an attachment.
func (s *twoSites) addSpareVolumes(project string, ids ...string) {
	for _, id := range ids {
		s.log.do(fsm.CreateVolume{Volume: fsm.Volume{ID: id, Host: member, ProjectID: project, Size: 1, Replicated: true}})
		s.log.do(fsm.EndOperation{Operation: s.log.Applied().Owed(member, 1)[0].ID, Host: member, Epoch: 1})
	}
}

// changeVolumes attaches or detaches volumes as a tenant does, and waits for each.
func (s *twoSites) changeVolumes(server string, action instances.Action, volumes ...string) {
	s.log.t.Helper()
	for _, volume := range volumes {
		if err := s.ChangeVolume(s.log.t.Context(), server, action, volume); err != nil {
			s.log.t.Fatal(err)
		}
		for range 3 {
			time.Sleep(s.Takes)
			s.Edit(server, func(g *novatest.Guest) { g.Accepted = nil })
		}
	}
}

// deleteServer deletes a server as a tenant does, and keeps its volumes.
func (s *twoSites) deleteServer(id string) {
	s.Edit(id, func(g *novatest.Guest) {
		for _, volume := range g.Volumes {
			s.log.do(fsm.DeleteAttachments{VolumeID: volume, ID: g.Uses[volume]})
		}
		g.Server = instances.Server{ID: id, State: instances.Deleted}
	})
}

func (s *twoSites) transferVolume(volume, to string) {
	v, _ := s.log.Applied().Volume(volume)
	transfer := fsm.Transfer{ID: "transfer-" + volume, VolumeID: volume, ProjectID: v.ProjectID}
	s.log.do(fsm.CreateTransfer{Transfer: transfer}, fsm.AcceptTransfer{ID: transfer.ID, ProjectID: to})
}

// removeMapping is the SQL statement that a blocker advises.
func (s *twoSites) removeMapping(server, volume string) {
	s.Edit(server, func(g *novatest.Guest) {
		g.Volumes = slices.DeleteFunc(slices.Clone(g.Volumes), func(id string) bool { return id == volume })
		delete(g.Uses, volume)
	})
}

func (s *twoSites) recoverFromCopy(db novatest.Database) {
	s.RestoreDatabase(db)
	s.recoverFromLoss(nil)
}

func (s *twoSites) retryRun() {
	s.log.do(fsm.RetryRun{ID: s.log.last().ID})
	s.play(nil)
}

// wantVolumes checks that Nova and the log agree on the volumes of a server besides its first one.
func (s *twoSites) wantVolumes(id string, want ...string) {
	s.log.t.Helper()
	want = slices.Sorted(slices.Values(append(want, id+member)))
	var inLog []string
	for a := range s.log.Applied().EveryAttachment(0) {
		if a.Instance == id {
			inLog = append(inLog, a.VolumeID)
		}
	}
	slices.Sort(inLog)
	server, _ := s.Server(s.log.t.Context(), id)
	if inNova := slices.Sorted(slices.Values(server.Volumes)); !slices.Equal(inNova, want) || !slices.Equal(inLog, want) {
		s.log.t.Errorf("%s has %s in Nova and %s in the log, want %s", id, inNova, inLog, want)
	}
}

// crashingChanger ends the member's attempt after each change of a volume.
type crashingChanger struct{ *twoSites }

func (c crashingChanger) ChangeVolume(ctx context.Context, id string, action instances.Action, volume string) error {
	err := c.twoSites.ChangeVolume(ctx, id, action, volume)
	if crash, ok := ctx.Value(crashKey{}).(context.CancelFunc); ok {
		crash()
	}
	return err
}

func TestVolumesChangedAfterTheCopyOfNovasDatabaseAreRepaired(t *testing.T) {
	for _, memberCrashes := range []bool{false, true} {
		atTwoSites(t, func(_ *testing.T, s *twoSites) {
			s.add("plain", "off", "unchanged")
			s.addSpareVolumes("plain", "new1", "new2", "old")
			s.addSpareVolumes("off", "new3")
			s.changeVolumes("plain", instances.Attach, "old")
			db := s.CopyDatabase()
			s.changeVolumes("plain", instances.Attach, "new1", "new2")
			s.changeVolumes("plain", instances.Detach, "old")
			s.changeVolumes("off", instances.Attach, "new3")
			if memberCrashes {
				s.compute = crashingChanger{s}
			}

			s.recoverFromCopy(db)
			s.want("plain", "followed active az2/ [evacuate os-stop detach attach attach os-start]")
			s.want("off", "followed stopped az2/ [evacuate attach]")
			s.want("unchanged", "followed active az2/ [evacuate]")
			s.wantVolumes("plain", "new1", "new2")
			s.wantVolumes("off", "new3")
		})
	}
}

func TestAServerStaysOffIfItsVolumeCannotBeAttachedAgain(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain")
		s.addSpareVolumes("plain", "data")
		db := s.CopyDatabase()
		s.changeVolumes("plain", instances.Attach, "data")
		s.log.reject = func(cmd fsm.Command) bool {
			update, ok := cmd.(fsm.UpdateAttachment)
			a, _ := s.log.Applied().Attachment(update.ID)
			return ok && a.VolumeID == "data"
		}
		s.recoverFromCopy(db)
		s.log.want("plain", "blocked stopped [evacuate os-stop attach attach]", "`openstack server add volume plain data`")

		s.log.reject = nil
		s.changeVolumes("plain", instances.Attach, "data")
		s.retryRun()
		s.want("plain", "followed active az2/ [os-start]")
		s.wantVolumes("plain", "data")
	})
}

func TestAReservationThatNovaHasForgottenIsNamed(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain")
		s.addSpareVolumes("plain", "data")
		s.log.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "reservation", VolumeID: "data", Instance: "plain"}})
		s.recoverFromLoss(nil)
		s.log.want("plain", "followed active [evacuate]", "volume attachment delete reservation")
	})
}

func TestG18_AVolumeThatWentToAnotherServerStaysWithIt(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("former", "later")
		s.Edit("later", func(g *novatest.Guest) { g.Project = "former" })
		s.addSpareVolumes("former", "data")
		s.changeVolumes("former", instances.Attach, "data")
		db := s.CopyDatabase()
		s.changeVolumes("former", instances.Detach, "data")
		s.changeVolumes("later", instances.Attach, "data")

		s.recoverFromCopy(db)
		const statement = "instance_uuid='former' AND volume_id IN ('data')"
		s.log.want("former", "blocked active []", statement)
		s.log.want("later", "blocked active []", statement)

		s.removeMapping("former", "data")
		s.retryRun()
		s.want("former", "followed active az2/ [evacuate]")
		s.want("later", "followed active az2/ [evacuate os-stop attach os-start]")
		s.wantVolumes("former")
		s.wantVolumes("later", "data")
	})
}

func TestG26_NoRecoveryAttachesAVolumeOfAnotherProject(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("seller", "victim")
		s.addSpareVolumes("seller", "sold")
		s.addSpareVolumes("stranger", "planted")
		s.changeVolumes("seller", instances.Attach, "sold")
		db := s.CopyDatabase()
		s.changeVolumes("seller", instances.Detach, "sold")
		s.transferVolume("sold", "buyer")
		s.changeVolumes("victim", instances.Attach, "planted")

		s.recoverFromCopy(db)
		s.log.want("seller", "blocked active []", "volume sold belongs to another project")
		s.want("victim", "followed active az2/ [evacuate]")
		s.log.want("victim", "followed active []", "volume planted of another project")
	})
}

func TestAServerDeletedAfterTheCopyOfNovasDatabaseDoesNotRunAgain(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("kept", "purged")
		db := s.CopyDatabase()
		s.deleteServer("kept")
		s.deleteServer("purged")
		s.log.do(fsm.DeleteVolume{ID: "purged" + member, Host: member})
		s.log.do(fsm.EndOperation{Operation: s.log.Applied().Owed(member, 1)[0].ID, Host: member, Epoch: 1})

		s.recoverFromCopy(db)
		for _, id := range []string{"kept", "purged"} {
			s.log.want(id, "blocked active []", "lockstep:local_disk=delete-instance "+id)
			s.Edit(id, func(g *novatest.Guest) { g.Metadata = map[string]string{"lockstep:local_disk": "delete-instance"} })
		}
		s.retryRun()
		s.want("kept", "left deleted / [delete]")
		s.want("purged", "left deleted / [delete]")
		if state := s.log.last().State; state != fsm.RunDone {
			t.Errorf("the run is %s", state)
		}
	})
}

func TestAServerInErrorThatWasDeletedAfterTheCopyDoesNotRunAgain(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("deleted", "kept")
		for _, id := range []string{"deleted", "kept"} {
			s.Edit(id, func(g *novatest.Guest) { g.State = instances.Broken })
		}
		db := s.CopyDatabase()
		s.deleteServer("deleted")
		s.log.do(fsm.DeleteAttachments{VolumeID: "kept" + member}) // as a failed move does

		s.recoverFromCopy(db)
		s.log.want("deleted", "blocked error []", "lockstep:local_disk=delete-instance deleted")
		s.log.want("kept", "blocked error []", "volume attachment create kept"+member+" kept")

		s.log.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "manual", VolumeID: "kept" + member, Instance: "kept"}})
		s.retryRun()
		s.want("kept", "followed active az2/ [evacuate]")
		s.wantVolumes("kept")
	})
}

func TestAServerCreatedAfterTheCopyOfNovasDatabaseIsNamed(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		db := s.CopyDatabase()
		s.add("young")
		attachment := s.log.Applied().Attachments("young" + member)[0]

		s.recoverFromCopy(db)
		s.log.want("young", "blocked deleted []", "volume attachment delete "+attachment.ID)

		s.log.do(fsm.DeleteAttachments{VolumeID: attachment.VolumeID, ID: attachment.ID})
		s.retryRun()
		if state := s.log.last().State; state != fsm.RunDone {
			t.Errorf("the run is %s", state)
		}
	})
}

func TestAServerThatNovaForgetsAfterTheListKeepsItsVolume(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		db := s.CopyDatabase()
		s.add("young")
		attachment := s.log.Applied().Attachments("young" + member)[0]

		restore := sync.OnceFunc(func() { s.RestoreDatabase(db) })
		s.recoverFromLoss(func(time.Duration) {
			isListed := func(st fsm.Step) bool { return st.Kind == fsm.StepList && st.State == fsm.StepDone }
			if slices.ContainsFunc(s.log.last().Steps, isListed) {
				restore()
			}
		})
		s.log.want("young", "blocked deleted []", "volume attachment delete "+attachment.ID)
	})
}

func TestAServerUnshelvedAfterTheCopyOfNovasDatabaseIsNamed(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain")
		s.Edit("plain", func(g *novatest.Guest) {
			g.State = instances.Offloaded
			g.Host = ""
		})
		s.recoverFromLoss(nil)
		s.log.want("plain", "blocked shelved_offloaded []", "`openstack server unshelve plain`")
	})
}

func TestG18_AServerThatMovedAfterTheCopyOfNovasDatabaseIsNotStartedTwice(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("a2", "b2")
		for _, id := range []string{"a2", "b2"} {
			s.Edit(id, func(g *novatest.Guest) { g.Host = "a1" })
		}
		s.Kill("a1")
		s.log.do(losing("a1"))
		s.play(nil)

		s.log.want("a2", "blocked active []", "--lost-host a2")
		if host := s.log.record("b2").NewHost; host != "b2" {
			t.Errorf("the instance was sent to %q, although only b2 can refuse a second guest", host)
		}
	})
}

func TestARestoredStateDetachesNothing(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain")
		s.addSpareVolumes("plain", "data")
		backup := s.log.Applied()
		s.changeVolumes("plain", instances.Attach, "data")
		s.recoverQuorum(backup)
		s.log.do(fsm.ConfirmVolumes{All: true})

		s.recoverFromLoss(nil)
		s.log.want("plain", "blocked active []", "volume attachment create data plain")

		s.log.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "manual", VolumeID: "data", Instance: "plain"}})
		s.retryRun()
		s.want("plain", "followed active az2/ [evacuate]")
		s.wantVolumes("plain", "data")
	})
}

// recoverQuorum continues from the state of a surviving node.
func (s *twoSites) recoverQuorum(survivor *fsm.State) {
	recovery := fsm.Recovery{Node: "n1", Index: s.log.Applied().Index() + 1, At: fsm.TimeOf(time.Now())}
	s.log.state, _ = fsm.Recover(survivor.Clone(), recovery, fsm.Directory{})
	s.log.view = nil
	time.Sleep(time.Minute)
}

// confirmUses does what the leader does for unconfirmed volumes.
func (s *twoSites) confirmUses() {
	s.log.t.Helper()
	state := s.log.Applied()
	uses, err := instances.FindUses(s.log.t.Context(), s, state)
	if err != nil {
		s.log.t.Fatal(err)
	}
	s.log.do(fsm.ReportUses{Incarnation: state.Incarnation(), Volumes: uses})
}

func TestInstancesAreRecoveredWhileTheirVolumesAreUnconfirmed(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain", "off")
		s.recoverQuorum(s.log.Applied())

		s.recoverFromLoss(nil)
		s.want("plain", "followed active az2/ [evacuate]")
		s.want("off", "followed stopped az2/ [evacuate]")
		if s.log.Applied().Refuse("plain"+member, fsm.UseAttach) == nil {
			s.log.t.Error("the volume is open, although nothing has confirmed it")
		}
	})
}

func TestNovaSuppliesTheAttachmentThatAQuorumRecoveryHasLost(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain")
		s.addSpareVolumes("plain", "data")
		survivor := s.log.Applied()
		s.changeVolumes("plain", instances.Attach, "data")
		s.recoverQuorum(survivor)
		s.confirmUses()

		s.recoverFromLoss(nil)
		s.want("plain", "followed active az2/ [evacuate]")
		s.wantVolumes("plain", "data")
	})
}

func TestG17_AnOlderNovaOverrulesNoRecordOfARecoveredQuorum(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("plain", "unchanged")
		s.addSpareVolumes("plain", "new")
		s.addSpareVolumes("unchanged", "given")
		s.changeVolumes("unchanged", instances.Attach, "given")
		db := s.CopyDatabase()
		s.changeVolumes("plain", instances.Attach, "new")
		s.changeVolumes("unchanged", instances.Detach, "given")
		s.transferVolume("given", "another")
		s.RestoreDatabase(db)
		s.recoverQuorum(s.log.Applied())
		s.confirmUses()

		s.recoverFromLoss(nil)
		s.want("plain", "blocked stopped az2/ [evacuate os-stop]") // the operator decides which record is right
		s.log.want("unchanged", "blocked active []", "belongs to another project")
		s.changeVolumes("plain", instances.Attach, "new")
		s.retryRun()
		s.wantVolumes("plain", "new")
		if doubt, _ := s.log.Applied().Doubt("given"); !doubt.Use {
			t.Errorf("got %+v for a volume that Nova has on another project's instance", doubt)
		}
	})
}

func TestG17_AnOlderNovaUndeletesNoVolumeOfARecoveredQuorum(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("plain")
		s.addSpareVolumes("plain", "data")
		s.changeVolumes("plain", instances.Attach, "data")
		db := s.CopyDatabase()
		s.changeVolumes("plain", instances.Detach, "data")
		s.log.do(fsm.SetRetention{Policy: fsm.RetentionPolicy{Scope: fsm.RetainAll}}, fsm.DeleteVolume{ID: "data"})
		s.RestoreDatabase(db)
		s.recoverQuorum(s.log.Applied())
		s.confirmUses()

		state := s.log.Applied()
		v, _ := state.Volume("data")
		if doubt, _ := state.Doubt("data"); !v.Retained() || len(state.Attachments("data")) > 0 || doubt.Server != "plain" {
			t.Errorf("got %+v with %+v", v, doubt)
		}
	})
}

func TestAnOperatorLetsNovaOverruleARecoveredQuorum(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("plain", "unchanged")
		s.addSpareVolumes("plain", "data")
		s.changeVolumes("unchanged", instances.Attach, "data")
		survivor := s.log.Applied()
		s.changeVolumes("unchanged", instances.Detach, "data")
		s.changeVolumes("plain", instances.Attach, "data")
		s.recoverQuorum(survivor)
		s.confirmUses()
		s.log.do(fsm.ConfirmVolumes{All: true}, fsm.ConfirmVolumes{IDs: []string{"data"}, FromNova: true})
		s.confirmUses()

		state := s.log.Applied()
		if got := state.Attachments("data"); len(got) != 1 || got[0].Instance != "plain" || state.DoubtCount() > 0 {
			t.Errorf("got the attachments %+v, and %d doubts", got, state.DoubtCount())
		}
	})
}

// lateControlPlane answers from a time on.
type lateControlPlane struct {
	*twoSites

	startsAt time.Time
}

func (l lateControlPlane) Hosts(ctx context.Context) ([]instances.Host, error) {
	if time.Now().Before(l.startsAt) {
		return nil, errors.New("connection refused")
	}
	return l.twoSites.Hosts(ctx)
}

func TestARunWaitsForAControlPlaneThatStartsLate(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain")
		s.compute = lateControlPlane{s, time.Now().Add(20 * time.Minute)}
		s.recoverFromLoss(func(passed time.Duration) {
			if passed == time.Minute || passed == 19*time.Minute {
				s.wantFault("if it was lost too, start it")
			}
		})
		s.want("plain", "followed active az2/ [evacuate]")
	})
}

func TestARunStopsWaitingIfTheHookThatStartsTheControlPlaneFails(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("plain")
		s.compute = lateControlPlane{s, time.Now().Add(time.Hour)}
		offer := fsm.Offer{Nova: true, Steps: []fsm.StepOffer{{Name: "controllers", Kind: fsm.StepAfter}}}
		s.log.do(fsm.AnnounceSteps{Host: member, Offer: offer})
		s.lose()
		s.request(cluster, "site-b", fsm.Forced)
		for range 5 {
			s.lead()
		}
		for _, owed := range s.log.Applied().StepsOf(member) {
			if owed.Task.Kind == fsm.StepAfter {
				s.log.do(fsm.ClaimStep{Task: owed.Task}, fsm.EndStep{Task: owed.Task, Failed: true, Message: "exit status 1"})
			}
		}

		began := time.Now()
		s.play(nil)
		if r := s.log.last(); r.State != fsm.RunStopped || time.Since(began) > time.Minute {
			t.Errorf("the run is %s after %s", r.State, time.Since(began))
		}
	})
}
