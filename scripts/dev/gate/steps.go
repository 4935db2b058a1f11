package main

import "time"

// step is one call of make. The Makefile's NEEDS_name lists the packages that it needs.
type step struct {
	name string
	// ci are the arguments of make in CI, as a shell reads them. Without them, CI omits the step.
	ci string
	// all are the arguments in a run of all suites, if they differ.
	all string
	// static is set if the step needs no package, and so runs while they are being installed.
	static bool
	// aside is set if the step only computes. It then runs beside the later steps, which mostly
	// wait for real processes, with a lower priority.
	aside bool
	// limit ends the step if it hangs. Zero means usualLimit.
	limit time.Duration
}

const usualLimit = 30 * time.Minute

// steps returns all steps in the order of execution: what fails soonest comes first.
func steps() []step { return append(everyday(), suites()...) }

// everyday returns the steps up to the last one of CI.
func everyday() []step {
	return []step{
		{name: "toolchain", static: true, ci: "race-check"},
		{name: "tidy", static: true, ci: "tidy-check"},
		{name: "build", static: true, ci: "build"},
		{name: "generated", static: true, ci: "generate-check"},
		{name: "markers", static: true, ci: "mutants MUTANTS=-compile"},
		{name: "format", static: true, ci: "fmt-check"},
		{name: "lint", static: true, ci: "lint"},
		{name: "tags", ci: "lint-tags"},
		{name: "scripts", ci: "lint-scripts"},
		{name: "ansible", ci: "lint-ansible"},
		{name: "python", ci: "python-test"},
		{name: "test", ci: "test SHUFFLE=1"},
		{name: "searches", ci: "searches SHUFFLE=1"},
		{name: "race", ci: "race SHUFFLE=1"},

		{name: "sim", aside: true, ci: "sim SEEDS=400", all: "sim SEEDS=1000"},
		{name: "fuzz", aside: true, all: "fuzz FUZZ=5s SEED=1"},
		{name: "sim-race", aside: true, all: "sim-race"},
		{name: "model", aside: true, all: "model MODEL='-suite short -quiet -memory 2000'"},
		{name: "bench", aside: true, all: "bench-check"},

		{name: "drivers", ci: "drivers"},
		{name: "deployment", ci: "ceph-deployment"},
		{name: "compat", ci: "compat"},
		{name: "contract", ci: "contract"},
	}
}

// suites returns the later steps, which CI omits.
func suites() []step {
	return []step{
		{name: "twin", all: "twin", limit: time.Hour},
		{name: "policy", all: "policy POLICY=-worlds=400"},
		{name: "placement", all: "placement PLACEMENT=-rounds=1000"},
		{name: "move", all: "move", limit: time.Hour},
		{name: "follow", all: "follow", limit: 2 * time.Hour},
		{name: "stack", all: "stack stack-disks stack-stories stack-guards", limit: 4 * time.Hour},
		{name: "demo", all: "demo"},
		{name: "disaster", all: "disaster DISASTER=-parallel=4"},
		{name: "chaos", all: "chaos DURATION=30s SEED=1"},
		{name: "bad-day", all: "bad-day"},
		{name: "sweeps", all: "race-sweeps SHUFFLE=1"},
		{name: "cache", all: "cache-check"},
		{name: "root", all: "root-test"},
		{name: "keep", all: "keep"},
		{name: "cinder", all: "cinder SUITES='trixie forky'", limit: time.Hour},
		{name: "clients", all: "clients"},
		{name: "keystone", all: "keystone"},
		{name: "notifications", all: "notifications"},
		{name: "backups", all: "backups", limit: 2 * time.Hour},
		{name: "images", all: "images"},
		{name: "horizon", all: "horizon"},
		{name: "tempest", all: "tempest"},
		{name: "nova", all: "nova"},
		{name: "decide", all: "decide bench-guards", limit: 3 * time.Hour},
		{name: "openapi", all: "openapi"},
		{name: "ui", all: "ui"},
		{name: "readme", all: "readme readme-test INTO=bin/ui"},
		{name: "terminal", all: "terminal"},
		{name: "monitoring", all: "monitoring"},
		{name: "attack", all: "attack"},
		{name: "recovery", all: "recovery RUNS=1"},
		{name: "install", all: "install-test"},
		{name: "systemd", all: "systemd-test"},
		{name: "deploy", all: "deploy-test", limit: time.Hour},
		{name: "release", all: "release release-test VERSION=v0.0.0"},
		{
			name: "ceph", limit: 4 * time.Hour,
			all: "ceph SUITES='trixie forky' CEPH_trixie=-test.run=Deployment/lockstep CEPH_forky=-test.run=WrapperLosesASite",
		},
		{name: "ceph-chaos", all: "ceph-chaos RUNS=8", limit: time.Hour}, // each fault once
		{name: "ceph-busy", all: "ceph-busy", limit: 10 * time.Hour},
		{name: "ceph-busy-newer", all: "ceph-busy-small SUITES='trixie forky'", limit: 3 * time.Hour},
		{name: "bad-day-ceph", all: "bad-day-ceph"},
		{name: "diskfaults", all: "diskfaults", limit: 3 * time.Hour},
		{name: "mutants", all: "mutants", limit: 2 * time.Hour},
	}
}
