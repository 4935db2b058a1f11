package roster

import (
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/replica"
)

// What a node knows about directories must combine its state with the later entries of
// its log. The snapshot may be older than the log, and a removal cancels earlier
// registrations.
func TestWhichDirectoryIsKnown(t *testing.T) {
	t.Parallel()
	dir := func(id string, start uint64) fsm.Directory {
		return fsm.Directory{ID: id, Start: start, Nonce: "n"}
	}
	register := func(d fsm.Directory, replaces string) fsm.Command {
		return fsm.RegisterNode{Node: fsm.Node{ID: "b", Directory: d}, Replaces: replaces}
	}
	removed := func(id string) fsm.Command { return fsm.RemoveNode{ID: "b", Directory: id} }
	for name, test := range map[string]struct {
		state  []fsm.Command // applied, one entry each from index 1
		logged []fsm.Command // from index 1
		is     fsm.Directory
		heard  bool
	}{
		"nothing is known": {state: nil, logged: nil, is: dir("x", 1), heard: true},
		"the state knows it": {
			state:  []fsm.Command{register(dir("x", 2), "")},
			logged: nil,
			is:     dir("x", 3),
			heard:  true,
		},
		"the state knows another": {
			state:  []fsm.Command{register(dir("x", 2), "")},
			logged: nil,
			is:     dir("y", 1),
			heard:  false,
		},
		"only the log knows another": {
			state:  nil,
			logged: []fsm.Command{register(dir("x", 2), "")},
			is:     dir("y", 1),
			heard:  false,
		},
		"the log removes it": {
			state:  nil,
			logged: []fsm.Command{register(dir("x", 2), ""), removed("x")},
			is:     dir("y", 1),
			heard:  true,
		},
		"the log removes an earlier one": {
			state:  nil,
			logged: []fsm.Command{register(dir("x", 2), ""), register(dir("y", 1), "x"), removed("x")},
			is:     dir("z", 1),
			heard:  false,
		},
		"the state has applied the removal": {
			state:  []fsm.Command{register(dir("x", 2), ""), removed("x"), register(dir("o", 1), "")},
			logged: []fsm.Command{register(dir("x", 2), "")},
			is:     dir("x", 2),
			heard:  false,
		},
		"only the state has applied the removal": {
			state:  []fsm.Command{register(dir("x", 2), ""), removed("x")},
			logged: []fsm.Command{register(dir("x", 2), "")},
			is:     dir("y", 1),
			heard:  true,
		},
		"the state has applied it all": {
			state:  []fsm.Command{register(dir("x", 2), ""), register(dir("y", 1), "x")},
			logged: []fsm.Command{register(dir("x", 2), "")},
			is:     dir("y", 1),
			heard:  true,
		},
		"a snapshot is older than the log": {
			state:  []fsm.Command{register(dir("x", 2), "")},
			logged: []fsm.Command{nil, register(dir("y", 1), "x")},
			is:     dir("y", 1),
			heard:  true,
		},
		"and the one that it has replaced": {
			state:  []fsm.Command{register(dir("x", 2), "")},
			logged: []fsm.Command{nil, register(dir("y", 1), "x")},
			is:     dir("x", 3),
			heard:  false,
		},
		"a copy older than the log": {
			state:  []fsm.Command{register(dir("x", 3), "")},
			logged: []fsm.Command{nil, register(dir("x", 5), "")},
			is:     dir("x", 4),
			heard:  false,
		},
		"a start that was registered late hides no later": {
			state:  []fsm.Command{register(dir("x", 3), "")},
			logged: []fsm.Command{nil, register(dir("x", 5), ""), register(dir("x", 4), "")},
			is:     dir("x", 4),
			heard:  false,
		},
		"another directory that was refused": {
			state:  []fsm.Command{register(dir("x", 3), "")},
			logged: []fsm.Command{nil, register(dir("y", 9), "")},
			is:     dir("x", 3),
			heard:  true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			state := replica.New(hclog.NewNullLogger())
			for i, cmd := range test.state {
				entry, err := fsm.Encode(fsm.Meta{}, cmd)
				if err != nil {
					t.Fatal(err)
				}
				state.ApplyBatch([]*raft.Log{{Index: uint64(i) + 1, Term: 1, Data: entry}})
			}
			d := &Directories{logged: map[string][]registrationEntry{}}
			for i, cmd := range test.logged {
				d.logged["b"] = append(d.logged["b"], registrationEntry{uint64(i) + 1, cmd})
			}
			if err := d.Check("b", test.is); err == nil {
				t.Error("a node that has not read its snapshot yet hears anybody")
			}
			d.SetReplica(state)
			if err := d.Check("b", test.is); (err == nil) != test.heard {
				t.Errorf("%+v: %v", test.is, err)
			}
		})
	}
}
