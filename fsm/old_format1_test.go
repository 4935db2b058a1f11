package fsm_test

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// The code of df4a9ef wrote the files in this folder. Beside its golden files are histories, which
// together need each old rule. A line of one is an entry with its term and its outcome, or a snapshot.
const oldFiles = "testdata/df4a9ef/"

func oldFile(t *testing.T, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// replayOld applies a log of df4a9ef, and calls each with the snapshots in it.
func replayOld(t *testing.T, path string, each func(replayed, restored *fsm.State)) *fsm.State {
	t.Helper()
	s := fsm.NewState()
	for line := range strings.Lines(string(oldFile(t, path))) {
		words := strings.Fields(line)
		data, err := hex.DecodeString(words[1])
		switch {
		case err != nil:
			t.Fatal(err)
		case words[0] == "digest": // of the old layout
			continue
		case words[0] == "snapshot":
			each(s, read(t, data))
			continue
		}
		m, cmd, err := fsm.Decode(data)
		if err != nil {
			t.Fatal(err)
		}
		m.Index = s.Index() + 1
		if _, err := fmt.Sscan(words[0], &m.Term); err != nil {
			t.Fatal(err)
		}
		outcome := "ok"
		if err := s.Apply(m, cmd); err != nil {
			outcome = string(fsm.CodeOf(err))
		}
		if len(words) > 2 && outcome != words[2] {
			t.Fatalf("entry %d, %T%+v: got %s, df4a9ef got %s", m.Index, cmd, cmd, outcome, words[2])
		}
	}
	return s
}

// upgraded returns the log that continues a state of df4a9ef, after a node of this release
// has registered.
func upgraded(t *testing.T, s *fsm.State) *log {
	t.Helper()
	l := &log{tb: t, s: s.Clone(), index: s.Index(), term: 1, now: 2 * noon}
	l.do(fsm.RegisterNode{Node: fsm.Node{ID: "new", Format: 2}})
	return l
}

// sameAfterUpgrade compares all but the last section, which has the wording of refusals.
func sameAfterUpgrade(t *testing.T, replayed, restored *fsm.State) {
	t.Helper()
	var records [2][]byte
	for i, s := range []*fsm.State{replayed, restored} {
		var all bytes.Buffer
		if _, err := upgraded(t, s).s.WriteTo(&all); err != nil {
			t.Fatal(err)
		}
		const refusals = "\xa2\x01\x12\x02" // the head of that section
		records[i] = all.Bytes()[:bytes.LastIndex(all.Bytes(), []byte(refusals))]
	}
	if a, b := records[0], records[1]; !bytes.Equal(a, b) {
		at := 0
		for at < min(len(a), len(b)) && a[at] == b[at] {
			at++
		}
		around := func(all []byte) []byte { return all[max(0, at-80):min(len(all), at+40)] }
		t.Fatalf("at index %d the log gives\n%q\nand the snapshot\n%q", replayed.Index(), around(a), around(b))
	}
}

// Nodes take their snapshots at different entries, so each must reach the same state from any.
func TestHistoriesOfDf4a9efReplayAsTheyHappened(t *testing.T) {
	t.Parallel()
	paths, err := filepath.Glob(oldFiles + "history-*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("got the histories %v, %v", paths, err)
	}
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			t.Parallel()
			snapshots := 0
			replayOld(t, path, func(replayed, old *fsm.State) {
				snapshots++
				sameAfterUpgrade(t, replayed, old)
				sameAfterUpgrade(t, restored(t, replayed), old) // with a snapshot of this release before the upgrade
			})
			if snapshots == 0 {
				t.Error("the history has no snapshot")
			}
		})
	}
}

// A leader of this release finalizes format 2 before any node has registered. That must keep the
// same volumes out of reach as a registration does.
func TestFormat2EndsTheRulesOfDf4a9efLikeARegistration(t *testing.T) {
	t.Parallel()
	paths, err := filepath.Glob(oldFiles + "history-*.txt")
	if err != nil {
		t.Fatal(err)
	}

	lost := 0
	for _, path := range paths {
		replayOld(t, path, func(replayed, _ *fsm.State) {
			registered := upgraded(t, replayed)
			raised := &log{tb: t, s: replayed.Clone(), index: replayed.Index(), term: 1, now: 2 * noon}
			raised.do(fsm.FinalizeFormat{Format: 2})
			for _, l := range []*log{registered, raised} {
				l.do(fsm.FinalizeFormat{Format: fsm.PreviousFormat})
			}

			for v := range registered.s.Volumes(0) {
				if _, isLost := registered.s.LostAt(v.ID); isLost {
					lost++
				}
				got, _ := raised.s.Volume(v.ID)
				equal(t, path+": volume "+v.ID, fmt.Sprint(got.Status, got.Site, got.BackendID), fmt.Sprint(v.Status, v.Site, v.BackendID))
				equal(t, path+": attachments of "+v.ID, fmt.Sprint(raised.s.Attachments(v.ID)), fmt.Sprint(registered.s.Attachments(v.ID)))
			}
		})
	}
	if lost == 0 {
		t.Error("no history has a volume that is out of reach")
	}
}

