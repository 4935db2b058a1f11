package raftnode

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
	"github.com/lockstep-storage/lockstep/raftnode/internal/roster"
)

// withDirectories gives each node of a fleet a data directory, and counts its starts. A
// node with an empty store gets a new directory.
func withDirectories() func(*fleet, *fleetNode, *Config) {
	var mu sync.Mutex
	starts, stores := map[string]fsm.Directory{}, map[string]raft.LogStore{}
	return func(_ *fleet, n *fleetNode, cfg *Config) {
		mu.Lock()
		defer mu.Unlock()
		d := starts[n.id]
		if stores[n.id] != cfg.Storage.Logs {
			d = fsm.Directory{ID: identity.NewID()}
		}
		d.Start, d.Nonce = d.Start+1, identity.NewID()
		starts[n.id], stores[n.id] = d, cfg.Storage.Logs
		cfg.Directory = d
	}
}

// directoryStory runs a test on a fleet whose nodes have registered their directories.
func directoryStory(t *testing.T, name string, size, expect int, tell func(t *testing.T, f *fleet)) {
	t.Helper()
	storyWith(t, name, size, expect, withDirectories(), tell)
}

// adaptedStory runs a test on a fleet whose configuration adapt changes.
func adaptedStory(t *testing.T, size int, adapt func(*fleet, *fleetNode, *Config), tell func(t *testing.T, f *fleet)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { tell(t, startAdapted(t, size, size, adapt)) })
}

// configured returns the leader's Raft configuration, sorted by id.
func configured(t *testing.T, f *fleet) (all []string) {
	t.Helper()
	f.until("a leader", func() bool { return f.leader() != nil })
	servers, err := f.leader().servers()
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range servers {
		all = append(all, fmt.Sprintf("%s %s %v", s.ID, s.Address, s.Suffrage))
	}
	slices.Sort(all)
	return all
}

// TestGossipAloneChangesNothing makes gossip report false data about a voter and about
// invented nodes, as anyone with the gossip key could. The membership must not change.
func TestGossipAloneChangesNothing(t *testing.T) {
	t.Parallel()
	of := func(id string, change func(*identity.Peer)) func([]identity.Peer) []identity.Peer {
		return func(all []identity.Peer) []identity.Peer {
			for i := range all {
				if all[i].ID == id {
					change(&all[i])
				}
			}
			return all
		}
	}
	emptied := func(p *identity.Peer) { p.Meta.Directory, p.Meta.HasState = "ffffffffffffffff", false }
	for name, lie := range map[string]func(victim string) func([]identity.Peer) []identity.Peer{
		"its directory was emptied": func(victim string) func([]identity.Peer) []identity.Peer { return of(victim, emptied) },
		"it has another address": func(victim string) func([]identity.Peer) []identity.Peer {
			return of(victim, func(p *identity.Peer) { p.Meta.Raft, p.Meta.API = "elsewhere:1", "elsewhere:80" })
		},
		"it has left": func(victim string) func([]identity.Peer) []identity.Peer {
			return of(victim, func(p *identity.Peer) { p.Alive = false })
		},
		"everybody else was emptied": func(string) func([]identity.Peer) []identity.Peer {
			return func(all []identity.Peer) []identity.Peer {
				for i := range all {
					emptied(&all[i])
				}
				return all
			}
		},
		"hundreds are new": func(string) func([]identity.Peer) []identity.Peer {
			return func(all []identity.Peer) []identity.Peer {
				for i := range 300 {
					p := all[0]
					p.ID, p.Meta.Raft, p.Meta.API = fmt.Sprintf("fake%03d", i), fmt.Sprintf("fake%03d:1", i), "nowhere:9"
					all = append(all, p)
				}
				return all
			}
		},
	} {
		directoryStory(t, name, 3, 3, func(t *testing.T, f *fleet) {
			before := configured(t, f)
			f.gossiping(lie(f.follower().id))
			<-time.After(20 * time.Second)
			f.propose(f.follower(), newcomer("x"))
			if got := configured(t, f); !slices.Equal(got, before) {
				t.Errorf("the configuration is %v, was %v", got, before)
			}
			<-time.After(20 * time.Second)
			if got := configured(t, f); !slices.Equal(got, before) {
				t.Errorf("the configuration is %v, was %v", got, before)
			}
		})
	}
}

