package instances_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/instances/room"
	"github.com/lockstep-storage/lockstep/fsm"
)

// changingNova lists changes as Nova does: by the time in each server's own row.
type changingNova struct {
	instances.Compute

	inventory *instances.Inventory

	mu     sync.Mutex
	state  *fsm.State
	rows   map[string]instances.Server
	silent string // a server in a cell that is down
	passes int
}

func (n *changingNova) Inventory() *instances.Inventory { return n.inventory }

func (n *changingNova) locked(do func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	do()
}

func stamp(at time.Time) string { return at.UTC().Format(time.RFC3339) }

// change writes a row with a new time, and lets the lists' overlap pass.
func (n *changingNova) change(s instances.Server) {
	s.UpdatedAt = stamp(time.Now())
	n.locked(func() { n.rows[s.ID] = s })
	time.Sleep(time.Minute)
}

// changeUnseen keeps the time of the row.
func (n *changingNova) changeUnseen(s instances.Server) {
	n.locked(func() {
		s.UpdatedAt = n.rows[s.ID].UpdatedAt
		n.rows[s.ID] = s
	})
}

func (n *changingNova) Servers(_ context.Context, since time.Time) (all []instances.Server, at time.Time, err error) {
	n.locked(func() {
		if since.IsZero() {
			n.passes++
		}
		for id, s := range n.rows {
			if isListed := (s.UpdatedAt >= stamp(since) && !since.IsZero()) || (s.State != instances.Deleted && since.IsZero()); isListed && id != n.silent {
				all = append(all, s)
			}
		}
	})
	return all, time.Now(), nil
}

func (*changingNova) Hosts(context.Context) ([]instances.Host, error) { return nil, nil }

func (n *changingNova) Server(_ context.Context, id string) (instances.Server, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if id == n.silent {
		return instances.Server{}, instances.ErrUnavailable
	}
	if s, ok := n.rows[id]; ok && s.State != instances.Deleted {
		return s, nil
	}
	return instances.Server{ID: id, State: instances.Deleted}, nil
}

// start gives Nova a new inventory, from a file unless that is nil.
func (n *changingNova) start(t *testing.T, file []byte) (stop func()) {
	t.Helper()
	n.inventory = instances.NewInventory(n, func() (state *fsm.State) {
		n.locked(func() { state = n.state })
		return state
	})
	if file != nil {
		if err := n.inventory.Load(bytes.NewReader(file)); err != nil {
			t.Fatal(err)
		}
	}
	return runInventory(t, n.inventory)
}

func runInventory(t *testing.T, inventory *instances.Inventory) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { inventory.Run(ctx) })
	synctest.Wait()
	return func() {
		cancel()
		running.Wait()
	}
}

func (n *changingNova) want(t *testing.T, passes int, want string, properties ...string) {
	t.Helper()
	synctest.Wait()
	all, err := instances.ListServers(t.Context(), n, properties...)
	var got []string
	for _, s := range all {
		got = append(got, strings.Join(slices.Concat([]string{s.ID, s.State}, s.Volumes), " ")+s.Metadata["key"])
	}
	n.locked(func() {
		if err != nil || strings.Join(got, ", ") != want || n.passes != passes+1 { // the first pass needs a second
			t.Errorf("got %q, %v after %d passes; want %q after %d", got, err, n.passes, want, passes+1)
		}
	})
}

// withInventory begins with the servers a and b, of which b has changed last.
func withInventory(t *testing.T, test func(t *testing.T, n *changingNova, stop func())) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := &changingNova{state: fsm.NewState(), rows: map[string]instances.Server{}}
		n.change(instances.Server{ID: "a", State: instances.Active})
		n.change(instances.Server{ID: "b", State: instances.Active})
		stop := n.start(t, nil)
		defer stop()
		test(t, n, stop)
	})
}

func TestTheInventoryFollowsChangesWithoutAFurtherPass(t *testing.T) {
	withInventory(t, func(t *testing.T, n *changingNova, _ func()) {
		n.change(instances.Server{ID: "a", State: instances.Stopped})
		n.change(instances.Server{ID: "c", State: instances.Active})
		n.change(instances.Server{ID: "b", State: instances.Deleted})
		n.want(t, 1, "a stopped, c active")
	})
}

func TestAPassFindsWhatChangesHideAndKeepsTheServersOfADownCell(t *testing.T) {
	withInventory(t, func(t *testing.T, n *changingNova, _ func()) {
		n.change(instances.Server{ID: "c", State: instances.Active})
		time.Sleep(6 * time.Minute)
		n.changeUnseen(instances.Server{ID: "b", State: instances.Stopped})
		n.locked(func() { n.silent = "a" })
		time.Sleep(16 * time.Minute)
		n.want(t, 2, "a active, b stopped, c active")
		if _, err := instances.FindUses(t.Context(), n, fsm.NewState()); !errors.Is(err, instances.ErrCellDown) {
			t.Errorf("an incomplete list counts as proof: %v", err)
		}
	})
}

