//go:build compat

package compat_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// All nodes of the release stop, and this tree continues with their data. On the way, an operator
// makes both possible mistakes: to upgrade one node only, and to forget one.
func TestUpgradeWithAStop(t *testing.T) {
	eachBuiltRelease(t, needsStop, func(t *testing.T, r version) {
		d := fill(t, r)
		var backedUp offer
		if !isFirst(r) {
			backedUp = d.saveBackupAndExport()
		}
		before := d.look()
		last := d.nodes[2]

		d.refusesToRunAlone(last)
		d.keeps("records after a refused upgrade", before.records, d.allRecords)

		d.stop(d.nodes[:2]...)
		d.launch(tree, d.nodes[:2]...)
		d.continuesWithout(last)
		d.stop(last)
		d.start(tree, last)
		d.showsTheSame(before)

		d.succeed(tree, "upgrade finalize --yes")
		d.showsTheSame(before)
		if !isFirst(r) {
			d.recognisesRepeatedRequest()
		}
		d.keepsWorking()
		d.keepsMetrics(before)

		d.stop(last)
		d.succeed(tree, "node remove --yes "+last.name)
		if !isFirst(r) {
			d.restoresBackup()
			d.keeps("records of the backup", backedUp, d.volumeRecords)
		}
	})
}

// refusesToRunAlone upgrades one node while the release runs on the others. The node must end with
// advice, and the release must be able to continue with its data directory.
func (d *filled) refusesToRunAlone(n *node) {
	d.Helper()
	d.stop(n)
	ctx, cancel := context.WithTimeout(d.Context(), devcluster.Patience)
	defer cancel()
	_, err := output(ctx, d.dir, tree.program(d.T), "agent", "--config", d.configure(n))
	if exitCode(err) != 8 || !strings.Contains(err.Error(), "all nodes must stop") {
		d.Fatalf("a node of this tree among those of the release: got %v, want exit code 8 and that all nodes must stop", err)
	}
	d.start(d.release, n)
}

// continuesWithout waits until the first node has a leader, and shows that an outdated node cannot vote.
func (d *filled) continuesWithout(outdated *node) {
	d.Helper()
	d.await("the others continue without "+outdated.name, func() error {
		raw, err := d.send(d.nodes[0], request{method: http.MethodGet, path: "/v1/peers"})
		if err != nil {
			return err
		}
		var answer any
		if err := json.Unmarshal(raw, &answer); err != nil {
			return err
		}
		peers := list(answer, "peers")
		leads := func(p any) bool { return at(p, "leader") == true && text(p, "id") != outdated.name }
		isRefused := func(p any) bool { return text(p, "id") == outdated.name && text(p, "vote") == "incompatible" }
		if !slices.ContainsFunc(peers, leads) || !slices.ContainsFunc(peers, isRefused) {
			return fmt.Errorf("peers %v", peers)
		}
		return nil
	})
}

// The files that [filled.saveBackupAndExport] writes.
const (
	backupFile = "east.snapshot"
	reportFile = "postmortem.md"
)

// saveBackupAndExport lets the release save a state backup and a failover's report. It returns the
// records in the backup.
func (d *filled) saveBackupAndExport() offer {
	d.Helper()
	save := "state save"
	export := "history failovers export"
	if !d.release.isDocumented {
		save = "snapshot save"
		export = "failovers export"
	}
	d.succeed(d.release, save+" "+backupFile)
	d.save(reportFile, d.succeed(d.release, export+" "+d.failover))
	return d.note("records", d.volumeRecords)
}

// restoresBackup ends the deployment. This tree must verify the release's audit files and its
// report, and restore its state backup.
func (d *filled) restoresBackup() {
	d.Helper()
	d.stop(d.nodes...)
	for _, n := range d.nodes {
		run(d.T, d.dir, tree.program(d.T), "security", "audit", "verify", d.path(n.name, "audit"), "--export", reportFile)
		must(d.T, os.RemoveAll(d.path(n.name)))
	}
	run(d.T, d.dir, tree.program(d.T), "state", "restore", backupFile, d.configure(d.nodes[0]), "--yes")
	d.launch(tree, d.nodes[0])
}

// recognisesRepeatedRequest repeats the last request to the release, with its idempotency key.
func (d *filled) recognisesRepeatedRequest() {
	d.Helper()
	if answer, err := d.retry(d.late); err != nil || text(answer, "volume", "id") != d.lateID {
		d.Errorf("a request that is repeated with its key gets %v, %v, want volume %s", answer, err, d.lateID)
	}
}

