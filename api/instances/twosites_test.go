package instances_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const second, secondMember = "east@more", "n1@more"

// twoSites is a cloud with two clusters. The hosts a1 and a2 are at their primary site, and b1 and b2 at site-b.
type twoSites struct {
	*novatest.Sites

	log         *cloud
	stalled     string                         // a cluster whose failover makes no progress
	before      func(string, instances.Action) // sees each action that names a host, except an early evacuation
	beforeStart func(string, instances.Action)
	crashes     func() bool // whether the member dies after such an action
	runs        int

	compute         instances.Compute // what Lockstep talks to; a test may wrap it
	gate            instances.DiskGate
	afterCrash      func()
	oldDisksRemoved bool // the next requests say so
}

type crashKey struct{}

func atTwoSites(t *testing.T, test func(*testing.T, *twoSites)) {
	t.Helper()
	atTwoSitesOf(t, fsm.Format, test)
}

func atTwoSitesOf(t *testing.T, format uint8, test func(*testing.T, *twoSites)) {
	t.Helper()
	inCloudOf(t, format, func(t *testing.T, c *cloud) {
		c.Nova = novatest.New(c.answerNova, "a1", "a2", "b1", "b2")
		s := &twoSites{log: c, Sites: &novatest.Sites{
			Nova: c.Nova, Zones: map[string]string{"a1": "az1", "a2": "az1", "b1": "az2", "b2": "az2"},
			MemoryMB: map[string]int64{"a1": 100, "a2": 100, "b1": 100, "b2": 100},
			Disks:    instances.DisksInFiles,
		}}
		c.do(fsm.RegisterService{Host: secondMember, Node: "n1", Cluster: second, Targets: []string{"site-b"}},
			fsm.MemberSwitched{Host: secondMember, Epoch: 1, ActiveBackendID: "default"}, fsm.AnnounceSteps{Host: secondMember, Offer: fsm.Offer{Nova: true}})
		s.compute = s
		s.gate = openGate{}
		s.configure(fsm.Abilities{Zones: bySite("az1", "az2")})
		test(t, s)
	})
}

func bySite(primary, target string) []fsm.KeyValue {
	return []fsm.KeyValue{{Key: "default", Value: primary}, {Key: "site-b", Value: target}}
}

func (s *twoSites) configure(a fsm.Abilities) {
	s.log.do(fsm.ReportAbilities{Host: member, Abilities: a}, fsm.ReportAbilities{Host: secondMember, Abilities: a})
}

// add creates servers from the words of their ids. By default one runs on a1, with 1 MiB and a volume of the first cluster.
func (s *twoSites) add(ids ...string) {
	for _, id := range ids {
		is := func(word string) bool { return slices.Contains(strings.Split(id, "-"), word) }
		server := described(id)
		for host, used := range map[string]bool{member: !is("second"), secondMember: is("second") || is("both")} {
			if used {
				server.Volumes = append(server.Volumes, id+host)
				s.log.do(fsm.CreateVolume{Volume: fsm.Volume{ID: id + host, Host: host, ProjectID: id, Size: 1, Replicated: true}})
				service, _ := s.log.Applied().Service(host)
				cl, _ := s.log.Applied().Cluster(service.Cluster)
				s.log.do(fsm.EndOperation{Operation: s.log.Applied().Owed(host, 1)[0].ID, Host: host, Epoch: cl.Epoch})
			}
		}
		slices.Sort(server.Volumes)
		if err := s.Add(server); err != nil {
			s.log.t.Fatal(err)
		}
		if is("pinned") {
			s.Edit(id, func(g *novatest.Guest) { g.Pin = s.Zones[g.Host] })
		}
	}
}

