//go:build compat

package compat_test

import (
	"encoding/json"
	"errors"
	"flag"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

var record = flag.Bool("record", false, "save a deployment of each release that testdata lacks")

// factsFile is the name of [storedFacts] in the archive of a deployment.
const factsFile = "facts.json"

// storedFacts is what a release showed and was given before its deployment was saved.
type storedFacts struct {
	Dir    string   // where the deployment ran
	Routes []string // those that show the records

	Records, BackedUp offer

	Plain, Snapshot         string
	PlainBytes, FrozenBytes content
	Written                 map[string]content
}

// archiveOf returns the path of the saved deployment of a release.
func archiveOf(t *testing.T, r version) string {
	t.Helper()
	return filepath.Join(tree.source(t), "scripts/test/core/compat/testdata", r.name, "deployment.tar.gz")
}

// This tree continues with the data directories, the sites, the audit files and a state backup that a release has
// written. That needs no program of the release.
func TestStoredDeploymentsOpen(t *testing.T) {
	eachRelease(t, anyRelease, func(t *testing.T, r version) {
		if _, err := os.Stat(archiveOf(t, r)); err != nil {
			if !*record {
				t.Fatalf("%v: save it with make compat ARGS='-run Stored -record'", err)
			}
			fill(t, r).archive()
		}

		d, facts := unarchive(t, r)
		d.start(tree, d.nodes...)
		d.usesPreviousFormat()
		d.keeps("records", facts.Records, d.recordsAt(facts.Dir, d.allRecords))
		d.succeed(tree, "upgrade finalize --yes")
		d.keeps("records after finalizing", facts.Records, d.recordsAt(facts.Dir, d.allRecords))
		d.keepsWorking()
		if !isFirst(r) {
			d.restoresBackup()
			d.keeps("records of the backup", facts.BackedUp, d.recordsAt(facts.Dir, d.volumeRecords))
		}
	})
}

// An operator has upgraded to the previous release, and has not finalized that. The first node of this tree has
// the leader finalize it, and says why it cannot while a node is down. The previous release can still return.
func TestRollingUpgradeOfAnUnfinalizedDeployment(t *testing.T) {
	eachRelease(t, isRolling, func(t *testing.T, previous version) {
		d, facts := unarchive(t, releases[len(releases)-2])
		first := d.nodes[0]
		absent := d.nodes[2]
		d.start(previous, d.nodes...)

		// The node with the previous release leads, because only it has the entries that follow the first stop.
		d.stop(first)
		d.do(http.MethodPut, "/v3/os-quota-sets/other", object{"quota_set": object{"volumes": 3}})
		d.stop(absent)
		d.launch(tree, first)
		d.await(first.name+" names the absent node", func() error {
			if !strings.Contains(d.log(first), "lockstep node remove "+absent.name) {
				return errors.New("its log lacks the advice")
			}
			return nil
		})
		if _, err := d.send(first, request{method: http.MethodGet, path: "/readyz"}); err == nil {
			t.Errorf("%s is ready with an old log format", first.name)
		}

		d.start(previous, absent)
		d.usesPreviousFormat()
		d.keeps("records", facts.Records, d.recordsAt(facts.Dir, d.allRecords))

		d.stop(first)
		d.start(previous, first)
		d.intact()
	})
}

// usesPreviousFormat checks that the deployment has the log format of the previous release, which can still read it.
func (d *filled) usesPreviousFormat() {
	d.Helper()
	got := at(d.do(http.MethodGet, "/v1/upgrade", nil), "finalized")
	if got != float64(fsm.PreviousFormat) {
		d.Errorf("log format %v is finalized, want %d", got, fsm.PreviousFormat)
	}
}

// archive stops the deployment, and saves its data. The archive has no certificates and tokens, which expire.
func (d *filled) archive() {
	d.Helper()
	facts := storedFacts{
		Dir: d.dir, Routes: d.stored, Written: d.written,
		Plain: d.plain, PlainBytes: d.plainBytes, Snapshot: d.snapshot, FrozenBytes: d.frozenBytes,
	}
	names := []string{factsFile, primary, secondary}
	if !isFirst(d.release) {
		facts.BackedUp = d.saveBackupAndExport()
		names = append(names, backupFile, reportFile)
	}
	facts.Records = d.note("records", d.allRecords)
	d.saveJSON(factsFile, facts)

	d.stop(d.nodes...)
	for _, n := range d.nodes {
		names = append(names, n.name)
	}
	path := archiveOf(d.T, d.release)
	must(d.T, os.MkdirAll(filepath.Dir(path), 0o750))
	run(d.T, d.dir, append([]string{"tar", "--create", "--gzip", "--sparse", "--format=posix", "--numeric-owner", "--file", path}, names...)...)
}

// unarchive prepares the saved deployment of a release, with new addresses and certificates.
func unarchive(t *testing.T, r version) (*filled, storedFacts) {
	t.Helper()
	d := &filled{deployment: plan(t, tree, 3), release: r}
	run(t, d.dir, "tar", "--extract", "--no-same-owner", "--file", archiveOf(t, r))

	text, err := os.ReadFile(d.path(factsFile))
	must(t, err)
	var facts storedFacts
	must(t, json.Unmarshal(text, &facts))

	d.configureExtras()
	d.active = secondary
	d.stored = facts.Routes
	d.written = facts.Written
	d.plain = facts.Plain
	d.plainBytes = facts.PlainBytes
	d.snapshot = facts.Snapshot
	d.frozenBytes = facts.FrozenBytes
	return d, facts
}

// recordsAt returns a reader of records that names files as if the deployment were in another directory.
func (d *filled) recordsAt(dir string, read func() (offer, error)) func() (offer, error) {
	return func() (offer, error) {
		records, err := read()
		moved := offer{}
		for field := range records {
			moved[strings.ReplaceAll(field, d.dir, dir)] = true
		}
		return moved, err
	}
}
