package main

// kind says when a step is due.
type kind int

const (
	static kind = iota // always, and while Debian's packages are still being installed
	always             // always, once the packages are there
	slow               // if the table maps a changed path to it
)

// step is one call of make. The Makefile's NEEDS_name lists the packages that it needs.
type step struct {
	name string
	kind kind
	// aside is set if the step only computes. It then runs beside the later steps, which mostly
	// wait for real processes, with a lower priority.
	aside bool
	// args are the arguments of make, as a shell reads them. $SINCE is the commit from
	// which changes count.
	args string
	// whole replaces args in a run of all suites, if the suite has a longer form that takes
	// minutes.
	whole string
}

// Each story of Ceph takes minutes, so each runs with only one of the two drivers.
const (
	stories = "Deployment/Cinder|GroupLeavesALostSite|Rehearsal|Volumes"
	ceph    = `ceph CEPH='-test.run="` + stories + `|Missed/lockstep|DrillLeaves"'`
)

// steps returns all steps in the order of execution: what fails soonest comes first.
func steps() []step {
	return []step{
		{name: "toolchain", kind: static, args: "race-check"},
		{name: "tidy", kind: static, args: "tidy-check"},
		{name: "build", kind: static, args: "build"},
		{name: "generated", kind: static, args: "generate-check"},
		{name: "markers", kind: static, args: "mutants MUTANTS=-compile"},
		{name: "format", kind: static, args: "fmt-check"},
		{name: "lint", kind: static, args: "lint"},

		{name: "tags", kind: always, args: "lint-tags"},
		{name: "scripts", kind: always, args: "lint-scripts"},
		{name: "test", kind: always, args: "test"},
		{name: "race", kind: always, args: "race"},

		{name: "sim", kind: always, aside: true, args: "sim SEEDS=400", whole: "sim SEEDS=1000"},
		{name: "mutants", kind: always, aside: true, args: `mutants MUTANTS="-since $SINCE"`},
		{name: "fuzz", kind: always, aside: true, args: "fuzz FUZZ=5s SEED=1 CHANGED=$SINCE", whole: "fuzz FUZZ=5s SEED=1"},
		{name: "sim-race", kind: slow, aside: true, args: "sim-race"},
		{name: "model", kind: slow, aside: true, args: "model MODEL='-suite short -quiet -memory 2000'"},
		{name: "bench", kind: slow, aside: true, args: "bench-check"},

		{name: "compat", kind: always, args: "compat"},
		{name: "contract", kind: always, args: "contract"},
		{name: "demo", kind: always, args: "demo"},
		{name: "disaster", kind: always, args: "disaster DISASTER='-short -parallel=3'", whole: "disaster DISASTER=-parallel=4"},
		{
			name: "chaos", kind: always,
			args:  "chaos DURATION=30s SEED=1 SCENARIO=sigstop-member-through-failover,sigstop-executor-in-promotion",
			whole: "chaos DURATION=30s SEED=1",
		},

		{name: "move", kind: slow, args: "move MOVE=-short", whole: "move"},
		{name: "sweeps", kind: slow, args: "race-sweeps PKG='./raftnode ./cmd/internal/agent ./driverhost/file ./driverhost/process'", whole: "race-sweeps"},
		{name: "root", kind: slow, args: "root-test"},
		{name: "keep", kind: slow, args: "keep"},
		{name: "drivers", kind: slow, args: "drivers"},
		{name: "cinder", kind: slow, args: "cinder", whole: "cinder SUITES='trixie forky'"},
		{name: "clients", kind: slow, args: "clients CLIENTS=-short"},
		{name: "keystone", kind: slow, args: "keystone KEYSTONE=-short", whole: "keystone"},
		{name: "images", kind: slow, args: "images"},
		{name: "horizon", kind: slow, args: "horizon"},
		{name: "tempest", kind: slow, args: "tempest TEMPEST=-short", whole: "tempest"},
		{name: "nova", kind: slow, args: "nova NOVA=-short", whole: "nova"},
		{name: "follow", kind: slow, args: "follow FOLLOW=-short", whole: "follow guest"},
		{name: "openapi", kind: slow, args: "openapi"},
		{name: "ui", kind: slow, args: "ui UI=-short", whole: "ui"},
		{name: "terminal", kind: slow, args: "terminal TERMINAL=-short", whole: "terminal"},
		{name: "monitoring", kind: slow, args: "monitoring"},
		{name: "attack", kind: slow, args: "attack ATTACK=-short"},
		{name: "diskfaults", kind: slow, args: "diskfaults DISKFAULTS=-short"},
		{
			name: "ceph", kind: slow, args: `ceph CEPH='-test.run="` + stories + `" -test.skip=KeepImages'`,
			whole: ceph + " SUITES='trixie forky' CEPH_trixie=-test.run=Deployment/lockstep CEPH_forky=-test.run=Deployment/Cinder",
		},
		{name: "install", kind: slow, args: "install-test"},
		{name: "systemd", kind: slow, args: "systemd-test"},
	}
}
