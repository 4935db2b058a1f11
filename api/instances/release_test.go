package instances_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// DeleteKeepingVolumes implements [instances.Deleter]. It leaves the attachments, as Nova does after an error.
func (s *twoSites) DeleteKeepingVolumes(ctx context.Context, id string) error {
	s.Edit(id, func(g *novatest.Guest) {
		g.Server = instances.Server{ID: id, State: instances.Deleted}
		g.Accepted = append(g.Accepted, instances.Delete)
	})
	if crash, ok := ctx.Value(crashKey{}).(context.CancelFunc); ok && s.crashes != nil && s.crashes() {
		crash()
	}
	return nil
}

func (s *twoSites) addDeletable(ids ...string) {
	s.add(ids...)
	for _, id := range ids {
		s.Edit(id, func(g *novatest.Guest) { g.Metadata = map[string]string{"lockstep:local_disk": "delete-instance"} })
	}
}

func TestAMarkedServerOnALostHostReleasesItsVolumes(t *testing.T) {
	for _, memberCrashes := range []bool{false, true} {
		t.Run(fmt.Sprint("crash=", memberCrashes), func(t *testing.T) {
			atTwoSites(t, func(t *testing.T, s *twoSites) {
				s.addDeletable("local-both")
				s.MemoryMB = nil // a deletion needs no capacity
				v := s.look(instances.Question{Forced: true, SiteLost: true}).Servers[0]
				if !v.Deletes() || v.Outlook != instances.Left || !strings.Contains(fmt.Sprint(v.Losses), "{deleted ") {
					t.Errorf("the forecast is %+v", v)
				}

				s.crashes = func() bool { return memberCrashes }
				s.lose()
				s.failOver("site-b", fsm.Forced)
				s.want("local-both", "left deleted / [delete]")
				for a := range s.log.Applied().EveryAttachment(0) {
					t.Errorf("volume %s is still attached", a.VolumeID)
				}
			})
		})
	}
}

func TestAMarkedServerIsDeletedOnlyIfItsLocalDiskIsLost(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.addDeletable("plain", "local-locked", "local-a2", "local-b1")
		s.lock("local-locked", true)
		s.Kill("a1") // a2 is declared lost too, but sends heartbeats
		s.failOver("site-b", fsm.Forced)
		s.want("plain", "followed active az2/ [evacuate]")
		s.want("local-locked", "blocked active az1/ []")
		s.want("local-a2", "blocked active az1/ []")
		s.begins("local-b1", "followed active az2/ [migrate")
	})
}

func TestAServerWithAVTPMOnALostHostCanReleaseItsVolumes(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.addDeletable("marked")
		s.add("unmarked")
		s.setTPM("marked", true)
		s.setTPM("unmarked", true)
		s.lose()
		s.failOver("site-b", fsm.Forced)
		s.want("marked", "left deleted / [delete]")
		s.log.want("unmarked", "blocked active []", "lockstep:local_disk=delete-instance unmarked")
	})
}