func TestTheInventoryReadsAServerWhoseAttachmentsHaveChangedInTheLog(t *testing.T) {
	withInventory(t, func(t *testing.T, n *changingNova, _ func()) {
		n.change(instances.Server{ID: "former", State: instances.Active})
		n.change(instances.Server{ID: "b", State: instances.Active})
		state := restoredState(t)
		n.locked(func() { n.state = state })
		time.Sleep(20 * time.Second)
		n.changeUnseen(instances.Server{ID: "former", State: instances.Active, Volumes: []string{"moved"}})
		n.want(t, 1, "a active, b active, former active moved")
	})
}

func TestTheInventoryNoticesAnOlderCopyOfNovasDatabase(t *testing.T) {
	withInventory(t, func(t *testing.T, n *changingNova, _ func()) {
		time.Sleep(6 * time.Minute) // no list of late changes reaches the copy
		var copied instances.Server
		n.locked(func() { copied = n.rows["a"] })
		n.change(instances.Server{ID: "a", State: instances.Deleted})
		n.change(instances.Server{ID: "c", State: instances.Active})
		n.locked(func() {
			n.rows["a"] = copied
			delete(n.rows, "c")
		})
		time.Sleep(15 * time.Second)
		n.want(t, 2, "a active, b active")
	})
}

func TestTheInventorySurvivesARestartWithoutAPassOrASecret(t *testing.T) {
	withInventory(t, func(t *testing.T, n *changingNova, stop func()) {
		n.change(instances.Server{ID: "a", State: instances.Active, Fault: "secret", Metadata: map[string]string{"key": "=secret"}})
		n.change(instances.Server{ID: "c", State: instances.Active})
		stop()
		file, err := n.inventory.Encode()
		if err != nil || bytes.Contains(file, []byte("secret")) {
			t.Fatalf("got %s, %v", file, err)
		}
		if instances.NewInventory(n, nil).Load(bytes.NewReader(file[:len(file)/2])) == nil {
			t.Error("half of the file was loaded")
		}

		n.change(instances.Server{ID: "b", State: instances.Deleted})
		defer n.start(t, file)()
		n.want(t, 1, "a active=secret, c active", "key")
	})
}

// inventoriedSites has an inventory that Nova tells no change, as after the restore of its database.
type inventoriedSites struct {
	*twoSites

	inventory *instances.Inventory
}

func (s inventoriedSites) Inventory() *instances.Inventory { return s.inventory }

// unchangingNova answers only its first lists of all servers, if any.
type unchangingNova struct {
	instances.Compute

	passesLeft int
}

func (n *unchangingNova) Servers(ctx context.Context, since time.Time) ([]instances.Server, time.Time, error) {
	if !since.IsZero() {
		return nil, time.Now(), nil
	}
	if n.passesLeft == 0 {
		<-ctx.Done()
		return nil, time.Time{}, ctx.Err()
	}
	n.passesLeft--
	return n.Compute.Servers(ctx, since)
}

func (s *twoSites) keepInventory(passes int) (stop func()) {
	inventory := instances.NewInventory(&unchangingNova{Compute: s, passesLeft: passes}, fsm.NewState)
	s.compute = inventoriedSites{twoSites: s, inventory: inventory}
	return runInventory(s.log.t, inventory)
}

// addMany adds more servers than a plan reads by their ids. They sort before all others.
func (s *twoSites) addMany() {
	for i := range 40 {
		s.add(fmt.Sprint("a", i))
	}
}

func TestARecoveryDoesNotWaitForAColdInventory(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("plain")
		if err := s.Add(instances.Server{ID: "bystander", Host: "a2", State: instances.Active, LocalDisk: true}); err != nil {
			t.Fatal(err)
		}
		defer s.keepInventory(0)()
		if took := s.recoverFromLoss(nil); took > 2*time.Minute {
			t.Errorf("took %s", took)
		}
		s.log.want("plain", "followed active [evacuate]", "")
		if got := s.log.record("bystander").State; got != fsm.ServerBlocked {
			t.Errorf("the bystander is %q", got)
		}
	})
}

func TestG18_NoActionRestsOnAnInventoryThatIsNewerThanNova(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.addMany()
		db := s.CopyDatabase()
		s.add("young")
		attachment := s.log.Applied().Attachments("young" + member)[0]
		defer s.keepInventory(2)()

		s.recoverFromCopy(db)
		s.log.want("a0", "followed active [evacuate]", "")
		s.log.want("young", "blocked deleted []", "volume attachment delete "+attachment.ID)
		if len(s.log.Applied().Attachments(attachment.VolumeID)) == 0 {
			t.Error("the volume of an instance that Nova has forgotten was released")
		}
	})
}

