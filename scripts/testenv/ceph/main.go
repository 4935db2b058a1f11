// Command ceph starts two small Ceph clusters on this machine, which mirror their RBD
// images to each other, and runs a command with them. Everything that it starts ends with
// it, even if it is killed.
//
//	go run ./scripts/testenv/ceph go test -tags=ceph,pacific ./driverhost/rbd
//
// The command finds the folder of the clusters in LOCKSTEP_CEPH. The sites are a and b:
//
//	a/ceph.conf           for daemons and clients
//	a/lockstep.keyring    key of the user lockstep, which may use the pool volumes
//	a/admin.keyring       key of the user admin
//	control               a Unix socket: "kill a" ends all daemons of a site with SIGKILL,
//	                      "start a" starts them again, "replace a" starts an empty cluster
//	                      without a peer, and "mirror a" starts a new rbd-mirror;
//	                      "stop a osd", "continue a osd" and "kill a mirror" signal one
//	                      daemon; the answer is "ok" or an error
//
// The clusters use short intervals, so that tests finish sooner. That hides costs such as the
// monitor's commit interval of one second; -default-timings restores them.
//
// It replaces a mirror daemon that hangs. Without a command, the clusters run until an
// interrupt. If they do not start, it shows the Ceph command that failed, its output, and the
// end of the log of each daemon that has ended.
package main

import (
	"context"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// options are the settings that both sites share.
type options struct {
	address        netip.Addr // where the daemons listen
	defaultTimings bool       // omits the short intervals of ceph.conf
}

func main() { os.Exit(run()) }

func run() int {
	dir := flag.String("dir", "", "empty folder for everything (default: a new one, removed at the end)")
	var opts options
	flag.TextVar(&opts.address, "address", netip.MustParseAddr("127.0.0.1"), "IPv4 address of this machine at which the daemons listen")
	flag.BoolVar(&opts.defaultTimings, "default-timings", false, "keep Ceph's default intervals and timeouts, as a production cluster does")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	place, err := devcluster.EmptyDir(*dir)
	if err == nil {
		err = serve(ctx, place, opts, flag.Args())
	}
	if *dir == "" {
		_ = os.RemoveAll(place)
	}
	failed, ran := err.(*exec.ExitError) //nolint:errorlint // one of Ceph's own commands fails with a wrapped error, which must be shown
	switch {
	case ran && failed.ExitCode() > 0:
		return failed.ExitCode()
	case err != nil:
		fmt.Fprintln(os.Stderr, "ceph:", err)
		return 1
	}
	return 0
}

// serve runs the clusters until the command has ended.
func serve(ctx context.Context, dir string, opts options, command []string) error {
	begin := time.Now()
	pair, err := startPair(ctx, dir, opts)
	if err != nil {
		return fmt.Errorf("the clusters do not start (-dir keeps their logs):\n%w", err)
	}
	defer pair.kill()
	version, err := pair.a.run(ctx, "ceph-mon", "--version")
	if err != nil {
		return err
	}
	fmt.Printf("%stwo Ceph clusters mirror each other in %s after %.1f s\n", version, dir, time.Since(begin).Seconds())
	listener, err := pair.control(ctx, filepath.Join(dir, "control"))
	if err != nil {
		return err
	}
	defer func() { _ = listener.Close() }()
	tended, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	for _, s := range []*site{pair.a, pair.b} {
		wg.Go(func() { pair.tend(tended, s) })
	}
	if len(command) == 0 {
		<-ctx.Done()
		return nil
	}
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Env = append(os.Environ(), "LOCKSTEP_CEPH="+dir)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = 10 * time.Second
	err = cmd.Run()
	if deaths := pair.deaths(); deaths != nil {
		fmt.Fprintln(os.Stderr, "ceph:", deaths)
	}
	return err
}