func TestEmptiedNodeThatSaysSoIsTakenBack(t *testing.T) {
	t.Parallel()
	directoryStory(t, "and votes again", 3, 3, func(t *testing.T, f *fleet) {
		before := configured(t, f)
		node := f.follower()
		f.kill(node)
		node.store, node.snaps = raft.NewInmemStore(), raft.NewInmemSnapshotStore()
		f.start(node)
		f.until("its new directory is registered", func() (is bool) {
			f.leader().View(func(s *fsm.State) {
				known, _ := s.Node(node.id)
				is = known.Directory == node.cfg.Directory
			})
			return is
		})
		f.until("it votes again", func() bool { return slices.Equal(configured(t, f), before) })
	})
}

// whoAsker answers identity questions in place of some nodes.
type whoAsker struct {
	Asker
	answer func(node, address string) (roster.Identity, error) // an empty Node lets the real node answer
}

func (a whoAsker) Ask(ctx context.Context, node, address, method string, body []byte) ([]byte, error) {
	if method == methodWho {
		i, err := a.answer(node, address)
		if err != nil {
			return nil, err
		}
		if i.Node != "" {
			return cbor.Marshal(i)
		}
	}
	return a.Asker.Ask(ctx, node, address, method, body)
}

// whoStory runs a test on a fleet of three nodes whose identity questions go to answer.
func whoStory(t *testing.T, name string, answer func(f *fleet, node, address string) (roster.Identity, error), tell func(t *testing.T, f *fleet)) {
	t.Helper()
	storyWith(t, name, 3, 3, withWho(answer), tell)
}

// withWho gives each node a data directory, and sends its identity questions to answer.
func withWho(answer func(f *fleet, node, address string) (roster.Identity, error)) func(*fleet, *fleetNode, *Config) {
	directories := withDirectories()
	return func(f *fleet, n *fleetNode, cfg *Config) {
		directories(f, n, cfg)
		cfg.Asker = whoAsker{cfg.Asker, func(node, address string) (roster.Identity, error) { return answer(f, node, address) }}
	}
}

func TestAnswersThatProveNothing(t *testing.T) {
	t.Parallel()
	at := func(node, address string) roster.Identity {
		return roster.Identity{Node: node, Meta: identity.Meta{
			Deployment: "test", Raft: address, API: "elsewhere:80", Format: int(fsm.Format), Directory: "ffffffffffffffff",
		}, Start: 1}
	}
	of := func(change func(*roster.Identity)) func(roster.Identity) roster.Identity {
		return func(i roster.Identity) roster.Identity {
			change(&i)
			return i
		}
	}
	for name, test := range map[string]struct {
		impostor func(roster.Identity) roster.Identity
		silent   bool // whether the node itself does not answer
	}{
		"another directory, while the node answers elsewhere": {of(func(*roster.Identity) {}), false},
		"another node":       {of(func(i *roster.Identity) { i.Node = "z" }), true},
		"another deployment": {of(func(i *roster.Identity) { i.Meta.Deployment = "west" }), true},
		"no address":         {of(func(i *roster.Identity) { i.Meta.Raft = "" }), true},
		"a text too long":    {of(func(i *roster.Identity) { i.Meta.Version = strings.Repeat("a", 4000) }), true},
		"an older copy of its directory": {of(func(i *roster.Identity) {
			i.Meta.Directory, i.Start, i.Meta.HasState = i.Nonce, 0, true
		}), true},
	} {
		var victim atomic.Value
		whoStory(t, name, func(f *fleet, node, address string) (roster.Identity, error) {
			switch {
			case address == "elsewhere:80":
				i := at(node, "elsewhere:1")
				i.Nonce = f.directoryOf(node).ID
				return test.impostor(i), nil
			case test.silent && victim.Load() == node:
				return roster.Identity{}, errUnreachable
			}
			return roster.Identity{}, nil
		}, func(t *testing.T, f *fleet) {
			before := configured(t, f)
			id := f.follower().id
			victim.Store(id)
			f.gossiping(func(all []identity.Peer) []identity.Peer {
				for i := range all {
					if all[i].ID == id {
						all[i].Meta.API = "elsewhere:80"
					}
				}
				return all
			})
			<-time.After(20 * time.Second)
			if got := configured(t, f); !slices.Equal(got, before) {
				t.Errorf("the configuration is %v, was %v", got, before)
			}
			if address, _ := f.leader().addressOf(id); address != id+":80" {
				t.Errorf("the node is asked at %s", address)
			}
			if alive, _, why := f.leader().roster.Reachability(id); alive == test.silent || (test.silent && why == "") {
				t.Errorf("it answers: %v, %q", alive, why)
			}
		})
	}
}

// directoryOf returns the data directory of a node.
func (f *fleet) directoryOf(id string) fsm.Directory {
	f.mu.Lock()
	defer f.mu.Unlock()
	i := slices.IndexFunc(f.nodes, func(n *fleetNode) bool { return n.id == id })
	return f.nodes[i].cfg.Directory
}