// stopBySlowClock stops the server a, with a time that the next list of changes does not reach.
func (n *changingNova) stopBySlowClock() {
	n.locked(func() {
		n.rows["a"] = instances.Server{ID: "a", State: instances.Stopped, UpdatedAt: stamp(time.Now().Add(-2 * time.Minute))}
	})
}

func TestTheListBeforeAFenceHasAStopThatASlowClockHasStamped(t *testing.T) {
	for _, ago := range []time.Duration{0, 10 * time.Minute} {
		t.Run(ago.String(), func(t *testing.T) {
			withInventory(t, func(t *testing.T, n *changingNova, _ func()) {
				time.Sleep(time.Minute)
				n.stopBySlowClock()
				time.Sleep(ago)
				if got, err := instances.ListRunning(t.Context(), n); err != nil || len(got) != 1 || got[0].ID != "b" {
					t.Errorf("got %v and %v", got, err)
				}
			})
		})
	}
}

// slowClockNova lists changes only to a request that reaches back by more than a minute.
type slowClockNova struct{ instances.Compute }

func (n slowClockNova) Servers(ctx context.Context, since time.Time) ([]instances.Server, time.Time, error) {
	if time.Since(since) < time.Minute {
		return nil, time.Now(), nil
	}
	all, _, err := n.Compute.Servers(ctx, time.Time{})
	return all, time.Now(), err
}

func TestARecoveryBootsNoServerWhoseStopASlowClockHasStamped(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.addMany()
		s.add("zulu")
		s.Edit("a0", func(g *novatest.Guest) { g.UpdatedAt = stamp(time.Now()) }) // so no update reads zulu by its id
		inventory := instances.NewInventory(slowClockNova{s}, s.log.Applied)
		s.compute = inventoriedSites{twoSites: s, inventory: inventory}
		defer runInventory(t, inventory)()
		s.Edit("zulu", func(g *novatest.Guest) {
			g.State = instances.Stopped
			g.PoweredOn = false
		})
		s.lose()
		s.failOver("site-b", fsm.Forced)
		s.begins("zulu", "followed stopped")
	})
}

func TestNoReportRestsOnADistrustedInventory(t *testing.T) {
	for passes, want := range map[int]error{2: instances.ErrInventoryDistrusted, 3: nil} {
		atTwoSites(t, func(t *testing.T, s *twoSites) {
			s.add("plain")
			db := s.CopyDatabase()
			s.add("young")
			s.Edit("plain", func(g *novatest.Guest) { g.UpdatedAt = stamp(time.Now()) })
			defer s.keepInventory(passes)()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			before, err := instances.Ask(ctx, s.compute)
			if err != nil {
				t.Fatal(err)
			}

			s.RestoreDatabase(db)
			q := instances.Question{Cluster: cluster, Target: "site-b", Forced: true}
			if _, err := before.Look(ctx, s.log.Applied(), q); !errors.Is(err, instances.ErrInventoryDistrusted) {
				t.Errorf("an earlier survey: got %v", err)
			}
			after, err := instances.Ask(ctx, s.compute)
			if !errors.Is(err, want) || (err == nil && len(after.Servers()) != 1) {
				t.Errorf("with %d passes: got %d servers and %v", passes, len(after.Servers()), err)
			}
		})
	}
}

// slowCapacitySites takes long enough for its capacity that reports reuse it.
type slowCapacitySites struct{ inventoriedSites }

func (s slowCapacitySites) Capacity(ctx context.Context) (*room.Capacity, error) {
	time.Sleep(time.Second)
	return s.inventoriedSites.Capacity(ctx)
}

func TestADryRunShowsTheAgeOfReusedAnswersUntilAFailoverDiscardsThem(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		for i := range 101 {
			s.add(fmt.Sprint("server", i))
		}
		inventory := instances.NewInventory(s, s.log.Applied)
		s.compute = slowCapacitySites{inventoriedSites{twoSites: s, inventory: inventory}}
		defer runInventory(t, inventory)()
		age := func() time.Duration { return s.look(instances.Question{Forced: true}).NotableAge() }
		wantBetween(t, "the first dry run", age(), 0, 0)
		time.Sleep(6 * time.Minute)
		wantBetween(t, "a later one", age(), 6*time.Minute, 7*time.Minute)
		s.log.do(fsm.RequestFailover{ID: "f", Cluster: second, Target: "site-b", Mode: fsm.Forced})
		s.lead()
		wantBetween(t, "after a failover", age(), 0, 0)
	})
}
