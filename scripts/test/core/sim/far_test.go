package sim

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/fsm"
)

const roundTrip = 150 * time.Millisecond

func steady(*rand.Rand) (wait time.Duration, lost, twice bool) { return roundTrip / 2, false, false }

// lossy has jitter, and loses one packet in a hundred, which TCP sends again after its timeout.
func lossy(rnd *rand.Rand) (wait time.Duration, lost, twice bool) {
	wait = roundTrip*2/5 + time.Duration(rnd.Int64N(int64(roundTrip/5)))
	for timeout := roundTrip + 200*time.Millisecond; rnd.IntN(100) == 0; timeout *= 2 {
		wait += timeout
	}
	return wait, false, false
}

// farStory runs a story on three members, once they know their distance.
func farStory(t *testing.T, name string, opts Options, story func(t *testing.T, c *Cluster)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			opts.Size, opts.Logger = 3, hclog.NewNullLogger()
			c := Start(t, opts)
			c.net.setWeather(steady)
			<-time.After(15 * time.Second)
			story(t, c)
			for _, v := range c.Array.Violations() {
				t.Error(v)
			}
		})
	})
}

// tripsOf returns how many round trips a function takes.
func tripsOf(do func()) float64 {
	began := time.Now()
	do()
	return float64(time.Since(began)) / float64(roundTrip)
}

func note(i int) fsm.Command {
	return fsm.SetPromise{Cluster: ClusterName, Promise: fsm.Promise{SetBy: fmt.Sprint(i)}}
}

func TestFarSites(t *testing.T) {
	t.Parallel()
	farStory(t, "a commit takes one round trip beside any others", Options{Far: true}, func(t *testing.T, c *Cluster) {
		leader := c.Leader()
		var clients sync.WaitGroup
		for i := range 40 {
			clients.Go(func() {
				var err error
				if trips := tripsOf(func() { err = c.Ask(leader, time.Minute, note(i)) }); err != nil || trips > 1.05 {
					t.Errorf("commit %d took %.2f round trips: %v", i, trips, err)
				}
			})
			<-time.After(7 * time.Millisecond)
		}
		clients.Wait()
	})
	farStory(t, "a read takes one round trip at every node", Options{Far: true}, func(t *testing.T, c *Cluster) {
		for i := range 30 {
			m := c.Members[i%len(c.Members)]
			var err error
			if trips := tripsOf(func() { err = m.Node.Linearize(t.Context()) }); err != nil || trips > 1.05 {
				t.Errorf("a read at %s took %.2f round trips: %v", m.ID, trips, err)
			}
		}
	})
	farStory(t, "a failover takes seven round trips", Options{Far: true}, func(t *testing.T, c *Cluster) {
		id := c.Failover(c.Leader(), "site-b", fsm.Forced)
		c.Eventually("done", c.Phase(id, fsm.Done))
		f := c.Record(c.Leader(), id)
		// The record has the times at which entries were appended. The claim and the end take a round trip each.
		took := f.Attempts[0].ClaimedAt.Sub(f.RequestedAt) + f.FinishedAt.Sub(f.SwitchedAt) + 2*roundTrip
		if trips := float64(took) / float64(roundTrip); trips > 7.2 {
			t.Errorf("took %.2f beside the driver's call: %+v", trips, f)
		}
	})
	farStory(t, "a follower that refuses entries gets them again", Options{Far: true}, func(t *testing.T, c *Cluster) {
		for i := range 5 {
			follower := c.Follower()
			c.process(follower).wire.refuse(1)
			if err := c.Ask(follower, 5*time.Second, note(i)); err != nil {
				t.Fatal(err)
			}
		}
	})
	// Only the default timing promises this. Three lost packets can end the short lease of the other
	// stories, and the scheduler decides which messages they belong to.
	farStory(t, "jitter and loss cost no election and no lease", Options{Defaults: true}, func(t *testing.T, c *Cluster) {
		term := c.Leader().Node.Status().Term
		c.net.setWeather(lossy)
		for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); <-time.After(20 * time.Millisecond) {
			if !c.AllServe() {
				t.Fatalf("a member has stopped after %v:\n%s", c.now(), c.describe())
			}
		}
		if now := c.Leader().Node.Status().Term; now != term {
			t.Errorf("term %d, after %d", now, term)
		}
	})
}
