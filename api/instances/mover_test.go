package instances_test

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestEachServerGetsTheWayThatFits(t *testing.T) {
	inCloud(t, func(t *testing.T, c *cloud) {
		cases := []struct {
			server        instances.Server
			want, problem string
		}{
			{instances.Server{ID: "plain"}, "followed active [shelve unshelve]", ""},
			{instances.Server{ID: "off", State: instances.Stopped}, "followed stopped [migrate confirmResize]", ""},
			{instances.Server{ID: "local", LocalDisk: true}, "followed active [migrate confirmResize]", ""},
			{instances.Server{ID: "lost", Host: "a"}, "followed active [evacuate]", ""},
			{instances.Server{ID: "lost-off", Host: "a", State: instances.Stopped}, "followed stopped [evacuate]", ""},
			{instances.Server{ID: "lost-broken", Host: "a", State: instances.Broken}, "followed stopped [evacuate os-stop]", ""},
			{instances.Server{ID: "lost-local", Host: "a", LocalDisk: true}, "blocked active []", "erase"},
			{instances.Server{ID: "locked", Locked: true}, "followed active [shelve unshelve]", ""},
			{instances.Server{ID: "lost-locked", Host: "a", Locked: true}, "followed active [evacuate]", ""},
			{instances.Server{ID: "tpm", TPM: true}, "blocked active []", "vTPM"},
			{instances.Server{ID: "resized", State: instances.Resized}, "blocked resized []", "VERIFY_RESIZE"},
			{instances.Server{ID: "mixed", Volumes: []string{"scratch"}}, "blocked active []", "scratch is not replicated"},
		}
		for _, each := range cases {
			c.add(each.server)
		}
		c.Kill("a")
		time.Sleep(12 * time.Second)
		began := time.Now()
		c.run(fsm.RunStopped, losing("a"))
		for _, each := range cases {
			c.want(each.server.ID, each.want, each.problem)
		}
		if took := time.Since(began); took >= 10*time.Second {
			t.Errorf("took %s, want no wait for a heartbeat", took)
		}
		c.Edit("tpm", func(g *novatest.Guest) { g.TPM = false })
		c.run(fsm.RunStopped, fsm.FollowServers{ID: "again", Cluster: cluster})
		c.want("plain", "current active [shelve unshelve]")
		c.want("tpm", "followed active [shelve unshelve]")
	})
}

func TestADeadHostThatIsNotNamedGetsNoWork(t *testing.T) {
	for _, named := range [][]string{nil, {"typo"}} {
		inCloud(t, func(_ *testing.T, c *cloud) {
			c.add(instances.Server{ID: "lost", Host: "a"}, instances.Server{ID: "plain"})
			c.Kill("a")
			c.run(fsm.RunStopped, losing(named...))
			c.want("lost", "blocked active []", "--lost-host a")
			c.want("plain", "followed active [shelve unshelve]")
		})
	}
}

func TestAHostWithHeartbeatsIsNotEvacuated(t *testing.T) {
	inCloud(t, func(_ *testing.T, c *cloud) {
		c.add(instances.Server{ID: "s", Host: "a"})
		c.do(losing("a"))
		time.Sleep(11 * time.Second)
		c.run(fsm.RunStopped)
		c.want("s", "blocked active []", "heartbeat")
		c.run(fsm.RunStopped, fsm.RetryRun{ID: "f"})
		c.want("s", "blocked active []", "heartbeat")
		c.Kill("a")
		c.run(fsm.RunDone, fsm.RetryRun{ID: "f"})
		c.want("s", "followed active [evacuate]")
	})
}

func TestALiveHostThatIsNamedBetweenTwoHeartbeatsStaysUp(t *testing.T) {
	inCloud(t, func(_ *testing.T, c *cloud) {
		c.add(instances.Server{ID: "s", Host: "a"}, instances.Server{ID: "local", Host: "a", LocalDisk: true})
		time.Sleep(time.Second)
		c.run(fsm.RunStopped, losing("a"))
		for _, id := range []string{"s", "local"} {
			c.want(id, "blocked active []", "or omit it from --lost-host")
		}
		c.run(fsm.RunDone, fsm.FollowServers{ID: "again", Cluster: cluster})
		c.want("s", "followed active [shelve unshelve]")
	})
}

