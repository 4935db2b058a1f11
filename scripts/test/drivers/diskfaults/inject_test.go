package diskfaults_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// calls are the system calls that change files.
const calls = "fsync,fdatasync,rename,renameat,renameat2,unlink,unlinkat,write,pwrite64,fallocate,ftruncate,copy_file_range,ioctl,mkdirat,fchmod"

// kill is the fault that kills the process before the call, and powerLoss also takes
// everything that was not synced. All other faults make the call return an error.
const (
	kill      = "signal=KILL"
	powerLoss = "power loss"
)

// point is one fault: during a step, it hits the n-th call of this kind in a thread.
type point struct {
	step  int
	call  string
	n     int
	fault string
	kind  string // of the file system
}

func (p point) String() string {
	return fmt.Sprintf("%s %s %d %s", story()[p.step].name, p.call, p.n, p.fault)
}

// scene returns the directory that holds the sites as they were before a step.
func scene(dir string, step int) string { return filepath.Join(dir, fmt.Sprintf("scene-%d", step)) }

// prepare plays the story without faults, and saves the sites before each step.
func prepare(ctx context.Context, dir string) error {
	if err := os.Mkdir(scene(dir, 0), 0o700); err != nil {
		return err
	}
	for i, st := range story() {
		s := before(i)
		var err error
		if st.byHand != nil {
			err = st.byHand(filepath.Join(scene(dir, i), s.other()))
		}
		for path, c := range st.writes {
			err = errors.Join(err, c.write(filepath.Join(scene(dir, i), s.site, path)))
		}
		if err == nil {
			err = clone(ctx, scene(dir, i), scene(dir, i+1))
		}
		if err == nil {
			s, err = st.do(ctx, scene(dir, i+1), s, 1)
		}
		if err == nil {
			err = checkPromised(scene(dir, i+1), nil, s)
		}
		if err != nil {
			return fmt.Errorf("%s, without a fault: %w", st.name, err)
		}
	}
	return nil
}

// trace makes a step in its own process under strace, and returns the output of strace.
// The error tells how the process ended.
func trace(ctx context.Context, dir string, step int, args ...string) (seen string, err error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	log := dir + ".strace"
	args = append([]string{"-f", "-qq", "-s0", "-o", log, "-e", "trace=" + calls}, args...)
	cmd := exec.CommandContext(ctx, "strace", append(args, self, "-step", strconv.Itoa(step), "-dir", dir)...)
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", "GODEBUG=asyncpreemptoff=1") // fewer threads and signals to trace
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%w: %s", err, out)
	}
	data, rerr := os.ReadFile(log)
	if rerr != nil {
		return "", errors.Join(err, rerr)
	}
	return string(data), err
}

var called = regexp.MustCompile(`(?m)^(\d+) +(\w+)\(`)

// points lists the places where a fault can hit a step. strace counts the calls of each
// thread separately.
func points(ctx context.Context, dir string, step int) ([]point, error) {
	sites := filepath.Join(dir, "dry")
	if err := clone(ctx, scene(dir, step), sites); err != nil {
		return nil, err
	}
	seen, err := trace(ctx, sites, step)
	if err != nil {
		return nil, fmt.Errorf("%s, without a fault: %w", story()[step].name, err)
	}
	counts, most := map[string]int{}, map[string]int{}
	for _, m := range called.FindAllStringSubmatch(seen, -1) {
		counts[m[1]+m[2]]++
		most[m[2]] = max(most[m[2]], counts[m[1]+m[2]])
	}
	var all []point
	for call := range strings.SplitSeq(calls, ",") {
		for n := range most[call] {
			all = append(all, point{step: step, call: call, n: n + 1})
		}
	}
	return all, nil
}

// errNotMet means that a step made fewer calls than before, because its threads shared
// them differently.
var errNotMet = errors.New("the fault was not injected")

// suffer injects a fault into a step, starts the driver again, repeats the interrupted
// call, and checks every promise.
func suffer(ctx context.Context, scenes, name string, p point) (err error) {
	dir, disk, fault := filepath.Join(scenes, name), "", p.fault
	if fault == powerLoss { // it hits a whole file system
		disk, fault = scenes+"-"+name, kill
		if err := format(ctx, disk, p.kind); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, remove(context.WithoutCancel(ctx), disk)) }()
		dir = filepath.Join(disk, name)
	}
	defer func() {
		err = errors.Join(err, os.RemoveAll(dir), os.RemoveAll(dir+"-rest"), os.RemoveAll(dir+".strace"))
	}()
	if err := clone(ctx, scene(scenes, p.step), dir); err != nil {
		return err
	}
	was, err := marks(dir)
	if err != nil {
		return err
	}
	if disk != "" {
		if err := command(ctx, "sync", "--file-system", dir); err != nil {
			return err
		}
	}
	seen, failed := trace(ctx, dir, p.step, "-e", fmt.Sprintf("inject=%s:%s:when=%d", p.call, fault, p.n))
	killed := failed != nil && strings.Contains(seen, "+++ killed by SIGKILL +++")
	if !killed && !strings.Contains(seen, "(INJECTED)") {
		return errNotMet
	}
	if disk != "" {
		if err := cutPower(ctx, disk); err != nil {
			return err
		}
	}
	st, s := story()[p.step], before(p.step)
	after := st.promise(s, 1)
	// A failover may report that an error kept a volume from moving. The next failover
	// moves it.
	reported := st.moves && !killed
	if err := checkInterrupted(dir, s, after); err != nil && !reported {
		return fmt.Errorf("interrupted: %w", err)
	}
	if err := checkDisaster(ctx, dir, p.step); err != nil {
		return fmt.Errorf("forced failover without the old site: %w", err)
	}
	if failed != nil || reported {
		if after, err = st.do(ctx, dir, s, 2); err != nil {
			return fmt.Errorf("repeated: %w", err)
		}
	}
	return checkRecovered(ctx, dir, was, after)
}

// checkDisaster loses the active site during replication. At the other site, each volume
// must have its current content or the previous one. After a failover, each volume
// already has a replica there.
func checkDisaster(ctx context.Context, dir string, at int) error {
	if !story()[at].rounds || !story()[at-1].moves {
		return nil
	}
	is, was, rest := before(at), before(at-1), dir+"-rest"
	if err := errors.Join(clone(ctx, dir, rest), os.RemoveAll(filepath.Join(rest, is.site))); err != nil {
		return err
	}
	s, err := step{call: forced, moves: true}.do(ctx, rest, is, 2)
	if err != nil {
		return err
	}
	return checkFiles(filepath.Join(rest, s.site), is.files, was.files)
}

// checkRecovered checks that the sites hold everything that was promised, get in step,
// and can fail over.
func checkRecovered(ctx context.Context, dir string, was map[string]mark, s state) error {
	settle := step{name: "replicate", call: replicate, rounds: true}
	for _, st := range []step{{}, settle, {name: "planned failover", call: planned, moves: true}, settle} {
		var err error
		if st.call != nil {
			s, err = st.do(ctx, dir, s, 3)
		}
		if err == nil {
			err = checkPromised(dir, was, s)
		}
		if err == nil && st.rounds {
			err = checkInStep(dir, s)
		}
		if err != nil {
			return fmt.Errorf("%s afterwards: %w", st.name, err)
		}
	}
	return nil
}

func command(ctx context.Context, args ...string) error {
	out, err := exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", args[0], err, out)
	}
	return nil
}

// clone copies the sites from one directory to another.
func clone(ctx context.Context, from, to string) error {
	return errors.Join(os.RemoveAll(to), command(ctx, "cp", "-a", "--sparse=always", from, to))
}