func described(id string) instances.Server {
	s := instances.Server{ID: id, Name: id, Project: id, Host: "a1", State: instances.Active, RootDevice: novatest.VolumeDevice, HasPorts: true}
	s.Flavor.MemoryMB = 1
	for word := range strings.SplitSeq(id, "-") {
		switch word {
		case "a2", "b1", "b2":
			s.Host = word
		case "off":
			s.State = instances.Stopped
		case "image":
			s.LocalDisk = true
		case "local":
			s.LocalDisk, s.RootDevice = true, "/dev/vda"
			s.Image = "image-of-" + id
		case "swap":
			s.Flavor.SwapMB = 1
		case "config":
			s.ConfigDrive = true
		case "disposable":
			s.Metadata = map[string]string{"lockstep:local_disk": "disposable"}
		case "ephemeral":
			s.LocalDisk, s.Flavor.EphemeralGB = true, 1
		case "large":
			s.Flavor.MemoryMB = 3
		case "numa":
			s.Flavor.Specs = map[string]string{"hw:numa_nodes": "2"}
		case "first":
			s.Metadata = map[string]string{"lockstep:priority": "1"}
		}
	}
	return s
}

func (s *twoSites) Place(ctx context.Context, id string, action instances.Action, to instances.Destination) error {
	if s.before != nil && !to.OnlyStopped {
		s.before(id, action)
	}
	return s.mayCrash(ctx, s.Sites.Place(ctx, id, action, to))
}

func (s *twoSites) Act(ctx context.Context, id string, action instances.Action) error {
	if s.beforeStart == nil || action != instances.Start {
		return s.Sites.Act(ctx, id, action)
	}
	s.beforeStart(id, action)
	return s.mayCrash(ctx, s.Sites.Act(ctx, id, action))
}

func (s *twoSites) mayCrash(ctx context.Context, err error) error {
	if crash, ok := ctx.Value(crashKey{}).(context.CancelFunc); ok && s.crashes != nil && s.crashes() {
		crash()
		if s.afterCrash != nil {
			s.afterCrash()
		}
	}
	return err
}

func (s *twoSites) lose() {
	s.Kill("a1")
	s.Kill("a2")
}

// request asks for the failover of one cluster. A forced one says that the hosts are off.
func (s *twoSites) request(name, target string, mode fsm.Mode, with ...string) {
	s.runs++
	s.log.do(fsm.RequestFailover{
		ID: fmt.Sprint(s.runs), Cluster: name, Target: target, Mode: mode,
		Run: &fsm.RunOptions{Servers: true, HostsOff: mode == fsm.Forced, With: with, OldDisksRemoved: s.oldDisksRemoved},
	})
}

func (s *twoSites) failOver(target string, mode fsm.Mode) {
	s.request(cluster, target, mode, second)
	s.request(second, target, mode, cluster)
	s.play(nil)
}

// play is the leader and both members until all runs rest. The members work side by side.
func (s *twoSites) play(meanwhile func(passed time.Duration)) {
	var steps sync.WaitGroup
	defer steps.Wait()
	running := func(r fsm.Run) bool { return r.State == fsm.RunRunning && r.Drill == nil }
	for began := time.Now(); slices.ContainsFunc(slices.Collect(s.log.Applied().Runs(0)), running); time.Sleep(100 * time.Millisecond) {
		if time.Since(began) > 2*time.Hour {
			s.log.t.Fatal("the runs do not end")
		}
		if meanwhile != nil {
			meanwhile(time.Since(began))
		}
		s.lead()
		for _, owed := range slices.Concat(s.log.Applied().StepsOf(member), s.log.Applied().StepsOf(secondMember)) {
			if r, _ := s.log.Applied().Run(owed.Task.Run); !owed.Claimed && r.Drill == nil {
				s.log.do(fsm.ClaimStep{Task: owed.Task})
				steps.Go(func() { s.work(owed.Task) })
			}
		}
	}
}

