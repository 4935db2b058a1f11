package preflight_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// mixedReplicas has a volume in each condition. The driver does not know the volume "missing".
func mixedReplicas(t *testing.T) *scene {
	t.Helper()
	s := newScene(t)
	s.do(fsm.FinalizeFormat{Format: fsm.Format})
	for _, id := range []string{"broken", "new", "slow", "good", "best", "missing"} {
		s.create(fsm.Volume{ID: id, Replicated: true})
	}
	s.Now = s.Now.Add(2 * time.Hour)
	s.target.At = s.Now
	s.target.Lag = 6 * time.Minute
	s.target.Error = "words about the volume good"
	s.target.Replicas = &preflight.ReplicaReport{
		At: s.Now, Replicating: 3, Syncing: 1, New: 1, Broken: 1, Lag: s.target.Lag, WorstLag: time.Hour,
		Worst: []preflight.Replica{
			{VolumeID: "broken", Problem: fsm.RecoveryBroken, RecoveryPoint: s.Now.Add(-time.Hour), Error: "split brain"},
			{VolumeID: "new", Problem: fsm.RecoverySyncing},
			{VolumeID: "slow", RecoveryPoint: s.Now.Add(-s.target.Lag)},
			{VolumeID: "good", RecoveryPoint: s.Now.Add(-time.Second)},
			{VolumeID: "best", RecoveryPoint: s.Now},
		},
	}
	return s
}

// wantCheck compares a check of the plan. An empty result means that the plan lacks the check.
func (s *scene) wantCheck(mode fsm.Mode, name string, want preflight.Result, phrases ...string) {
	s.t.Helper()
	var got preflight.Check
	for _, c := range s.plan(mode).Checks {
		if c.Name == name {
			got = c
		}
	}
	message := explain.Finding(got.Finding, mode, explain.IDs{}).Message
	if got.Result != want {
		s.t.Errorf("%s: got %q (%s), want %q", name, got.Result, message, want)
	}
	for _, phrase := range phrases {
		if !strings.Contains(message, phrase) {
			s.t.Errorf("%s: %q lacks %q", name, message, phrase)
		}
	}
}

func TestAReplicaAffectsOnlyItsOwnVolume(t *testing.T) {
	t.Parallel()
	s := mixedReplicas(t)
	for id, want := range map[string]string{"broken": "(replica_error)", "new": "(syncing)", "slow": "(lag)", "good": "()", "missing": "(replicas_missing)"} {
		s.wantCover(id, want)
	}
	s.target.Healthy = false
	s.wantCover("good", "(not_following)")
	s.lose()
	for id, want := range map[string]string{"broken": "(replica_error)", "new": "(source_lost_unsure)", "good": "(source_lost)"} {
		s.wantCover(id, want)
	}
}

func TestAShortenedReportAssumesTheWorstOfTheRest(t *testing.T) {
	t.Parallel()
	for listed, want := range []string{"(some_replicas)", "(some_replicas)", "(lag)", "(lag)", "()"} {
		s := mixedReplicas(t)
		s.target.Replicas = s.target.Replicas.Shortened(listed)
		s.wantCover("best", want)
		s.wantCheck(fsm.Forced, "replicas", preflight.Warning)
	}
}

func TestABrokenReplicaIsNamedBeforeAnyFailover(t *testing.T) {
	t.Parallel()
	s := mixedReplicas(t)
	named := checkWith("replicas", preflight.Warning, func(r preflight.Replicas) bool {
		return len(r.Named) == 2 &&
			r.Named[0].VolumeID == "broken" && r.Named[0].Problem == fsm.RecoveryBroken &&
			r.Named[0].RecoveryPoint.Equal(s.target.Replicas.At.Add(-time.Hour)) &&
			r.Named[1].VolumeID == "new" && r.Named[1].Problem == fsm.RecoverySyncing && r.Named[1].RecoveryPoint.IsZero()
	})
	s.do(fsm.SetPromise{Cluster: cluster, Promise: fsm.Promise{MaxLoss: 10 * time.Minute}})
	wantIn(t, s.plan(fsm.Planned), named)
	wantIn(t, s.plan(fsm.Planned), checkWith("promise", preflight.Warning, func(c preflight.Compliance) bool {
		return slices.Contains(c.Breaches, fsm.BreachLoss) && c.Lag == time.Hour
	}))
	if err := preflight.Unready(s.state, cluster, "site-b", s.Evidence); !errors.Is(err, preflight.ErrBrokenReplicas) {
		t.Errorf("the target is unready because of %v", err)
	}
	s.lose()
	wantIn(t, s.plan(fsm.Forced), checkWith("replication", preflight.Warning, func(r preflight.Replication) bool {
		lacks, _ := r.Lacks()
		return lacks == 6*time.Minute && r.Replicas.Excluded() == 2 && r.Replicas.Replicating > 0
	}))
	if _, target := s.survey(); target.Loss().Excluded != 2 {
		t.Errorf("got %+v, want 2 excluded volumes", target.Loss())
	}
	s.target.Recalled = true
	wantIn(t, s.plan(fsm.Forced), named)
}

