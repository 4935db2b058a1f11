//go:build compat

package compat_test

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// An agent of this tree fails over and back with the driver programs of a release.
func TestReleasedDriversWork(t *testing.T) {
	const python = "driverhost/python"
	eachBuiltRelease(t, isDocumented, func(t *testing.T, r version) {
		for name, program := range map[string]func(*deployment) string{
			"file":    func(d *deployment) string { return d.fileDriver(r) },
			"example": func(*deployment) string { return filepath.Join(r.source(t), python, "example.py") },
			"example with this tree's library": func(d *deployment) string {
				example, err := os.ReadFile(filepath.Join(r.source(t), python, "example.py"))
				must(d.T, err)
				must(d.T, os.CopyFS(d.path("lockstep_driver"), os.DirFS(filepath.Join(tree.source(t), python, "lockstep_driver"))))
				return d.program(string(example))
			},
		} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				d := plan(t, tree, 1)
				d.driver = object{"driver": program(d), "targets": []string{secondary}}
				d.start(tree, d.nodes...)
				d.addReplicatedType()
				volume := d.create("volume", replicated("data"))
				must(t, d.write(volume))
				d.create("snapshot", object{"volume_id": volume})
				d.thereAndBack()
				if name != "file" { // the example's old site waits for an operator
					d.failOver(secondary, "forced")
					ofOldSites := shownMetrics(t, r)
					maps.DeleteFunc(ofOldSites, func(metric string, _ bool) bool { return !strings.HasPrefix(metric, "lockstep_cluster_old_site,") })
					d.keeps("metrics of old sites", ofOldSites, d.metrics)
				}
			})
		}
	})
}

// The agent cannot speak the protocol of such a release. It says so once, and leaves the sites alone.
func TestDriversOfAnotherProtocolAreRefused(t *testing.T) {
	eachBuiltRelease(t, isFirst, func(t *testing.T, r version) {
		const advice = "docs/upgrade.md"
		d := plan(t, tree, 1)
		n := d.nodes[0]
		d.driver = object{"driver": d.fileDriver(r), "targets": []string{secondary}}
		d.launch(tree, n)
		d.await("the agent names "+advice, func() error {
			if log := d.log(n); !strings.Contains(log, advice) {
				return errors.New(log)
			}
			return nil
		})
		d.addReplicatedType() // the node itself works
		d.stop(n)
		if log := d.log(n); strings.Count(log, advice) != 1 {
			t.Errorf("want one refusal, got:\n%s", log)
		}
		if _, err := os.Stat(d.path(primary)); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the driver has set up its site: %v", err)
		}
	})
}

// fileDriver returns a driver program that runs the file driver of a release.
func (d *deployment) fileDriver(r version) string {
	return d.program(fmt.Sprintf("#!/bin/sh\nexec '%s' driver file\n", r.program(d.T)))
}

// program saves a driver program, and returns its path.
func (d *deployment) program(text string) string {
	d.Helper()
	d.save("driver", text)
	must(d.T, os.Chmod(d.path("driver"), 0o700))
	return d.path("driver")
}
