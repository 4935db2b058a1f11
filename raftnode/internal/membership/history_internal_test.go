package membership

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

// history is a deployment in which nodes die and return at random. Node a leads and never
// dies, because a deployment without a leader takes no steps.
type history struct {
	rng    *rand.Rand
	in     Input
	down   map[raft.ServerID]time.Duration // for how long
	events []string
}

func newHistory(seed uint64) *history {
	h := &history{
		rng:  rand.New(rand.NewPCG(seed, 1)), //nolint:gosec // reproducible on purpose
		in:   Input{Leader: "a", Sites: map[raft.ServerID]string{}},
		down: map[raft.ServerID]time.Duration{},
	}
	h.in.VoterLimit = 3 + h.rng.IntN(5)
	h.in.RemoveAfter = time.Duration(h.rng.IntN(2)) * 30 * time.Second
	sites, voters := h.rng.IntN(5), 1+h.rng.IntN(5)
	for i := range 1 + h.rng.IntN(9) {
		s := raft.Server{ID: raft.ServerID(rune('a' + i))}
		if i >= voters {
			s.Suffrage = raft.Nonvoter
		}
		if sites > 0 {
			h.in.Sites[s.ID] = fmt.Sprint("site-", h.rng.IntN(sites))
		}
		h.in.Servers = append(h.in.Servers, s)
	}
	return h
}

// look sets what the leader sees after some time without an event.
func (h *history) look(passed time.Duration) Input {
	h.in.Peers = nil
	h.in.CaughtUpFor = map[raft.ServerID]time.Duration{}
	h.in.Unreachable = map[raft.ServerID]time.Duration{}
	for _, s := range h.in.Servers {
		if _, down := h.down[s.ID]; down {
			h.down[s.ID] += passed
			h.in.Unreachable[s.ID] = h.down[s.ID]
			continue
		}
		h.in.Peers = append(h.in.Peers, identity.Peer{ID: string(s.ID), Alive: true, Meta: identity.Meta{HasState: true, Format: 1}})
		if s.Suffrage != raft.Voter && (passed >= promotionStable || h.rng.IntN(2) == 0) {
			h.in.CaughtUpFor[s.ID] = promotionStable
		}
	}
	return h.in
}

// spare returns how many more voters may die before the majority is lost.
func (h *history) spare() int {
	voters, up := h.in.CountVoters()
	return up - (voters/2 + 1)
}

// happen kills or restarts a node, but leaves a majority of the voters up.
func (h *history) happen() {
	id := h.in.Servers[h.rng.IntN(len(h.in.Servers))].ID
	if _, down := h.down[id]; down {
		delete(h.down, id)
		h.events = append(h.events, "start "+string(id))
	} else if id != h.in.Leader {
		h.down[id] = 0
		if h.look(0); h.spare() < 0 {
			delete(h.down, id)
			return
		}
		h.events = append(h.events, "kill "+string(id))
	}
}

// step makes the leader's next change, and reports whether there was one.
func (h *history) step(passed time.Duration) bool {
	action := Step(h.look(passed))
	if action.Change == Keep {
		return false
	}
	h.events = append(h.events, fmt.Sprint(action.Change, " ", action.Server.ID))
	if action.Change == Retire {
		h.in.Servers = slices.DeleteFunc(h.in.Servers, func(s raft.Server) bool { return s.ID == action.Server.ID })
		delete(h.down, action.Server.ID)
		return true
	}
	for i, s := range h.in.Servers {
		if s.ID == action.Server.ID {
			h.in.Servers[i] = action.Server
		}
	}
	return true
}

// No step of the leader costs the majority of the live voters, or the last voter that it
// can do without. Once no more nodes die, the steps end with the best possible voters.
func TestStepsKeepTheMajority(t *testing.T) {
	t.Parallel()
	for seed := range uint64(2000) {
		h := newHistory(seed)
		h.look(0)
		fail := func(what string) {
			t.Helper()
			t.Fatalf("seed %d: %s\nlimit %d, sites %v\n%s\n%v", seed, what, h.in.VoterLimit, h.in.Sites, strings.Join(h.events, ", "), h.in.Servers)
		}
		for range 40 {
			if h.rng.IntN(2) == 0 {
				h.happen()
			}
			h.look(0)
			before := h.spare()
			if h.step(time.Duration(h.rng.IntN(8)) * time.Second); h.spare() < min(before, 1) {
				fail("a step has cost the majority")
			}
		}
		for steps := 0; h.step(time.Minute); steps++ {
			if steps > 50 {
				fail("the steps do not end")
			}
		}
		if why := h.flaw(); why != "" {
			fail(why)
		}
	}
}

// flaw says what is wrong with the voters at rest.
func (h *history) flaw() string {
	dead, spare, voters, live := false, false, 0, 0
	at, there := map[string]int{}, map[string]bool{}
	for _, s := range h.in.Servers {
		_, down := h.down[s.ID]
		site := h.in.Sites[s.ID]
		if site == "" {
			site = string(s.ID)
		}
		if !down {
			live++
			there[site] = true
		}
		if s.Suffrage == raft.Voter {
			voters++
			at[site]++
		}
		dead = dead || down && s.Suffrage == raft.Voter
		spare = spare || !down && s.Suffrage != raft.Voter
	}
	if voters%2 == 0 && voters != 2 {
		return "the number of voters is even"
	}
	if most := h.in.VoterLimit; voters > most {
		return "there are too many voters"
	}
	for site, count := range at {
		if 2*count > voters && len(there) >= 3 {
			return "the majority is at " + site
		}
	}
	if dead && spare && len(there) < 3 {
		return "a dead node votes instead of a live one"
	}
	return ""
}