func TestALiveHostThatIsForcedDownIsNotEvacuatedBetweenTwoHeartbeats(t *testing.T) {
	inCloud(t, func(t *testing.T, c *cloud) {
		c.add(instances.Server{ID: "s", Host: "a"})
		time.Sleep(time.Second)
		if err := c.ForceDown(t.Context(), instances.Host{Name: "a"}); err != nil {
			t.Fatal(err)
		}
		c.run(fsm.RunStopped, losing("a"))
		c.want("s", "blocked active []", "--up a nova-compute` and omit")
		c.run(fsm.RunStopped, fsm.FollowServers{ID: "again", Cluster: cluster})
		c.want("s", "blocked active []", "is forced down: if it works, run")
	})
}

func TestThePlanWarnsOfALiveHostAndAPriorityThatIsNoNumber(t *testing.T) {
	inCloud(t, func(t *testing.T, c *cloud) {
		c.add(instances.Server{ID: "s", Host: "a", Metadata: map[string]string{"lockstep:priority": "high"}})
		p, err := instances.Look(t.Context(), c, c.Applied(), instances.Question{Cluster: cluster, Target: "site-b", LostHosts: []string{"a"}})
		if got := fmt.Sprint(p); err != nil || !strings.Contains(got, "{host_heard compute host a") || !strings.Contains(got, "{priority the instance") {
			t.Errorf("got %s, %v", got, err)
		}
	})
}

func TestASuccessorWaitsForALateEvacuation(t *testing.T) {
	inCloud(t, func(t *testing.T, c *cloud) {
		c.add(instances.Server{ID: "s", Host: "a"})
		c.Kill("a")
		c.Takes = time.Minute
		c.onAct = func(_ instances.Action, deliver func() error) error {
			c.onAct = nil
			c.crash()
			time.AfterFunc(50*time.Second, func() { t.Log(deliver()) })
			return io.EOF
		}
		c.run(fsm.RunDone, losing("a"))
		c.want("s", "followed active [evacuate]")
	})
}

func TestACrashAroundEveryActionRepeatsNothing(t *testing.T) {
	for want, s := range map[string]instances.Server{
		"[os-stop shelve unshelve]":                {ID: "s"},
		"[os-stop migrate confirmResize os-start]": {ID: "s", LocalDisk: true},
		"[evacuate]": {ID: "s", Host: "a"},
	} {
		inCloud(t, func(_ *testing.T, c *cloud) {
			c.add(s)
			c.Kill("a")
			arrives := true
			c.onAct = func(_ instances.Action, deliver func() error) error {
				c.crash()
				if arrives = !arrives; arrives {
					return deliver()
				}
				return io.EOF
			}
			c.run(fsm.RunDone, failover(fsm.Planned, fsm.RunOptions{LostHosts: []string{"a"}}))
			c.want("s", "followed active "+want)
		})
	}
}

func TestAServerFollowsAlthoughOneOfNovasCallsFails(t *testing.T) {
	for _, s := range []instances.Server{{ID: "s"}, {ID: "s", Host: "a"}, {ID: "s", State: instances.Stopped}, {ID: "s", Host: "a", State: instances.Stopped}} {
		for call := range 4 {
			inCloud(t, func(t *testing.T, c *cloud) {
				c.add(s)
				c.Kill("a")
				calls := 0
				c.reject = func(fsm.Command) bool { calls++; return calls == call+1 }
				c.run(fsm.RunDone, losing("a"))
				c.Edit("s", func(g *novatest.Guest) {
					held := c.Applied().Attachments("s")
					if g.PoweredOn != (s.State == "") || len(g.Harm) > 0 || len(held) != 1 || held[0].Site != "site-b" {
						t.Errorf("call %d: got %+v with %+v", call, g, held)
					}
				})
			})
		}
	}
}