func TestANewVolumeWarnsOnlyIfItsCopyCannotComplete(t *testing.T) {
	t.Parallel()
	s := mixedReplicas(t)
	s.target.Replicas.Broken = 0
	s.target.Replicas.Worst = s.target.Replicas.Worst[1:]
	namesNew := func(r preflight.Replicas) bool { return len(r.Named) == 1 && r.Named[0].VolumeID == "new" }
	wantIn(t, s.plan(fsm.Forced), checkWith("replicas", preflight.Passed, namesNew))
	s.lose()
	wantIn(t, s.plan(fsm.Forced), checkWith("replicas", preflight.Warning, namesNew))
}

func TestThePlanWarnsOfSetupFaultsInBothDirections(t *testing.T) {
	t.Parallel()
	s := mixedReplicas(t)
	s.wantCheck(fsm.Planned, "setup", "")
	s.target.SetupFaults = []preflight.SetupFault{{BackendID: "default", Message: "no peer", Remedy: "add a peer"}}
	s.wantCheck(fsm.Planned, "setup", preflight.Warning, "back after a failover", "add a peer")
	s.wantCover("good", "()")
	s.target.SetupFaults[0].BackendID = "site-b"
	s.target.Healthy = false
	s.wantCheck(fsm.Planned, "setup", preflight.Warning, "site site-b: no peer")
	s.wantCover("good", "(setup_fault)")
}

func TestANearlyFullPoolWarnsAndAFullOneBlocks(t *testing.T) {
	t.Parallel()
	s := mixedReplicas(t)
	s.target.SetupFaults = []preflight.SetupFault{{Code: preflight.SetupPoolNearlyFull, BackendID: "site-b", Message: "90%", Remedy: "make room"}}
	for _, mode := range []fsm.Mode{fsm.Forced, fsm.Planned} {
		s.wantCheck(mode, "setup", preflight.Warning, "site site-b is nearly full", "make room")
	}
	s.wantCover("good", "()")

	s.target.SetupFaults[0].Code = preflight.SetupPoolFull
	s.wantCheck(fsm.Planned, "setup", preflight.Failed, "site site-b is full", "make room")
	s.wantCover("good", "(no_failover)")
}

func TestThePlanSaysHowFarApartRelatedVolumesCanBe(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.do(fsm.FinalizeFormat{Format: fsm.Format})
	for _, id := range []string{"data", "log"} {
		s.wantCheck(fsm.Forced, "consistency", "")
		s.create(fsm.Volume{ID: id, Replicated: true})
		s.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: id, VolumeID: id, Instance: "db"}})
	}
	wantIn(t, s.plan(fsm.Forced), checkWith("consistency", preflight.Warning, func(c preflight.Consistency) bool {
		return c.Servers == 1 && c.Tears && c.Skew == time.Second
	}))

	s.do(fsm.CreateGroupType{Type: fsm.GroupType{ID: "t", Name: "t", Specs: []fsm.KeyValue{{Key: fsm.ConsistentReplication, Value: "<is> True"}}}})
	s.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "any", Name: "any"}})
	s.do(fsm.CreateGroup{Group: fsm.Group{ID: "g", Name: "shop", GroupType: "t", VolumeTypes: []string{"any"}, Cluster: cluster}})
	wantIn(t, s.plan(fsm.Planned), checkWith("consistency", preflight.Warning, func(c preflight.Consistency) bool {
		return len(c.Groups) == 1 && c.Groups[0].Name == "shop"
	}))

	declared := []fsm.KeyValue{{Key: fsm.ConsistentReplication, Value: "True"}}
	s.do(fsm.ReportAbilities{Host: hosts[0], Abilities: fsm.Abilities{Pools: []fsm.Pool{{Name: "a", Capabilities: declared}, {Name: "b"}}}})
	s.wantCheck(fsm.Planned, "consistency", preflight.Warning)
	s.do(fsm.ReportAbilities{Host: hosts[0], Abilities: fsm.Abilities{Capabilities: declared}})
	s.wantCheck(fsm.Planned, "consistency", preflight.Passed)
}

func TestAnUnmirroredVolumeNeitherFailsOverNorBreaksTheLink(t *testing.T) {
	t.Parallel()
	s := mixedReplicas(t)
	s.do(fsm.SetPromise{Cluster: cluster, Promise: fsm.Promise{MaxLoss: 10 * time.Minute}})
	s.target.Replicas.WorstLag = -1
	s.target.Replicas.Worst[0].RecoveryPoint = time.Time{}
	if _, target := s.survey(); target.State != preflight.SiteFollowing {
		t.Errorf("the target is %s", target.State)
	}
	wantIn(t, s.plan(fsm.Forced), checkWith("promise", preflight.Warning, func(c preflight.Compliance) bool {
		return c.Target == "site-b" && slices.Contains(c.Breaches, fsm.BreachLoss) && c.Lag < 0 && c.BrokenReplicas == 1
	}))
	wantIn(t, s.plan(fsm.Forced), volumes(preflight.Warning, 5, 1, 0))

	s.target.Replicas = s.target.Replicas.Shortened(0)
	wantIn(t, s.plan(fsm.Forced), volumes(preflight.Warning, 5, 1, 0))
}