func (s *twoSites) lead() {
	for _, of := range [][2]string{{cluster, member}, {second, secondMember}} {
		if of[0] != s.stalled {
			s.log.completeFailover(of[0], of[1])
		}
	}
	o := fsm.Observation{Term: 1, Node: "n1", Now: fsm.TimeOf(time.Now()), Limits: fsm.DefaultLimits(), Live: map[string]bool{member: true, secondMember: true}}
	for _, cmd := range s.log.Applied().Plan(o) {
		switch cmd.(type) {
		case fsm.AssignStep, fsm.FinishFailover:
			s.log.do(cmd)
		}
	}
}

func (s *twoSites) work(task fsm.StepTask) {
	ctx, crash := context.WithCancel(s.log.t.Context())
	defer crash()
	err := s.log.runStep(context.WithValue(ctx, crashKey{}, crash), &instances.Mover{Compute: s.compute, Log: s.log, Disks: s.gate}, task)
	s.log.do(fsm.EndStep{Task: task, Failed: err != nil, Interrupted: ctx.Err() != nil, Message: fmt.Sprint(err)})
}

func (s *twoSites) look(q instances.Question) instances.Plan {
	q.Cluster, q.Target = cmp.Or(q.Cluster, cluster), cmp.Or(q.Target, "site-b")
	p, err := instances.Look(s.log.t.Context(), s.compute, s.log.Applied(), q)
	if err != nil {
		s.log.t.Fatal(err)
	}
	return p
}

// forecast returns, by server, its outlook and the codes of its obstacles and doubts, if the whole site fails over.
func (s *twoSites) forecast(mode fsm.Mode) map[string]string {
	all := map[string]string{}
	for _, name := range []string{cluster, second} {
		for _, v := range s.look(instances.Question{Cluster: name, Forced: mode == fsm.Forced, SiteLost: true}).Servers {
			all[v.ID] = describeOutlook(&v)
		}
	}
	return all
}

// outcome returns a server's states in the last runs, and in Nova its state, zone, pin and the actions since the last call.
func (s *twoSites) outcome(id string) (text string) {
	var states []string
	for _, name := range []string{cluster, second} {
		r, _ := s.log.Applied().LastRun(name)
		if record, ok := r.Server(id); ok {
			states = append(states, string(record.State))
		}
	}
	s.Edit(id, func(g *novatest.Guest) {
		text = fmt.Sprintf("%s %s %s/%s %s%s", strings.Join(slices.Compact(states), "+"), g.State, s.Zones[g.Host], g.Pin, g.Accepted, strings.Join(g.Harm, ""))
		g.Accepted = nil
	})
	return text
}

func (s *twoSites) want(id, want string) {
	s.log.t.Helper()
	if got := s.outcome(id); got != want {
		s.log.t.Errorf("%s: got %s, want %s; %s", id, got, want, s.log.record(id).Problem)
	}
}

func (s *twoSites) begins(id, want string) {
	s.log.t.Helper()
	if got := s.outcome(id); !strings.HasPrefix(got, want) {
		s.log.t.Errorf("%s: got %s, want %s; %s", id, got, want, s.log.record(id).Problem)
	}
}

func (s *twoSites) lock(id string, locked bool) {
	s.Edit(id, func(g *novatest.Guest) { g.Locked = locked })
}

// setTPM blocks a server in every mode, or ends that.
func (s *twoSites) setTPM(id string, hasTPM bool) {
	s.Edit(id, func(g *novatest.Guest) { g.TPM = hasTPM })
}

// wantForecast checks the outlook of each server, followed by the codes of its blockers and doubts.
func (s *twoSites) wantForecast(q instances.Question, want map[string]string) {
	s.log.t.Helper()
	got := map[string]string{}
	for _, v := range s.look(q).Servers {
		got[v.ID] = describeOutlook(&v)
	}
	if !maps.Equal(got, want) {
		s.log.t.Errorf("the forecast is %q, want %q", got, want)
	}
}

func describeOutlook(v *instances.Verdict) string {
	words := []string{v.Outlook}
	for _, n := range slices.Concat(v.Obstacles, v.Doubts) {
		words = append(words, n.Code)
	}
	return strings.Join(words, " ")
}