func TestAMigratedServerThatOnlySeemsActiveGetsItsPowerStateBack(t *testing.T) {
	for state, want := range map[string]string{
		instances.Stopped: "followed stopped [migrate os-stop]",
		instances.Active:  "followed active [migrate os-stop os-start]",
	} {
		inCloud(t, func(_ *testing.T, c *cloud) {
			c.add(instances.Server{ID: "s", State: state, LocalDisk: true})
			c.onAct = func(action instances.Action, deliver func() error) error {
				if action != instances.Confirm {
					return deliver()
				}
				c.Edit("s", func(g *novatest.Guest) {
					g.State = instances.Active
					g.PoweredOn = false
				})
				return nil
			}
			c.run(fsm.RunDone, losing())
			c.want("s", want)
		})
	}
}

func TestAServerWithoutAGuestFailsByNameAndALaterRunStartsIt(t *testing.T) {
	inCloud(t, func(_ *testing.T, c *cloud) {
		c.add(instances.Server{ID: "s"}, instances.Server{ID: "stuck", Task: "shelving"})
		c.reject = func(cmd fsm.Command) bool { _, ok := cmd.(fsm.UpdateAttachment); return ok }
		c.run(fsm.RunStopped, losing())
		c.Edit("s", func(g *novatest.Guest) { g.Accepted = g.Accepted[:4] }) // the tries continue for minutes
		c.want("s", "failed shelved_offloaded [shelve unshelve unshelve unshelve]", "failed 3 times")
		c.want("stuck", "failed active []", "--state error stuck")
		c.reject = nil
		c.Edit("stuck", func(g *novatest.Guest) {
			g.State = instances.Broken
			g.Task = ""
		})
		c.run(fsm.RunDone, fsm.FollowServers{ID: "again", Cluster: cluster})
		c.want("s", "followed active [shelve unshelve unshelve unshelve unshelve]")
		c.want("stuck", "followed active [os-stop shelve unshelve]")
	})
}

func TestACancelledRunStartsOnlyWhatItStopped(t *testing.T) {
	inCloud(t, func(t *testing.T, c *cloud) {
		c.add(instances.Server{ID: "s"}, instances.Server{ID: "off", State: instances.Stopped})
		c.onAct = func(_ instances.Action, deliver func() error) error {
			c.onAct = nil
			c.do(fsm.CancelRun{ID: "f"})
			c.crash()
			time.AfterFunc(10*time.Second, func() { t.Log(deliver()) })
			return io.EOF
		}
		c.run(fsm.RunCancelled, failover(fsm.Planned, fsm.RunOptions{}))
		c.want("s", "restarted active [os-stop os-start]")
		c.want("off", "waiting stopped []")
	})
}

func TestAPlannedFailoverStopsNoServerWhileOneIsBlocked(t *testing.T) {
	inCloud(t, func(_ *testing.T, c *cloud) {
		c.add(instances.Server{ID: "s"}, instances.Server{ID: "locked", Name: "db", Locked: true})
		c.run(fsm.RunStopped, failover(fsm.Planned, fsm.RunOptions{}))
		c.want("s", "waiting active []")
		c.do(fsm.CancelRun{ID: "f"}, fsm.RequestFailover{ID: "g", Cluster: cluster, Mode: fsm.Planned, Attached: true, Run: &fsm.RunOptions{Servers: true, Leave: []string{"db"}}})
		c.step()
		c.add(instances.Server{ID: "after-the-list"})
		c.run(fsm.RunDone)
		c.want("locked", "left active []")
		c.want("after-the-list", "followed active [os-stop shelve unshelve]")
	})
}

