package file_test

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
	"github.com/lockstep-storage/lockstep/driverhost/internal/testkit"
)

// crashDir is the environment variable that names the directory of the sites for a
// process that will be killed.
const crashDir = "LOCKSTEP_FILE_TEST_SITES"

// crashBlocks is the number of blocks that each generation of data changes.
const crashBlocks = 64

func TestMain(m *testing.M) {
	if dir := os.Getenv(crashDir); dir != "" {
		fmt.Fprintln(os.Stderr, replicateUntilKilled(context.Background(), dir))
		os.Exit(1)
	}
	if err := obeyModes(); err != nil {
		fmt.Fprintln(os.Stderr, "give up root's right to ignore file modes:", err)
		os.Exit(1)
	}
	os.Exit(testkit.RunInParallel(m, 6))
}

// obeyModes restarts a test binary that runs as root, without the capability to ignore
// file modes. Modes then restrict the tests as they restrict the service's user.
func obeyModes() error {
	runtime.LockOSThread() // capabilities belong to a thread until it executes the binary again
	defer runtime.UnlockOSThread()
	overrides, err := unix.PrctlRetInt(unix.PR_CAPBSET_READ, unix.CAP_DAC_OVERRIDE, 0, 0, 0)
	if err != nil || overrides == 0 || os.Geteuid() != 0 {
		return err
	}
	if err := unix.Prctl(unix.PR_CAPBSET_DROP, unix.CAP_DAC_OVERRIDE, 0, 0, 0); err != nil {
		return err
	}
	return unix.Exec("/proc/self/exe", os.Args, os.Environ())
}

func crashConfig(dir string) file.Config {
	cfg := file.DefaultConfig()
	cfg.BlockSize = block
	cfg.Sites = map[string]string{primary: dir + "/a", secondary: dir + "/b"}
	return cfg
}

// replicateUntilKilled writes one generation of data after another to all blocks, and
// replicates each in its own round. It reports each generation first.
func replicateUntilKilled(ctx context.Context, dir string) error {
	d, err := file.Open(ctx, crashConfig(dir), driverhost.OpenRequest{Node: "node1", ActiveBackendID: primary})
	if err != nil {
		return err
	}
	if err := d.Close(); err != nil { // no other rounds may run, because they would see half a generation
		return err
	}
	up, err := d.CreateVolume(ctx, driverhost.VolumeRequest{Token: epoch(1), Volume: replicated("v1")})
	if err != nil {
		return err
	}
	f, err := os.OpenFile(*up.ProviderLocation, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	for generation := 1; ; generation++ {
		if _, err := f.WriteAt(bytes.Repeat(pattern(byte(generation)), crashBlocks), 0); err != nil {
			return err
		}
		fmt.Println(generation)
		if err := d.Round(ctx, primary, secondary, epoch(1)); err != nil {
			return err
		}
	}
}

// A process is killed somewhere in a round. A promotion then gives one whole generation:
// that of the round, or the previous one.
func TestKilledWhileReplicating(t *testing.T) {
	t.Parallel()
	kills := 10
	if testing.Short() {
		kills = 2
	}
	for kill := range kills {
		t.Run(fmt.Sprint(kill), func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			last := killWhenReplicating(t, dir, kill+2)
			b := &backend{t: t, cfg: crashConfig(dir)}
			b.cfg.LastSyncTimeout = 0
			d := b.open("node2", secondary)
			res, err := failover(t.Context(), d, epoch(2), secondary, replicated("v1"))
			noneFailed(t, res, err)
			first := readBlock(t, b.volume(secondary, "v1"), 0)
			for i := range int64(crashBlocks) {
				if !bytes.Equal(readBlock(t, b.volume(secondary, "v1"), i), first) {
					t.Fatalf("block %d and block 0 are from different generations", i)
				}
			}
			if now, before := pattern(byte(last)), pattern(byte(last-1)); !bytes.Equal(first, now) && !bytes.Equal(first, before) {
				t.Errorf("the volume is neither from generation %d nor from the previous one", last)
			}
		})
	}
}

// killWhenReplicating starts a process, and kills it during or after the given round. It
// returns the last round that the process began.
func killWhenReplicating(t *testing.T, dir string, round int) int {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	cmd.Env = append(os.Environ(), crashDir+"="+dir)
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	last := 0
	for lines := bufio.NewScanner(out); lines.Scan(); {
		last, err = strconv.Atoi(lines.Text())
		must(t, err)
		if last == round {
			must(t, cmd.Process.Kill())
		}
	}
	if err := cmd.Wait(); err == nil || last < round {
		t.Fatalf("the process ended on its own in round %d: %v", last, err)
	}
	return last
}

// A round was killed while it copied. Its partial copies must not take up space at a site
// that becomes active.
func TestPromotionDropsUnfinishedCopies(t *testing.T) {
	t.Parallel()
	b, d, vs := replicatedBackend(t)
	b.away(primary)
	must(t, os.WriteFile(b.staged(".delta.X.tmp"), pattern(1), 0o600))
	res, err := failover(t.Context(), d, epoch(2), secondary, vs...)
	noneFailed(t, res, err)
	missing(t, b.staged(".delta.X.tmp"))
}
