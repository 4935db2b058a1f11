package roster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

func TestRosterIsKept(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	known := func(id, at string) ProbeResult {
		return ProbeResult{verified: Identity{Node: id, Start: 3, Nonce: "n", Meta: identity.Meta{
			Deployment: "east", Raft: at, API: "x:80", Format: int(fsm.Format), Directory: "d",
		}}}
	}
	r := Open(dir, "east", hclog.NewNullLogger())
	r.Record(identity.Peer{ID: "b"}, known("b", "b:7"), time.Now())
	r.Record(identity.Peer{ID: "z"}, known("z", "z:7"), time.Now())
	r.Retain([]identity.Peer{{ID: "b"}}, []identity.Peer{{ID: "z"}})
	r.Save()
	info, err := os.Stat(filepath.Join(dir, fileName))
	if err != nil || info.Mode() != 0o600 {
		t.Errorf("%v, %v", info, err)
	}
	r = Open(dir, "east", hclog.NewNullLogger())
	if address, ok := r.RaftAddress("b"); !ok || address != "b:7" {
		t.Errorf("b is at %q", address)
	}
	if proof, _ := r.Verified("b"); proof.Directory() != (fsm.Directory{ID: "d", Start: 3, Nonce: "n"}) {
		t.Errorf("b has %+v", proof.Directory())
	}
	if _, ok := r.Verified("z"); ok {
		t.Error("a node that is no peer is kept")
	}
	if len(r.ReachablePeers()) != 0 {
		t.Error("what was kept counts as an answer")
	}
	for name, content := range map[string]string{
		"damaged":           `{"format":1,"nodes":{"b":`,
		"of a newer format": `{"format":2,"nodes":{"b":{"raft":"b:7","api":"x:80"}}}`,
		"no address":        `{"format":1,"nodes":{"b":{"raft":"","api":"x:80"}}}`,
		"too long":          `{"format":1,"nodes":{"b":{"raft":"b:7","api":"x:80"}}}` + strings.Repeat(" ", maxFileSize),
	} {
		if err := os.WriteFile(filepath.Join(dir, fileName), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if r := Open(dir, "east", hclog.NewNullLogger()); len(r.nodes) != 0 {
			t.Errorf("%s: read %v", name, r.nodes)
		}
	}
}

// An operator who recovers the deployment wants to know since when the others are silent.
func TestRosterKeepsWhenPeersWereHeard(t *testing.T) {
	t.Parallel()
	dir, at := t.TempDir(), time.Date(2026, 11, 22, 3, 0, 42, 0, time.UTC)
	answer := ProbeResult{verified: Identity{Node: "b", Meta: identity.Meta{Deployment: "east", Raft: "b:7", API: "x:80", Format: int(fsm.Format), Directory: "d"}}}
	for _, step := range []struct {
		says         ProbeResult
		want, before string
	}{{answer, "03:00:00", "03:01:00"}, {ProbeResult{failure: "timeout"}, "03:00:42", "03:00:42"}} {
		r := Open(dir, "east", hclog.NewNullLogger())
		if step.says.failure != "" { // it answers again, and then no more
			r.Record(identity.Peer{ID: "b"}, answer, at)
		}
		r.Record(identity.Peer{ID: "b"}, step.says, at)
		r.Retain([]identity.Peer{{ID: "b"}}, nil)
		r.Save()
		for range 2 { // a restart that hears nothing keeps the time
			r = Open(dir, "east", hclog.NewNullLogger())
			r.Record(identity.Peer{ID: "b"}, ProbeResult{failure: "timeout"}, at.Add(time.Hour))
			r.Save()
			if got := r.LastContact("b").Format(time.TimeOnly); got != step.want {
				t.Errorf("heard at %s, want %s", got, step.want)
			}
			if got := LatestPossibleContact(r.LastContact("b")).Format(time.TimeOnly); got != step.before {
				t.Errorf("heard before %s, want %s", got, step.before)
			}
		}
	}
}

func TestRosterFileIsBounded(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	r := Open(dir, "east", hclog.NewNullLogger())
	for i := range 2000 {
		r.nodes[fmt.Sprint(i)] = &peerState{verified: Identity{Node: "b", Meta: identity.Meta{Raft: "b:7", API: "x:80"}}}
	}
	r.Save()
	if _, err := os.Stat(filepath.Join(dir, fileName)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a file was written that cannot be read: %v", err)
	}
}

// An answer must keep every field when it is encoded. An embedded struct must not use the
// same key as the struct around it.
func TestAnswersKeepEveryField(t *testing.T) {
	t.Parallel()
	sent := Response{
		Node: "node2", Meta: identity.Meta{Deployment: "east"}, Start: 3, Nonce: "n", LowSpace: "1 MiB free", Log: LogEnd{Term: 2, Index: 9}, Leader: "m", Established: true,
		SlowSync: time.Second, FinalizedFormat: 2, FinalizesIn: time.Hour,
		Rejection: "it was removed", IsLeader: true,
	}
	raw, err := cbor.Marshal(sent)
	if err != nil {
		t.Fatal(err)
	}
	var got Response
	if err := cbor.Unmarshal(raw, &got); err != nil || !reflect.DeepEqual(got, sent) {
		t.Errorf("got %+v, %v", got, err)
	}
	for f := range reflect.TypeFor[Identity]().Fields() {
		if reflect.ValueOf(sent.Identity).FieldByIndex(f.Index).IsZero() {
			t.Errorf("%s is not tested", f.Name)
		}
	}
}