// The nodes go to this tree one by one, back, and forward again, while clients work. Each
// version reads a snapshot of the other. make disaster tries the other orders, and fails over
// between two of the restarts.
func TestUpgradeNodeByNode(t *testing.T) {
	eachBuiltRelease(t, isRolling, func(t *testing.T, r version) {
		d := fill(t, r)
		backedUp := d.saveBackupAndExport()
		before := d.look()
		counts := regexp.MustCompile(`\.in_use = |^/v1/clusters/\S+ \.volumes = `) // the load changes them
		maps.DeleteFunc(before.records, func(field string, _ bool) bool { return counts.MatchString(field) })

		d.snapshotEvery = often
		for _, v := range []version{tree, r, tree} {
			for _, n := range d.nodes {
				d.underLoad(func() {
					d.stop(n)
					d.start(v, n)
				})
			}
			d.keeps("records under "+v.name, before.records, d.allRecords)
			d.intact()
			d.awaitSnapshots()
		}
		d.succeed(tree, "upgrade finalize --yes")
		d.showsTheSame(before)
		d.recognisesRepeatedRequest()
		d.keepsWorking()
		d.keepsMetrics(before)
		d.restoresBackup()
		d.keeps("records of the backup", backedUp, d.volumeRecords)
	})
}

// sight is what the nodes of a release showed. Of one before [firstDocumented], it has only the records.
type sight struct{ records, printed, routes, metrics offer }

func (d *filled) volumeRecords() (offer, error) { return d.records(d.stored...) }

func (d *filled) allRecords() (offer, error) {
	return d.records(append([]string{"/v1/clusters/" + cluster}, d.stored...)...)
}

func (d *filled) look() sight {
	d.Helper()
	s := sight{records: d.note("records", d.allRecords)}
	if !d.release.isDocumented {
		return s
	}
	s.routes = d.note("routes", d.routes)
	printed := d.note("output", func() (offer, error) { return d.printed(d.release) })
	s.printed = accepted.of(d.release.name, checkOutput).removeFrom(printed)
	s.metrics = d.note("metrics", d.metrics)
	shown := shownMetrics(d.T, d.release)
	maps.DeleteFunc(s.metrics, func(metric string, _ bool) bool { return !shown[metric] })
	return s
}

// showsTheSame checks that the nodes of this tree have the records of the release. If that is documented,
// they must also answer as its nodes did, to the commands of both.
func (d *filled) showsTheSame(before sight) {
	d.Helper()
	d.keeps("records", before.records, d.allRecords)
	if !d.release.isDocumented {
		return
	}
	for _, v := range []version{tree, d.release} {
		d.keeps("fields that "+v.name+" prints", before.printed, func() (offer, error) { return d.printed(v) })
	}
	if err := d.release.checkKept(checkRoutes, before.routes, d.note("routes", d.routes)); err != nil {
		d.Error(err)
	}
}

// keepsWorking checks that the nodes of this tree fail over and back, and have every byte.
func (d *filled) keepsWorking() {
	d.Helper()
	d.allowsAttached = true
	d.thereAndBack()
	copied := d.create("volume", object{"size": 2, "snapshot_id": d.snapshot})
	d.holds(d.active, copied, d.frozenBytes)
	d.holds(primary, d.plain, d.plainBytes)
}

// keepsMetrics checks that the nodes of this tree have the metrics of a documented release.
func (d *filled) keepsMetrics(before sight) {
	d.Helper()
	if d.release.isDocumented {
		d.keeps("metrics", before.metrics, d.metrics)
	}
}

// underLoad runs step while clients create volumes and write to them. No request may fail for
// good. The number of volumes has a bound, so that a slow machine gets no more of them.
func (d *deployment) underLoad(step func()) {
	const clients, each, pace = 2, 3, 400 * time.Millisecond
	var working sync.WaitGroup
	defer working.Wait()
	for client := range clients {
		working.Go(func() {
			tick := time.NewTicker(pace)
			defer tick.Stop()
			for i := range each {
				volume, err := d.tryCreate("volume", replicated(fmt.Sprintf("load-%d-%d", client, i)))
				if err == nil {
					err = d.write(volume)
				}
				if err != nil {
					d.Error(err)
					return
				}
				<-tick.C
			}
		})
	}
	step()
}
