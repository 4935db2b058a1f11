package worker_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

const anotherCluster = "other@aa"

// A service whose configured cluster differs from its registered one gets no lease and
// opens no driver. It reports that until an operator removes the registration, and then
// serves the configured cluster.
func TestServiceOfAnotherClusterIsRefused(t *testing.T) {
	for name, configured := range map[string]string{"another cluster": anotherCluster, "no cluster": ""} {
		bubble(t, name, func(t *testing.T) {
			w, d := newWorld(t), newDriver()
			w.must(fsm.RegisterService{Host: hostName, Node: "n1", Cluster: clusterName, Targets: []string{"site-b", "site-c"}})
			n := start(w, d, func(_ *worker.Config, svc *worker.Service) { svc.Cluster = configured })
			n.lease.grant()
			time.Sleep(time.Minute)
			if n.lease.wanted() || d.count("open") > 0 || n.serves() {
				t.Errorf("lease requested: %v, serves: %v, driver calls: %q", n.lease.wanted(), n.serves(), d.heard())
			}
			said := map[string]string{"ready": "", "service": w.self().Error}
			if err := n.host.Ready(); err != nil {
				said["ready"] = err.Error()
			}
			for where, text := range said {
				for _, part := range []string{clusterName, configured, "lockstep node member remove " + hostName} {
					if !strings.Contains(text, part) {
						t.Errorf("%s does not name %q: %q", where, part, text)
					}
				}
			}
			w.must(fsm.DeleteService{Host: hostName, Term: 1, Lost: true})
			time.Sleep(time.Minute)
			if svc := w.self(); svc.Cluster != configured || svc.Error != "" || n.host.Ready() != nil {
				t.Errorf("after the removal: %+v, ready: %v", svc, n.host.Ready())
			}
		})
	}
}

// Without a leader, a node uses its own state to detect that its service is registered in
// another cluster.
func TestServiceOfAnotherClusterIsShownWithoutALeader(t *testing.T) {
	bubble(t, "by its node", func(t *testing.T) {
		w, d := newWorld(t), newDriver()
		w.must(fsm.RegisterService{Host: hostName, Node: "n1", Cluster: clusterName, Targets: []string{"site-b", "site-c"}})
		w.loseCommands(func(fsm.Command) error { return errors.New("no leader") })
		n := start(w, d, func(_ *worker.Config, svc *worker.Service) { svc.Cluster = anotherCluster })
		n.lease.grant()
		time.Sleep(time.Minute)
		err := n.host.Ready()
		if err == nil || !strings.Contains(err.Error(), clusterName) || !strings.Contains(err.Error(), anotherCluster) || d.count("open") > 0 {
			t.Errorf("ready: %v, driver calls: %q", err, d.heard())
		}
	})
}

// If the node's state is behind, the rejected registration tells it that its service is
// registered elsewhere.
func TestRefusedRegistrationIsShown(t *testing.T) {
	bubble(t, "while the leader rejects it", func(t *testing.T) {
		w, d := newWorld(t), newDriver()
		refusal := &fsm.Refusal{Code: fsm.ErrConflict, Message: "the name is taken"}
		w.loseCommands(func(cmd fsm.Command) error {
			if _, ok := cmd.(fsm.RegisterService); ok {
				return refusal
			}
			return nil
		})
		n := start(w, d, nil)
		n.lease.grant()
		time.Sleep(time.Minute)
		if err := n.host.Ready(); err == nil || !strings.Contains(err.Error(), refusal.Message) {
			t.Errorf("ready: %v", err)
		}
		w.loseCommands(func(fsm.Command) error { return errors.New("no leader") })
		time.Sleep(time.Minute)
		w.loseCommands(nil)
		time.Sleep(time.Minute)
		synctest.Wait()
		if err := n.host.Ready(); err != nil {
			t.Errorf("not ready after the registration: %v", err)
		}
	})
}

func TestNewRejectsInvalidServices(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	good := worker.Service{Host: hostName, Lease: newLease(), Open: opener(newDriver(), newDriver()), Sites: newDriver().Sites}
	for name, services := range map[string][]worker.Service{
		"no lease":                   {{Host: hostName, Open: good.Open, Sites: good.Sites}},
		"no opener":                  {{Host: hostName, Lease: good.Lease, Sites: good.Sites}},
		"no sites":                   {{Host: hostName, Lease: good.Lease, Open: good.Open}},
		"no host":                    {{Open: good.Open, Lease: good.Lease, Sites: good.Sites}},
		"a service twice":            {good, good},
		"the second service invalid": {good, {Host: otherHost}},
	} {
		if _, err := worker.New(worker.Config{State: w, Proposer: w, Services: services, Logger: nullLogger()}); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
	if _, err := worker.New(worker.Config{Services: []worker.Service{good}}); err == nil {
		t.Error("no error without state, proposer and logger")
	}
}
