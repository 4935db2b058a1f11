package worker_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// measuring is a driver whose measurement a test sets.
type measuring struct {
	*driver

	next atomic.Pointer[measurement]
}

type measurement struct {
	lag     time.Duration
	problem error // of the active site
}

func (d *measuring) Stats(context.Context) (driverhost.Stats, error) {
	m := d.next.Load()
	return driverhost.Stats{Targets: []driverhost.TargetStats{{BackendID: "site-b", Lag: m.lag}}}, m.problem
}

func TestLagAtTheLastContact(t *testing.T) {
	for name, c := range map[string]struct{ before, want time.Duration }{
		"as it was measured":                     {time.Second, time.Second},
		"as it is now, if the target was absent": {-1, time.Minute},
	} {
		bubble(t, name, func(t *testing.T) {
			d := &measuring{driver: newDriver()}
			d.next.Store(&measurement{lag: c.before})
			n := start(newWorld(t), d.driver, func(cfg *worker.Config, svc *worker.Service) {
				cfg.StatsEvery, svc.Open = 2*time.Second, opener(d.driver, d)
			})
			n.lease.grant()
			time.Sleep(5 * time.Second)
			d.next.Store(&measurement{lag: time.Minute, problem: errors.New("the site is lost")})
			time.Sleep(5 * time.Second)
			got := n.host.Replication(clusterName)[0].Contact
			if !got.Down || !got.LagKnown || got.LagMS != c.want.Milliseconds() {
				t.Errorf("got %+v, want a cluster that is down and a lag of %s", got, c.want)
			}
		})
	}
}

func TestFullSiteStillAnswers(t *testing.T) {
	for name, identity := range map[string]string{"full": "A", "lost": ""} {
		bubble(t, name, func(t *testing.T) {
			d := &measuring{driver: newDriver()}
			d.has("A", "B")
			d.next.Store(&measurement{})
			n := start(bound(t), d.driver, func(cfg *worker.Config, svc *worker.Service) {
				cfg.StatsEvery, svc.Open = 2*time.Second, opener(d.driver, d)
			})
			n.lease.grant()
			time.Sleep(5 * time.Second)
			d.has(identity, "B")
			d.next.Store(&measurement{problem: errors.New(name)})
			time.Sleep(4 * time.Second)
			if got := n.host.Replication(clusterName)[0]; got.SourceAnswers != (name == "full") {
				t.Errorf("got %+v", got)
			}
		})
	}
}

func TestLateMeasurementOfALostSiteDoesNotBlameTheNewOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := member(t)
		n.on("stats", untilCancelled)
		time.Sleep(time.Hour + time.Second)
		n.on("stats", nil)
		n.switchTo("f")
		synctest.Wait()
		before := n.proposed("MemberSwitched")
		time.Sleep(11 * time.Hour) // the call runs out of time
		if more := n.proposed("MemberSwitched") - before; more > 0 {
			t.Errorf("%d more reports about the new site", more)
		}
	})
}

func TestContactSurvivesARestart(t *testing.T) {
	for name, c := range map[string]struct {
		noticed, switched bool          // before the restart: the site was lost; the cluster had another epoch
		now               time.Duration // what the target says after the restart
		least, most       time.Duration // of the lag; zero for no contact
	}{
		"the loss was noticed":              {noticed: true, now: -1, least: time.Second, most: time.Second},
		"the site may have gone on":         {now: -1, least: time.Hour, most: time.Hour + time.Minute},
		"the target knows what it has":      {now: 10 * time.Minute, least: 10 * time.Minute, most: 10 * time.Minute},
		"the site has returned meanwhile":   {noticed: true, now: 10 * time.Minute, least: 10 * time.Minute, most: 10 * time.Minute},
		"the cluster has left the old site": {noticed: true, switched: true, now: -1},
	} {
		bubble(t, name, func(t *testing.T) {
			w, path, lost := newWorld(t), t.TempDir()+"/contact", errors.New("the site is lost")
			d := &measuring{driver: newDriver()}
			run := func(m measurement) *node {
				d.next.Store(&m)
				n := start(w, d.driver, func(cfg *worker.Config, svc *worker.Service) {
					cfg.StatsEvery, svc.Open, svc.ContactFile = 2*time.Second, opener(d.driver, d), path
				})
				n.lease.grant()
				time.Sleep(5 * time.Second)
				return n
			}
			n := run(measurement{lag: time.Second})
			if c.noticed {
				d.next.Store(&measurement{lag: -1, problem: lost})
				time.Sleep(5 * time.Second)
			}
			n.stop()
			if c.switched {
				w.must(fsm.RegisterService{Host: otherHost, Node: "n2", Cluster: clusterName, Targets: []string{"site-b", "site-c"}})
				w.switchTo("f")
			}
			time.Sleep(time.Hour)
			n = start(w, d.driver, func(_ *worker.Config, svc *worker.Service) { svc.ContactFile = path })
			synctest.Wait() // without a lease, no driver opens
			if got := n.host.Recalled(clusterName); (got == nil) != c.switched || got != nil && (got[0].Contact.LagMS == 1000) != c.noticed {
				t.Errorf("before a driver is open: %+v", got)
			}
			n.stop()
			got := run(measurement{lag: c.now, problem: lost}).host.Replication(clusterName)[0].Contact
			if lag := time.Duration(got.LagMS) * time.Millisecond; lag < c.least || lag > c.most || got.Down != (c.most > 0) {
				t.Errorf("got %+v, want a lag of %s to %s", got, c.least, c.most)
			}
		})
	}
}