func TestGoldenFilesOfDf4a9efOpenWhole(t *testing.T) {
	t.Parallel()
	replayed, old := replayOld(t, oldFiles+"log-1.txt", nil), read(t, oldFile(t, oldFiles+"snapshot-1.cbor"))
	sameAfterUpgrade(t, replayed, old)
	for _, s := range []*fsm.State{replayed, old, restored(t, upgraded(t, old).s)} {
		var failovers []string
		for f := range s.Failovers(0) {
			failovers = append(failovers, fmt.Sprintf("%s %s %q", f.ID, f.Phase, explain.Refusal(f.Error)))
			for _, m := range f.Members {
				if m.Error != nil {
					failovers = append(failovers, fmt.Sprintf("%s %q", m.Host, explain.Refusal(m.Error)))
				}
			}
		}
		equal(t, "failovers", strings.Join(failovers, "\n")+"\n", string(oldFile(t, "testdata/failovers-of-df4a9ef.txt")))
		v, _ := s.Volume("v3")
		equal(t, "volume", fmt.Sprintln(v.Name, v.Size, v.VolumeType, v.Metadata), "café 7 gold [{k v false}]\n")
		equal(t, "volumes", len(slices.Collect(s.Volumes(0))), 8)
		equal(t, "quota", s.Limit("p", "volumes"), 20)
		if seen, refusal := s.Repeated("request-1"); !seen || refusal != nil {
			t.Errorf("a request that succeeded: %v, %v", seen, refusal)
		}
		if seen, refusal := s.Repeated("request-2"); !seen || fsm.CodeOf(refusal) != fsm.ErrNotFound || !strings.Contains(explain.Error(refusal), "could not be found") {
			t.Errorf("a request that was refused: %v, %v", seen, refusal)
		}
	}
}

// The golden files end while a failover promotes. Its token may be on the storage.
func TestFailoverOfDf4a9efGoesOnAfterTheUpgrade(t *testing.T) {
	t.Parallel()
	l := upgraded(t, read(t, oldFile(t, oldFiles+"snapshot-1.cbor")))
	f, _ := l.s.Unfinished(dev)
	epoch := l.cluster(dev).Epoch
	l.refused(fsm.AbortFailover{ID: f.ID}, fsm.ErrConflict)
	l.do(fsm.ReportStuck{Host: n1}, fsm.ReportSites{Host: n1, Sites: []fsm.SiteReport{{BackendID: "site-c", Identity: "C", Epoch: epoch + 1, Claim: f.ClaimIndex}}})
	if reason := l.s.AheadReason(dev); reason != nil {
		t.Errorf("the claim of df4a9ef counts as another log's: %v", reason)
	}
	l.do(l.completed(f.ID, 1))
	equal(t, "site", l.cluster(dev).ActiveBackendID, "site-c")
	l.tell()
	l.settle()
	a, _ := l.s.Attachment("a2")
	if _, stale := l.s.Stale(&a); !stale {
		t.Errorf("an attachment of df4a9ef is not stale after a switch: %+v", a)
	}
}

// A node that reads a snapshot of df4a9ef does not know where a service was registered.
func TestServiceOfDf4a9efCanBeRemoved(t *testing.T) {
	t.Parallel()
	l := upgraded(t, replayOld(t, oldFiles+"log-1.txt", nil))
	l.do(fsm.DeleteService{Host: lone, Term: l.term})
}

func TestRemovalByDf4a9efNamesNoDirectory(t *testing.T) {
	t.Parallel()
	for format, want := range map[uint8]bool{1: true, 2: false} {
		equal(t, fmt.Sprint("removal of a node of format ", format), fsm.RemoveNode{}.Removes(fsm.Node{Format: format, Directory: fsm.Directory{ID: "d"}}), want)
	}
}
