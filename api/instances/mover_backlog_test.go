package instances_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
)

func TestAnEvacuationThatWaitsBehindOthersIsNotReset(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		const count = 10
		for i := range count {
			s.add(fmt.Sprint("plain-", i))
		}
		s.Takes = 20 * time.Second
		s.Serial = true
		s.recoverFromLoss(nil)
		for i := range count {
			s.want(fmt.Sprint("plain-", i), "followed active az2/ [evacuate]")
		}
	})
}

func TestAnEvacuationThatWaitsForKeystoneIsNotReset(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain")
		s.Takes = 3 * time.Minute
		s.NoKeystone = errors.New("no answer from Keystone")
		s.recoverFromLoss(func(passed time.Duration) {
			if passed == s.Takes {
				s.wantFault("no answer from Keystone")
				s.Edit("plain", func(*novatest.Guest) { s.NoKeystone = nil }) // Edit holds Nova's lock
			}
		})
		s.want("plain", "followed active az2/ [evacuate]")
	})
}

func TestTwoOutagesInARowDoNotCountAsWorkingTime(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain")
		s.Takes = 6 * time.Minute
		s.recoverFromLoss(func(passed time.Duration) {
			if passed == 30*time.Second {
				s.StallConductor(3 * time.Minute)
			}
			if passed == 217*time.Second { // after a single heartbeat
				s.StallConductor(140 * time.Second)
			}
		})
		s.want("plain", "followed active az2/ [evacuate]")
	})
}

func TestAServerThatAResetEvacuationBreaksLateIsRepaired(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain")
		s.disturbOnce(novatest.Dropped)
		s.Finished = func(g *novatest.Guest) {
			if g.Host == "a1" {
				return
			}
			s.Finished = nil
			time.AfterFunc(5*time.Second, func() {
				s.Edit("plain", func(g *novatest.Guest) { g.State = instances.Broken })
			})
		}
		s.recoverFromLoss(nil)
		s.want("plain", "followed active az2/ [evacuate os-resetState evacuate]")
	})
}

// recoverWithLeftover changes a server once, as soon as an action of Nova has taken it off its host.
func (s *twoSites) recoverWithLeftover(host string, change func(*novatest.Guest)) {
	s.Finished = func(g *novatest.Guest) {
		if g.Host != host {
			change(g)
			s.Finished = nil
		}
	}
	s.recoverFromLoss(nil)
}

func TestATaskThatOutlastsItsEvacuationIsReset(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain")
		s.recoverWithLeftover("a1", func(g *novatest.Guest) {
			g.State = instances.Broken
			g.Task = "rebuilding"
		})
		s.want("plain", "followed active az2/ [evacuate os-resetState]")
	})
}

func TestAnOffloadedServerThatKeepsItsHostIsUnshelved(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("b1")
		s.recoverWithLeftover("b1", func(g *novatest.Guest) { g.Host = "b1" })
		s.want("b1", "followed active az2/ [shelve unshelve]")
	})
}

func TestG18_AnUnshelveThatMayHaveStartedTheGuestIsNotRepeated(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("b1")
		s.Finished = func(g *novatest.Guest) {
			g.State = instances.Offloaded
			g.PoweredOn = false // the guest may be paused
		}
		s.recoverFromLoss(nil)
		s.log.want("b1", "blocked shelved_offloaded [shelve unshelve]", "openstack server unshelve b1")
	})
}
