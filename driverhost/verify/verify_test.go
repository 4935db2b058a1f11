package verify_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
	"github.com/lockstep-storage/lockstep/driverhost/internal/testkit"
	"github.com/lockstep-storage/lockstep/driverhost/process"
	"github.com/lockstep-storage/lockstep/driverhost/verify"
)

// TestMain lets the test binary run as a driver, as the kit's agent, and as its lab program.
func TestMain(m *testing.M) {
	ctx, err := context.Background(), error(nil)
	switch role := append(os.Args, "")[1]; role {
	case "silent driver":
		if os.Getenv("LOCKSTEP_DRIVER") == "" {
			return
		}
		err = process.Serve(ctx, openBroken, sitesOfBroken)
	case "driver":
		err = process.Serve(ctx, openBroken, sitesOfBroken)
	case "lawless driver":
		err = serveLawless()
	case "agent":
		err = verify.Agent(ctx, os.Stdin, os.Stdout)
	default:
		os.Exit(testkit.RunInParallel(m, 4))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// options are those of the file driver, with faults that the kit must find.
type options struct {
	Dir      string `json:"dir"`
	Fault    string `json:"fault"` // or several, with semicolons
	Password string `json:"password,omitempty"`
}

func (o options) has(fault string) bool {
	return slices.Contains(strings.Split(o.Fault, "; "), fault)
}

func (o options) config() file.Config {
	cfg := file.DefaultConfig()
	cfg.ReplicationInterval = 100 * time.Millisecond
	cfg.Sites = map[string]string{"default": filepath.Join(o.Dir, "default", "site"), "site-b": filepath.Join(o.Dir, "site-b", "site")}
	if o.Fault == "" || o.has("overwrites the third site") {
		cfg.Sites["site-c"] = filepath.Join(o.Dir, "site-c", "site")
	}
	return cfg
}

func decode(raw []byte) (o options, err error) {
	return o, json.Unmarshal(raw, &o)
}

// lab writes a program that moves the directory of a site away, as if a mount were gone.
func lab(t *testing.T, dir string) verify.Lab {
	t.Helper()
	path := filepath.Join(t.TempDir(), "lab") // no program may run from memory on some machines
	script := "#!/bin/sh\ncd " + dir + `
case $1 in
down) mv $2 $2.down ;;
up) mv $2.down $2 ;;
extras) echo close damage groups ;;
close) chmod a-w $2/site/volumes/volume-$3 ;;
damage) chmod u+w $2/site/replicas/volume-$3 && printf garbage 1<>$2/site/replicas/volume-$3 ;;
esac
`
	if err := os.WriteFile(path, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	return verify.Lab(path)
}

// check runs the kit on a driver with a fault. With rules, it runs only their groups of
// checks, and ends when as many checks have failed.
func check(t *testing.T, fault string, rules ...string) (all, failed []verify.Result) {
	t.Helper()
	o := options{Dir: testkit.MemoryDir(t), Fault: fault}
	if fault == "" || strings.Contains(fault, "password") { // the search for it reads all of /proc, again and again
		o.Password = "correct horse"
	}
	for site := range o.config().Sites {
		if err := os.Mkdir(filepath.Join(o.Dir, site), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if fault == failedOver {
		failOver(t, o)
	}
	raw, err := json.Marshal(o)
	if err != nil {
		t.Fatal(err)
	}
	program := "driver"
	switch {
	case fault == "says nothing when started by hand":
		program = "silent driver"
	case slices.Contains(lawlessFaults(), fault):
		program = "lawless driver"
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	locks, err := os.MkdirTemp("", "") //nolint:usetesting // a process that is left behind may still need it
	if err != nil {
		t.Fatal(err)
	}
	lock := filepath.Join(locks, "lock")
	defer func() {
		for _, pid := range process.Holders(lock) {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
		_ = os.RemoveAll(locks)
	}()
	cfg := verify.Config{
		Driver: process.Config{Command: []string{os.Args[0], program}, Options: raw, Kill: 2 * time.Second, Lock: lock},
		Target: "site-b", Lab: lab(t, o.Dir), Agent: []string{os.Args[0], "agent"},
		Report: func(r verify.Result) {
			t.Logf("%s: %s: %s (%.1f s) %s", r.Group, r.Rule, r.Outcome, r.Seconds, r.Reason)
			if r.Outcome == verify.Failed {
				failed = append(failed, r)
				if len(failed) == len(rules) {
					cancel()
				}
			}
		},
	}
	if len(rules) == 0 {
		all, err = verify.Run(ctx, cfg)
	} else {
		all, err = verify.RunGroupsOf(ctx, cfg, rules)
	}
	if err != nil {
		t.Error(err)
	}
	return all, failed
}

// failedOver is no fault: an earlier failover has left the storage on its target.
const failedOver = "failed over"

func failOver(t *testing.T, o options) {
	t.Helper()
	d, err := file.Open(t.Context(), o.config(), driverhost.OpenRequest{Node: "earlier", Host: "earlier@files", ActiveBackendID: "default"})
	if err != nil {
		t.Fatal(err)
	}
	_, err = d.Failover(t.Context(), driverhost.FailoverRequest{Token: driverhost.Token{Epoch: 1, Claim: 1}, From: "default", Target: "site-b"})
	if err := errors.Join(err, d.Close()); err != nil {
		t.Fatal(err)
	}
}

//race:slow It runs the whole kit on real driver processes.
func TestASoundDriverPassesOnItsTarget(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("a second run of all checks")
	}
	if _, failed := check(t, failedOver); len(failed) > 0 {
		t.Errorf("%+v", failed)
	}
}

//race:slow It runs the whole kit on real driver processes.
func TestASoundDriverPasses(t *testing.T) {
	t.Parallel()
	rules := slices.Concat(slices.Collect(maps.Values(faults()))...)
	all, failed := check(t, "")
	if len(failed) > 0 {
		t.Errorf("%+v", failed)
	}
	for _, r := range all {
		if !slices.Contains(rules, r.Rule) {
			t.Errorf("no fault breaks the rule %q", r.Rule)
		}
	}
}

// faults maps what may be wrong with a driver to the rules of the checks that must notice it,
// in their order. Faults that do not hide each other share a driver, which saves minutes.
func faults() map[string][]string {
	all := faultsOfTheProcess()
	maps.Copy(all, faultsOfOptionalCalls())
	maps.Copy(all, faultsOfVolumeCalls())
	maps.Copy(all, faultsOfFailovers())
	maps.Copy(all, faultsOfRepairs())
	maps.Copy(all, faultsAtTheEnd())
	return all
}

func faultsOfTheProcess() map[string][]string {
	return map[string][]string{
		"says nothing when started by hand": {"started by hand, the program says so and fails"},
		"needs a lease to read its sites":   {"the sites can be read without a lease"},
		"does not open":                     {"the driver opens"},
		"changes its identity":              {"each site has an identity of its own, and keeps it"},
		"has one identity":                  {"each site has an identity of its own, and keeps it"},
		"passes its password to a program":  {"no call has put a secret on a command line or into the log"},
		"logs its password":                 {"no secret is on a command line or in the log"},
	}
}

func faultsOfOptionalCalls() map[string][]string {
	return map[string][]string{
		"has other targets; " +
			"dumps core; " +
			"measures no target; " +
			"freezes only once; " +
			"copies snapshots at the old size; " +
			"copies at the old size; " +
			"adopts anything; " +
			"disconnects only once": {
			"the driver names the replication targets of its options",
			"no process writes a core dump",
			"the measurement has every target",
			"the backend is frozen and thawed, each twice",
			"a volume of a snapshot has its data, and may be larger",
			"a volume of a volume has its data, and may be larger",
			"an unknown reference is not adopted",
			"a server is connected and disconnected, each twice",
		},
		"gives images the wrong size; writes over the old bytes; guesses formats; reads nothing; fails at foreign images; " +
			"reverts nothing; adopts snapshots only once; takes no group snapshots; forces only once; inherits anything; ignores name_id": {
			"a volume is created from an image, also after an interruption",
			"an image leaves no old byte in a volume",
			"a raw image that looks like qcow2 is not converted",
			"a volume is read into a file",
			"an image of other storage is left to the agent",
			"a volume is reverted to its snapshot, and again",
			"a snapshot is unmanaged and adopted again, each twice",
			"a group snapshot is created and deleted, each twice",
			"a volume is disconnected without a connector, and again",
			"imported records are compared with the storage",
			"a migrated volume is read and deleted by its name_id",
		},
		"zeroes only large blocks; omits extents; takes holes for unchanged; reads the volume for its snapshot; resumes with the volume itself; publishes only new volumes": {
			"written and zeroed blocks are read back, also by a server",
			"the extents of a volume have all its data",
			"the changed extents have all changes, also without a mark",
			"the blocks of a snapshot lack later writes",
			"frozen blocks lack later writes, also in a second process",
			"a closed job has no frozen copy, and an unknown one is closed",
			"a second process publishes a draft, for a new and an existing volume",
		},
		"drills the volume itself; fills the target": {
			"a drill makes a copy of its own and removes it, each twice",
			"a drill does not take the reserve of its target",
		},
		"copies the volume for its point; keeps nothing; inspects only the first volume; prunes kept writes; drills the replica for its point": {
			"a volume of a recovery point has its data, and outlives it",
			"volumes return to a recovery point, twice, and later writes are kept",
			"an inspection finds the one volume that was written after its recovery point",
			"pruning removes kept writes only when they are discarded",
			"a drill makes a copy of a recovery point",
		},
		"returns only at the site that it was told": {"a forced failover returns to a recovery point, which survives the resync"},
		"leaves its copies":                         {"a drill makes a copy of its own and removes it, each twice"},
	}
}

func faultsOfVolumeCalls() map[string][]string {
	return map[string][]string{
		"creates only once":         {"a volume is created, and again"},
		"keeps no data":             {"a volume keeps what was written to it"},
		"does not extend":           {"a volume is extended, and again"},
		"is full after ten calls":   {"16 volumes are created at once while the lease is renewed"},
		"ignores the lease":         {"a call after the end of the lease does nothing"},
		"ignores cancellations":     {"a cancelled call returns"},
		"takes snapshots only once": {"a snapshot is created, and again"},
		"unmanages only once":       {"a volume is unmanaged and adopted again, each twice"},
		"retypes only once":         {"a volume stops and starts replication, each twice"},
	}
}

func faultsOfFailovers() map[string][]string {
	return map[string][]string{
		"is told only once":                    {"the driver is told the active site, twice"},
		"closes its site when it prepares":     {"a planned failover loses nothing"},
		"demotes nothing":                      {"a planned failover loses nothing"},
		"takes any target":                     {"an unknown target is refused, and the active site still works"},
		"promotes volumes that stay read-only": {"a planned failover loses nothing"},
		"does not say that a token is old":     {"a call with an older token is refused"},
		"does not close the old site": {
			"the old site is closed and follows again after a planned failover",
			"the old site is closed and follows again after a forced failover",
			"the old site is closed and follows again after an outage",
			"the old site is closed and follows again after a failover with missing volumes",
		},
		"cannot continue a failover":            {"a forced failover survives the death of its process"},
		"needs the primary to open":             {"the driver opens and fails over while the active site is down"},
		"does not notice a lost site":           {"the driver opens and fails over while the active site is down"},
		"fails over at most a thousand volumes": {"10,000 volumes that the storage lacks do not end a failover"},
		"deletes a volume that stayed; finds nothing": {
			"the last owner of a volume is found at the active site",
			"a volume that misses a failover survives the resync, and returns with a failback",
			"volumes are found where they are",
		},
	}
}

func faultsOfRepairs() map[string][]string {
	return map[string][]string{
		"records an owner only once":            {"an owner is recorded twice, and then an earlier one"},
		"believes the last call about an owner": {"the last owner of a volume is found at the active site"},
		"overlooks changes":                     {"verification finds a damaged replica, and repairs it"},
		"overlooks damage":                      {"verification finds a damaged replica, and repairs it"},
		"sees strays everywhere":                {"sound storage has no strays, and settling a volume harms nothing"},
		"settles with older data":               {"sound storage has no strays, and settling a volume harms nothing"},
		"rescues empty volumes; overwrites the third site; connects strays; promotes damage; measures no group": {
			"a write that only the old site has is listed and rescued, twice",
			"a reference that is not listed is not rescued",
			"newer data at a third site survive a forced failover",
			"a volume that was closed by hand is reported, not connected, and settled",
			"a planned failover mends a damaged replica, or refuses",
			"the measurement has a group that is at another site",
		},
	}
}

func faultsAtTheEnd() map[string][]string {
	return map[string][]string{
		"deletes snapshots only once; " +
			"deletes volumes only once; " +
			"logs its password when it deletes; " +
			"closes with an error; " +
			"leaves a daemon behind": {
			"a snapshot is deleted, and again",
			"volumes are deleted, and again",
			"no volume is left",
			"no call has put a secret on a command line or into the log",
			"the driver closes",
			"the process ends when its agent is killed",
		},
		"has no timer":           {"the process ends after its lease while its agent is stopped"},
		"has a timer of its own": {"the process ends after its lease although it is stopped, too"},
	}
}

// Each fault breaks a rule. A check that cannot fail would prove nothing.
//
//race:slow It runs the whole kit on real driver processes.
func TestEachFaultIsFound(t *testing.T) {
	t.Parallel()
	sample := []string{"does not open", "has other targets", "ignores the lease", "demotes nothing"}
	for fault, rules := range faults() {
		if first, _, _ := strings.Cut(fault, "; "); testing.Short() && !slices.Contains(sample, first) {
			continue
		}
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			only := rules
			switch fault {
			case "does not open", "needs the primary to open", "has a timer of its own":
				only = nil // the kit must get over a driver that does not open, and one without optional calls
			}
			_, failed := check(t, fault, only...)
			if !slices.EqualFunc(failed, rules, func(r verify.Result, rule string) bool { return r.Rule == rule }) {
				t.Errorf("got %+v, want failures of %q", failed, rules)
			}
		})
	}
}
