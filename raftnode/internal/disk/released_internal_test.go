package disk

import (
	"archive/zip"
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/raftnode/internal/testkit"
)

// Release 0.4.0 wrote these stores with bbolt 1.3.6, which also holds the vote and the WAL's metadata.
// It voted for node2 in term 3, appended 60 entries, and removed the last 10, which left free pages.
func TestStoresOfAReleaseOpenAndTakeWrites(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{LogStoreWAL, LogStoreBoltDB} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			dir := unpackRelease(t, kind)
			checkAndAppend(t, storeConfig(dir, kind), 3, 50)
			checkAndAppend(t, storeConfig(dir, kind), 4, 51)
		})
	}
}

// Damage to a page that is free, or holds only values, goes unnoticed here. Any other must be an error.
func TestNoLostBoltPageEndsTheProcess(t *testing.T) {
	t.Parallel()
	const pageSize = 4096
	path := filepath.Join(unpackRelease(t, LogStoreBoltDB), boltFile)
	intact, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	refusals := map[string]int{}
	for offset := 2 * pageSize; offset < len(intact); offset += pageSize {
		zeroed := bytes.Clone(intact)
		clear(zeroed[offset:][:pageSize])
		for damage, content := range map[string][]byte{"truncated": intact[:offset], "zeroed": zeroed} {
			testkit.WriteFile(t, path, content)
			store, err := openBolt(path)
			if err != nil {
				testkit.WantError(t, err, "empty this node's data directory")
				refusals[damage]++
			} else if err := store.Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
	if len(refusals) != 2 {
		t.Errorf("got the refusals %v, want some for both kinds of damage", refusals)
	}
}

// unpackRelease returns a new directory with the stores of release 0.4.0.
func unpackRelease(t *testing.T, logStore string) string {
	t.Helper()
	archive, err := zip.OpenReader(filepath.Join("testdata", "6c7dd233", logStore+".zip"))
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	dir := t.TempDir()
	if err := os.CopyFS(dir, archive); err != nil {
		t.Fatal(err)
	}
	return dir
}

// checkAndAppend opens the stores, checks their content, and writes the next term and entry.
func checkAndAppend(t *testing.T, cfg Config, term, lastIndex uint64) {
	t.Helper()
	s, err := OpenStores(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer closeStores(t, s)

	if got, err := s.Stable.GetUint64([]byte("CurrentTerm")); got != term {
		t.Errorf("term is %d, %v, want %d", got, err, term)
	}
	if got, err := s.Stable.Get([]byte("LastVoteCand")); string(got) != "node2" {
		t.Errorf("vote is %q, %v, want node2", got, err)
	}
	if got, err := s.Logs.LastIndex(); got != lastIndex {
		t.Errorf("last index is %d, %v, want %d", got, err, lastIndex)
	}
	dataAt := func(index uint64) []byte { return bytes.Repeat([]byte{byte(index)}, int(index)*100) }
	for index := uint64(1); index <= lastIndex; index++ {
		var got raft.Log
		if err := s.Logs.GetLog(index, &got); err != nil || !bytes.Equal(got.Data, dataAt(index)) {
			t.Fatalf("entry %d is not what was stored: %v", index, err)
		}
	}

	next := &raft.Log{Index: lastIndex + 1, Term: term + 1, Type: raft.LogNoop, Data: dataAt(lastIndex + 1)}
	if err := errors.Join(s.Stable.SetUint64([]byte("CurrentTerm"), next.Term), s.Logs.StoreLog(next)); err != nil {
		t.Fatal(err)
	}
}
