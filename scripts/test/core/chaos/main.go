// Command chaos injects many kinds of faults into a deployment of real processes on this
// machine while clients use it. Then it repairs everything and checks that no guarantee
// was violated. A seed determines which faults happen, and when. It exits with 0 if every
// guarantee held, 1 if one did not, and 2 if the options are invalid.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/lab"
)

func main() { os.Exit(run()) }

// flags are the values of the command line.
type flags struct {
	binary, dir, kinds, scenarios, output, recheck string
	duration                                       time.Duration
	seed                                           int64
	nodes, slow                                    int
	keep, verbose, far                             bool
}

func parse() (f flags, err error) {
	flag.StringVar(&f.binary, "bin", "bin/lockstep", "the lockstep to break")
	flag.StringVar(&f.dir, "dir", "", "empty directory for everything (default: a new one, removed after a good run)")
	flag.BoolVar(&f.keep, "keep", false, "do not remove the directory after a good run")
	flag.DurationVar(&f.duration, "duration", 2*time.Minute, "how long to inject random faults; 0s omits them")
	flag.IntVar(&f.slow, "slow", 2, "rounds at the end, with the default timing, in which stalls, slow disks and delays may fail nothing")
	flag.Int64Var(&f.seed, "seed", 0, "seed of the random faults (default: a new one each time)")
	flag.IntVar(&f.nodes, "nodes", 5, "agents, 3 to 9")
	flag.StringVar(&f.kinds, "faults", "all", "kinds of random faults, separated by commas: "+kinds())
	flag.StringVar(&f.scenarios, "scenario", "all", "scenarios to run first: all, none, or names separated by commas: "+names())
	flag.StringVar(&f.output, "o", "text", "output format: text or json")
	flag.StringVar(&f.recheck, "recheck", "", "check the evidence that an earlier run left in this directory, without a new run")
	flag.BoolVar(&f.far, "far", false, "put 150 ms, jitter and 1 % loss between the nodes, and give them the default timing")
	flag.BoolVar(&f.verbose, "v", false, "print every fault")
	flag.Parse()
	switch {
	case flag.NArg() > 0:
		return f, fmt.Errorf("unexpected argument %q", flag.Arg(0))
	case f.output != "text" && f.output != "json":
		return f, fmt.Errorf("-o: got %q, want text or json", f.output)
	}
	if f.seed == 0 {
		f.seed = time.Now().UnixNano() % 1e9
	}
	return f, nil
}

func kinds() string {
	var all []string
	for _, k := range Kinds() {
		all = append(all, string(k))
	}
	return strings.Join(all, ", ")
}

func names() string {
	var all []string
	for _, s := range Scenarios() {
		all = append(all, s.Name)
	}
	return strings.Join(all, ", ")
}

// options validates the flags.
func (f flags) options() (o Options, err error) {
	o = Options{Nodes: f.nodes, Duration: f.duration, Slow: f.slow, Seed: f.seed, Verbose: f.verbose, Far: f.far}
	if o.Kinds, err = ParseKinds(f.kinds); err != nil {
		return o, err
	}
	if o.Scenarios, err = ParseScenarios(f.scenarios); err != nil {
		return o, err
	}
	path, err := exec.LookPath(f.binary)
	if err != nil {
		return o, fmt.Errorf("-bin: %w (make build builds it)", err)
	}
	if o.Binary, err = filepath.Abs(path); err != nil {
		return o, err
	}
	return o, o.Validate()
}

func run() int {
	f, err := parse()
	if err != nil {
		return refuse(err)
	}
	if f.recheck != "" {
		return recheck(f)
	}
	options, err := f.options()
	if err != nil {
		return refuse(err)
	}
	if done, code, err := lab.Enter(); err != nil {
		return refuse(err)
	} else if done {
		return code
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if options.Dir, err = devcluster.EmptyDir(f.dir); err != nil {
		return refuse(err)
	}
	out := os.Stdout
	if f.output == "json" {
		out = os.Stderr
	}
	report, err := Run(ctx, options, out)
	if err != nil {
		fmt.Fprintf(os.Stderr, "chaos: %v\nEverything is kept in %s.\n", err, options.Dir)
		return 1
	}
	show(f, report)
	if !report.Good() {
		fmt.Fprintf(out, "\nEverything is kept in %s.\nCheck it again: %s -recheck %s\nReplay:         %s -seed %d -duration %v -slow %d -nodes %d -faults %s -scenario %s -far=%t\nchaos: FAILED\n",
			options.Dir, os.Args[0], options.Dir, os.Args[0], f.seed, f.duration, f.slow, f.nodes, f.kinds, f.scenarios, f.far)
		return 1
	}
	return f.tidy(options.Dir, out)
}

// tidy removes the directory of a successful run.
func (f flags) tidy(dir string, out *os.File) int {
	if f.keep || f.dir != "" {
		fmt.Fprintf(out, "\nEverything is kept in %s.\n", dir)
	} else if err := os.RemoveAll(dir); err != nil {
		fmt.Fprintln(os.Stderr, "chaos:", err)
		return 1
	}
	fmt.Fprintf(out, "\nchaos: OK (seed %d)\n", f.seed)
	return 0
}

func refuse(err error) int {
	fmt.Fprintln(os.Stderr, "chaos:", err)
	return 2
}

func recheck(f flags) int {
	report, err := Recheck(f.recheck)
	if err != nil {
		return refuse(err)
	}
	show(f, report)
	if !report.Good() {
		return 1
	}
	return 0
}

func show(f flags, r *Report) {
	if f.output == "text" {
		r.Print(os.Stdout)
		return
	}
	content, err := json.MarshalIndent(r, "", " ")
	if err != nil {
		fmt.Fprintln(os.Stderr, "chaos:", err)
		return
	}
	fmt.Println(string(content))
}