func TestTheHighestPrioritiesMoveFirstAndTogether(t *testing.T) {
	inCloud(t, func(t *testing.T, c *cloud) {
		for i := range 13 { // one more than a host takes at once
			c.add(instances.Server{ID: strconv.Itoa(i), Metadata: map[string]string{"lockstep:priority": strconv.Itoa(i)}})
		}
		c.run(fsm.RunDone, losing())
		if first, also, last := c.record("12").EndedAt, c.record("1").EndedAt, c.record("0").EndedAt; first != also || last <= first {
			t.Errorf("ended at %d, %d and %d; want only the last to be later", first, also, last)
		}
	})
}

func TestThePlanNamesObstaclesAndMistakes(t *testing.T) {
	inCloud(t, func(t *testing.T, c *cloud) {
		c.add(instances.Server{ID: "1", Name: "twin", Host: "a"}, instances.Server{ID: "2", Name: "twin", Volumes: []string{"scratch"}},
			instances.Server{ID: "3", Name: "4"}, instances.Server{ID: "4"}, instances.Server{ID: "pod", State: instances.Deleted})
		c.Kill("a")
		time.Sleep(time.Minute)
		q := instances.Question{Cluster: cluster, Target: "site-b", Forced: true, LostHosts: []string{"x"}, Leave: []string{"twin", "4"}}
		p, err := instances.Look(t.Context(), c, c.Applied(), q)
		got := []any{p.DownHosts, p.UnknownHosts, p.UnknownLeave, p.Others}
		for _, v := range p.Servers {
			got = append(got, v.ID, v.Outlook)
			for _, note := range append(v.Obstacles, v.Losses...) {
				got = append(got, note.Code)
			}
		}
		want := "[[a] [x] [twin] [pod] 4 left left 3 follows memory writes 1 blocked host_down 2 blocked unreplicated]"
		if err != nil || fmt.Sprint(got) != want || p.Mistake() == nil {
			t.Errorf("got %v, %v; want %s", got, err, want)
		}
	})
}

func TestAServerWaitsForTheOlderRunOfItsOtherCluster(t *testing.T) {
	inCloud(t, func(_ *testing.T, c *cloud) {
		const west, other = "west@more", "n2@more"
		c.add(instances.Server{ID: "s", Host: "a"})
		c.do(fsm.RegisterService{Host: other, Node: "n2", Cluster: west}, fsm.MemberSwitched{Host: other, Epoch: 1, ActiveBackendID: "default"},
			fsm.AnnounceSteps{Host: other, Offer: fsm.Offer{Nova: true}}, fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Host: other, ProjectID: "s", Size: 1}})
		c.do(fsm.EndOperation{Operation: c.Applied().Owed(other, 1)[0].ID, Host: other, Epoch: 1}, fsm.FollowServers{ID: "older", Cluster: west})
		c.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "of-v", VolumeID: "v", Instance: "s"}})
		c.Edit("s", func(g *novatest.Guest) {
			g.Volumes = append(g.Volumes, "v")
			g.Uses["v"] = "of-v"
		})
		c.Kill("a")
		c.run(fsm.RunStopped, losing("a"))
		c.want("s", "failed active []", "run older")
		c.run(fsm.RunDone, fsm.CancelRun{ID: "older"}, fsm.RetryRun{ID: "f"})
		c.want("s", "followed active [evacuate]")
	})
}

func TestAStoppedServerThatAnEvacuationBootsIsStoppedAfterAnyOtherIntent(t *testing.T) {
	inCloud(t, func(_ *testing.T, c *cloud) {
		c.add(instances.Server{ID: "s", Host: "a", State: instances.Broken})
		c.Kill("a")
		c.onAct = func(_ instances.Action, deliver func() error) error {
			c.onAct = nil
			r := c.record("s")
			r.Sent = string(instances.Migrate) // as from a member whose state lags behind Nova
			c.do(fsm.ReportServers{Task: c.Applied().StepsOf(member)[0].Task, Servers: []fsm.RunServer{r}})
			c.crash()
			return deliver()
		}
		c.run(fsm.RunDone, losing("a"))
		c.want("s", "followed stopped [evacuate os-stop]")
	})
}
