//go:build compat

package compat_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// frozenPrograms holds a driver and a client in Go that follow the user docs of 0.6.0.
const frozenPrograms = "testdata/frozen"

// The frozen programs compile unchanged with each documented release and with this tree. Each build
// works with an agent of this tree.
func TestTheFrozenDriverAndClientWork(t *testing.T) {
	t.Parallel()
	for _, v := range append([]version{tree}, releases...) {
		if v.commit != "" && !v.isDocumented {
			continue
		}
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			built := buildFrozen(t, v)
			d := plan(t, tree, 1)
			d.driver = object{"driver": filepath.Join(built, "driver"), "targets": []string{secondary}}
			d.start(tree, d.nodes...)

			// The driver keeps the data through a failover and a failback.
			d.addReplicatedType()
			volume := d.create("volume", replicated("data"))
			must(t, d.write(volume))
			d.create("snapshot", object{"volume_id": volume})
			d.thereAndBack()

			// The client adds a volume, and fails over once more.
			added := run(t, d.dir, filepath.Join(built, "client"), d.nodes[0].address(0), "tls/ca.pem", "alice.token", cluster, secondary)
			d.active = secondary
			d.intact()
			_, err := d.file(secondary, strings.TrimSpace(added))
			must(t, err)
		})
	}
}

// buildFrozen compiles the frozen programs with the packages of a version, and returns their directory.
func buildFrozen(t *testing.T, v version) string {
	t.Helper()
	sources, err := filepath.Abs(frozenPrograms)
	must(t, err)
	if v.commit != "" {
		sources = filepath.Join(v.source(t), frozenPrograms)
		must(t, os.CopyFS(sources, os.DirFS(frozenPrograms)))
	}
	built := t.TempDir()
	run(t, sources, "go", "build", "-o", built, "./driver", "./client")
	return built
}
