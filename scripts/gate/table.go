package main

import (
	"slices"
	"strings"
)

// rule names the slow suites that a change of some paths makes due.
type rule struct {
	// paths are separated by spaces. Each matches a file, or with a final slash all below a
	// folder. One star in it matches any text.
	paths  string
	suites string // separated by spaces
}

// table returns the rules. The first that matches a path counts. A path without a rule makes
// all suites due: so do go.mod, the Makefile and the gate itself.
func table() []rule {
	return []rule{
		{"docs/reference/metrics.md docs/failover.md docs/operating.md docs/runbooks.md", "monitoring"},
		{"docs/drivers.md", "cinder"},
		{"docs/from-cinder.md", "move monitoring"},
		{"scripts/model/", "model"},
		{"*.md docs/ LICENSE .ci/base .editorconfig .gitignore .golangci.yml", ""},

		{"driverhost/rbd/*_test.go", "ceph"},
		{"driverhost/rbd/ cmd/lockstep-driver-rbd/ scripts/ceph/", "nova ceph"},
		{"cmd/internal/move/ scripts/move/", "move"},
		{"cmd/internal/staging/", "images nova"},
		{"api/auth/keystone*", "keystone nova"},
		{"fsm/*_test.go scripts/bench/", "bench"},
		{"raftnode/*_test.go driverhost/file/*_test.go driverhost/process/*_test.go", "sweeps root"},
		{"cmd/internal/secretfile/ scripts/root-test", "root"},
		{"scripts/race-test scripts/race-sweeps.txt", "sweeps"},
		{"api/*_test.go cmd/*_test.go driverhost/*_test.go internal/*_test.go", ""},
		{"api/internal/apitest/ api/testdata/ cmd/internal/cli/testdata/ fsm/testdata/", ""},

		{"fsm/preflight/ fsm/explain/", "keep clients ui terminal monitoring"},
		{"fsm/", "model bench move keep clients tempest nova follow terminal attack"},
		{"raftnode/", "sweeps root sim-race model terminal monitoring attack"},
		{"driverhost/file/", "sweeps root keep drivers tempest nova diskfaults"},
		{"driverhost/cinder/", "move cinder ceph"},
		{"driverhost/python/", "move keep drivers cinder monitoring"},
		{"driverhost/process/ driverhost/verify/", "move sweeps root drivers cinder ceph"},
		{"driverhost/", "sim-race model move keep drivers cinder nova terminal monitoring ceph"},
		{"api/internal/ui/", "ui"},
		{"api/internal/cinder/", "move clients horizon tempest nova follow openapi"},
		{"api/openapi/", "openapi"},
		{"api/auth/", "keystone tempest nova ui attack"},
		{"api/client/", "move follow ui terminal"},
		{"api/", "move sweeps clients keystone tempest follow openapi ui terminal monitoring attack"},
		{"cmd/internal/cli/", "move drivers follow terminal install"},
		{"cmd/internal/cinderconf/", "move cinder"},
		{"cmd/internal/openstack/", "tempest nova follow"},
		{"internal/servers/ internal/steps/", "sim-race follow"},
		{"internal/drills/", "sim-race keep"},
		{"cmd/ internal/", "move drivers nova follow ui terminal monitoring attack install systemd"},

		{"scripts/attack/", "attack"},
		{"scripts/clients/", "clients keystone"},
		{"scripts/cloud/", "move horizon tempest nova follow"},
		{"scripts/diskfaults/", "diskfaults"},
		{"scripts/drivers", "drivers cinder"},
		{"scripts/hosted/", "move cinder"},
		{"scripts/keep/", "keep"},
		{"scripts/keystone/", "keystone horizon tempest nova"},
		{"scripts/monitoring/", "monitoring"},
		{"scripts/openapi/", "openapi"},
		{"scripts/packages/", "install systemd"},
		{"scripts/sim/", "sim-race"},
		{"scripts/terminal/", "terminal"},
		{"scripts/ui/", "ui"},
		// Steps that always run cover these.
		{"scripts/chaos/ scripts/compat/ scripts/contract/ scripts/demo/ scripts/disaster/", ""},
		{"scripts/fuzz scripts/lint/ scripts/mutants/ scripts/prose/ scripts/protogen/", ""},
	}
}

// covers reports whether a change of path makes the slow suite due.
func covers(rules []rule, suite, path string) bool {
	for _, r := range rules {
		if slices.ContainsFunc(strings.Fields(r.paths), func(pattern string) bool { return matches(pattern, path) }) {
			return slices.Contains(strings.Fields(r.suites), suite)
		}
	}
	return true
}

func matches(pattern, path string) bool {
	if before, after, ok := strings.Cut(pattern, "*"); ok {
		rest, ok := strings.CutPrefix(path, before)
		return ok && strings.HasSuffix(rest, after)
	}
	return path == pattern || strings.HasSuffix(pattern, "/") && strings.HasPrefix(path, pattern)
}
