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
		"nothing is known":                                {nil, nil, dir("x", 1), true},
		"the state knows it":                              {[]fsm.Command{register(dir("x", 2), "")}, nil, dir("x", 3), true},
		"the state knows another":                         {[]fsm.Command{register(dir("x", 2), "")}, nil, dir("y", 1), false},
		"only the log knows another":                      {nil, []fsm.Command{register(dir("x", 2), "")}, dir("y", 1), false},
		"the log removes it":                              {nil, []fsm.Command{register(dir("x", 2), ""), removed("x")}, dir("y", 1), true},
		"the log removes an earlier one":                  {nil, []fsm.Command{register(dir("x", 2), ""), register(dir("y", 1), "x"), removed("x")}, dir("z", 1), false},
		"the state has applied the removal":               {[]fsm.Command{register(dir("x", 2), ""), removed("x"), register(dir("o", 1), "")}, []fsm.Command{register(dir("x", 2), "")}, dir("x", 2), false},
		"only the state has applied the removal":          {[]fsm.Command{register(dir("x", 2), ""), removed("x")}, []fsm.Command{register(dir("x", 2), "")}, dir("y", 1), true},
		"the state has applied it all":                    {[]fsm.Command{register(dir("x", 2), ""), register(dir("y", 1), "x")}, []fsm.Command{register(dir("x", 2), "")}, dir("y", 1), true},
		"a snapshot is older than the log":                {[]fsm.Command{register(dir("x", 2), "")}, []fsm.Command{nil, register(dir("y", 1), "x")}, dir("y", 1), true},
		"and the one that it has replaced":                {[]fsm.Command{register(dir("x", 2), "")}, []fsm.Command{nil, register(dir("y", 1), "x")}, dir("x", 3), false},
		"a copy older than the log":                       {[]fsm.Command{register(dir("x", 3), "")}, []fsm.Command{nil, register(dir("x", 5), "")}, dir("x", 4), false},
		"a start that was registered late hides no later": {[]fsm.Command{register(dir("x", 3), "")}, []fsm.Command{nil, register(dir("x", 5), ""), register(dir("x", 4), "")}, dir("x", 4), false},
		"another directory that was refused":              {[]fsm.Command{register(dir("x", 3), "")}, []fsm.Command{nil, register(dir("y", 9), "")}, dir("x", 3), true},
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
