package sim

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/fsm"
)

var returns = flag.Int("returns", 10, "how many times a lost majority returns to a recovered deployment")

// A majority is lost, at a random moment of a failover. An operator continues with the copy
// of one survivor. Then all others return with their old disks. They are a majority of the
// old deployment, and must neither elect a leader nor serve.
func TestLostMajorityReturnsAndStaysOut(t *testing.T) {
	t.Parallel()
	count := *returns
	if testing.Short() {
		count = 1
	}
	for seed := range count {
		t.Run(fmt.Sprint("seed ", seed+1), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { lostMajorityReturns(t, uint64(seed+1)) })
		})
	}
}

func lostMajorityReturns(t *testing.T, seed uint64) {
	t.Helper()
	rnd := rand.New(rand.NewPCG(seed, 3)) //nolint:gosec // a seed must reproduce the run
	c := Start(t, Options{Size: 3 + 2*rnd.IntN(2), Seed: seed, Logger: hclog.NewNullLogger(), Snapshots: rnd.IntN(2) == 0})
	weather := rnd.IntN(len(weathers))
	c.net.setWeather(weathers[weather])
	c.Failover(c.Leader(), "site-b", fsm.Forced)
	<-time.After(time.Duration(rnd.Int64N(int64(3 * time.Second))))
	survivor, lost := c.Members[0], c.Members[1:]
	for _, m := range lost {
		c.PowerOff(m)
	}
	<-time.After(time.Duration(rnd.Int64N(int64(5 * time.Second))))
	c.PowerOff(survivor)
	c.recovers(survivor)
	c.Restart(survivor)
	c.Eventually("the survivor leads", func() bool { return survivor.Node.Status().Leader == survivor.ID })

	for _, m := range lost {
		<-time.After(time.Duration(rnd.Int64N(int64(time.Second))))
		c.Restart(m)
	}
	for i := range 300 {
		<-time.After(100 * time.Millisecond)
		if i < 100 && weather > 0 {
			continue // messages are lost, so the returning nodes may first miss the survivor
		}
		for _, m := range lost {
			if leader := m.Node.Status().Leader; m.alive() && (leader != "" || c.serves(m)) {
				t.Fatalf("%s is back, follows %q and serves: %v", m.ID, leader, c.serves(m))
			}
		}
	}
	for _, v := range c.Array.Violations() {
		t.Error(v)
	}
	if err := c.Ask(survivor, 10*time.Second, fsm.SetFrozen{Cluster: ClusterName, Frozen: true}); err != nil && fsm.CodeOf(err) == fsm.ErrNoLeader {
		t.Errorf("the recovered deployment commits nothing: %v", err)
	}
}

// The lost majority returns, hears of the recovery once, and then loses touch with the survivor.
func TestLostMajorityRemembersTheRecovery(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*disk){
		"from the survivor's directory": func(*disk) {},
		"from an older copy of it":      func(d *disk) { d.is.Nonce, d.repeat = "copy", true }, // it repeats a known start
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { lostMajorityRemembers(t, prepare) })
		})
	}
}

func lostMajorityRemembers(t *testing.T, prepare func(*disk)) {
	t.Helper()
	c := Start(t, Options{Size: 3, Logger: hclog.NewNullLogger()})
	survivor, lost := c.Members[0], c.Members[1:]
	<-time.After(15 * time.Second) // all nodes know each other's directories
	for _, m := range c.Members {
		c.PowerOff(m)
	}
	prepare(survivor.disk)
	c.recovers(survivor)
	c.Restart(survivor)
	c.Eventually("the survivor leads", func() bool { return survivor.Node.Status().Leader == survivor.ID })
	for _, m := range lost {
		c.Restart(m)
	}
	<-time.After(time.Second)
	c.net.separate(survivor.ID)
	for range 300 {
		<-time.After(100 * time.Millisecond)
		for _, m := range lost {
			if leader := m.Node.Status().Leader; m.alive() && leader != "" {
				t.Fatalf("%s is back and follows %q", m.ID, leader)
			}
		}
	}
}

// An operator recovers a node that was only cut off, and the others work on with the same
// storage. As soon as the recovered node uses it, the storage must refuse the others.
func TestStorageRefusesTheDeploymentLeftBehind(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		stats := NewCoverage()
		c := Start(t, Options{Size: 3, Logger: hclog.NewNullLogger(), Stats: stats})
		m := c.Follower()
		c.net.separate(m.ID)
		c.PowerOff(m)
		c.recovers(m)
		c.Restart(m)
		c.Eventually("the recovered node serves", c.AllServe)
		for i, old := range c.behind {
			volume := fsm.Volume{ID: fmt.Sprint("v", i), Size: 1, Host: old.Host()}
			if err := c.Ask(old, 10*time.Second, fsm.CreateVolume{Volume: volume}); err != nil {
				t.Errorf("the others do not work on: %v", err)
			}
		}
		c.Eventually("the storage refuses the others", func() bool { return stats.Count("driver: fenced") > 0 })
		for _, v := range c.Array.Violations() {
			t.Error(v)
		}
	})
}

// The node that was left behind is the only voter of the old deployment. It can elect itself
// without any other node, and must wait for their word all the same.
func TestOnlyVoterLeftBehindStaysOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, Options{Size: 1, Logger: hclog.NewNullLogger()})
		voter, other := c.Members[0], c.Join("new1")
		c.Eventually("both serve", func() bool { return len(c.Live()) == 2 && c.Quiet() })
		if peers, err := voter.Node.Peers(); err != nil || len(peers) != 2 || peers[0].Voter {
			t.Fatalf("%+v, %v", peers, err)
		}
		c.PowerOff(voter)
		c.PowerOff(other)
		c.recovers(other)
		c.Restart(other)
		c.Eventually("the recovered node serves", c.AllServe)
		c.returnOld()
		var clients sync.WaitGroup
		c.turnsAway(&clients)
		clients.Wait()
	})
}