// TestLeaderAsksAgainBeforeItActs changes a node after its last answer. The leader must
// ask the node again before it changes the membership.
func TestLeaderAsksAgainBeforeItActs(t *testing.T) {
	t.Parallel()
	var times atomic.Int32
	whoStory(t, "a node that has got a log meanwhile is not added", func(_ *fleet, node, _ string) (roster.Identity, error) {
		if node != "new" {
			return roster.Identity{}, nil
		}
		return roster.Identity{Node: node, Meta: identity.Meta{
			Deployment: "test", Raft: "new:1", API: "new:80", Format: int(fsm.Format), HasState: times.Add(1) > 1,
		}}, nil
	}, func(t *testing.T, f *fleet) {
		before := configured(t, f)
		f.gossiping(func(all []identity.Peer) []identity.Peer {
			return append(all, identity.Peer{ID: "new", Alive: true, Meta: identity.Meta{Deployment: "test", Raft: "new:1", API: "new:80", Format: int(fsm.Format)}})
		})
		<-time.After(20 * time.Second)
		if got := configured(t, f); !slices.Equal(got, before) || times.Load() < 2 {
			t.Errorf("asked %d times, the configuration is %v, was %v", times.Load(), got, before)
		}
	})
}

// A node that was added but never took the log must be removed, with its registration,
// when it has not answered for long. A non-voter that has registered itself must stay,
// however long it is away.
func TestNodeThatNeverReplicatedIsForgotten(t *testing.T) {
	t.Parallel()
	var gone atomic.Bool
	answering := withWho(func(_ *fleet, node, _ string) (roster.Identity, error) {
		if node != "new" {
			return roster.Identity{}, nil
		}
		if gone.Load() {
			return roster.Identity{}, errUnreachable
		}
		return roster.Identity{Node: node, Meta: identity.Meta{
			Deployment: "test", Raft: "new:1", API: "new:80", Format: int(fsm.Format), Directory: "made up",
		}}, nil
	})
	storyWith(t, "a node that answered once", 3, 3, func(f *fleet, n *fleetNode, cfg *Config) {
		unhurried(f, n, cfg)
		answering(f, n, cfg)
	}, func(t *testing.T, f *fleet) {
		f.gossiping(func(all []identity.Peer) []identity.Peer {
			return append(all, identity.Peer{ID: "new", Alive: true, Meta: identity.Meta{Deployment: "test", Raft: "new:1", API: "new:80", Format: int(fsm.Format)}})
		})
		f.until("the node is added", func() bool {
			return slices.Contains(configured(t, f), "new new:1 Nonvoter") && hasNode(f.leader(), "new")
		})
		gone.Store(true)
		leader := f.leader()
		<-time.After(9 * time.Minute)
		if !slices.Contains(configured(t, f), "new new:1 Nonvoter") {
			t.Error("removed too early")
		}
		if <-time.After(3 * time.Minute); f.leader() != leader {
			t.Fatal("another node leads, and begins to count anew")
		}
		if got := configured(t, f); len(got) != len(f.nodes) || hasNode(leader, "new") {
			t.Errorf("the configuration is %v, registered: %v", got, hasNode(leader, "new"))
		}
	})
	storyWith(t, "not one that was a peer", 4, 3, unhurried, func(t *testing.T, f *fleet) {
		f.until("the fourth is added", func() bool { return len(configured(t, f)) == len(f.nodes) })
		f.kill(f.nodes[3])
		<-time.After(13 * time.Minute)
		if got := configured(t, f); len(got) != len(f.nodes) {
			t.Errorf("the configuration is %v", got)
		}
	})
}

// An operator who finds no leader needs to know which voters are lost, and cannot wait for the
// next regular question.
func TestNodeWithoutALeaderSoonKnowsWhoIsLost(t *testing.T) {
	t.Parallel()
	story(t, "gossip still reports them", 3, 3, func(t *testing.T, f *fleet) {
		leader, left := f.leader(), f.follower()
		lost := f.otherFollower(left)
		told := f.Peers()
		f.gossiping(func([]identity.Peer) []identity.Peer { return told })
		asked := make(chan struct{})
		var once sync.Once
		f.tamper(func(from, to, method string, answer []byte) ([]byte, error) {
			if from == left.id && to == lost.id && method == methodWho {
				once.Do(func() { close(asked) })
			}
			return answer, nil
		})
		<-asked
		f.isolate(leader)
		f.isolate(lost)
		<-time.After(roster.ProbeInterval * 3 / 4)
		if alive, _, _ := left.roster.Reachability(lost.id); alive {
			t.Errorf("%s still counts as alive", lost.id)
		}
	})
}
