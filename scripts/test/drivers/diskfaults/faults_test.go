//go:build diskfaults

package diskfaults_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"testing"
)

// inShort is how many faults the short run injects on each file system.
const inShort = 50

var (
	stepFlag = flag.Int("step", -1, "run only this step of the story, in -dir")
	dirFlag  = flag.String("dir", "", "directory of the step")
)

// TestMain lets the test binary run as the process that a fault hits.
func TestMain(m *testing.M) {
	flag.Parse()
	if *stepFlag < 0 {
		os.Exit(m.Run())
	}
	if err := play(context.Background(), *dirFlag, *stepFlag); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// play makes a step in the process that a fault hits. It makes all calls from one thread,
// so that strace counts them the same way every time.
func play(ctx context.Context, dir string, step int) error {
	runtime.LockOSThread()
	_, err := story()[step].do(ctx, dir, before(step), 1)
	return err
}

// TestFaults injects the faults on ext4 and on XFS, if this machine can mount images.
func TestFaults(t *testing.T) {
	dir, mounted := t.TempDir(), false
	for _, kind := range []string{"ext4", "xfs"} {
		at := filepath.Join(dir, kind)
		if err := format(t.Context(), at, kind); err != nil {
			t.Logf("no %s here: %v", kind, err)
			continue
		}
		mounted = true
		t.Run(kind, func(t *testing.T) { injectAll(t, at, kind) })
		if err := remove(t.Context(), at); err != nil {
			t.Error(err)
		}
	}
	if !mounted {
		t.Run("directory", func(t *testing.T) { injectAll(t, dir, "") })
	}
}

// injectAll injects each fault into a process of its own. The short run takes a sample.
// Only a file system of a known kind can lose its power.
func injectAll(t *testing.T, dir, kind string) {
	t.Helper()
	all, err := plan(t.Context(), dir, kind)
	if err != nil {
		t.Fatal(err)
	}
	every := 1
	if testing.Short() {
		every = (len(all)-1)/inShort + 1
	}
	var met atomic.Int64
	t.Cleanup(func() {
		t.Logf("%d faults hit", met.Load())
		if met.Load() == 0 {
			t.Error("strace has injected no fault")
		}
	})
	for i := 0; i < len(all); i += every {
		t.Run(all[i].String(), func(t *testing.T) {
			t.Parallel()
			err := suffer(t.Context(), dir, fmt.Sprintf("fault-%d", i), all[i])
			if errors.Is(err, errNotMet) {
				return
			}
			met.Add(1)
			if err != nil {
				t.Error(err)
			}
		})
	}
}

// plan lists all faults, kills first.
func plan(ctx context.Context, dir, kind string) (all []point, err error) {
	if err := prepare(ctx, dir); err != nil {
		return nil, err
	}
	var places []point
	for i := range story() {
		some, err := points(ctx, dir, i)
		if err != nil {
			return nil, err
		}
		places = append(places, some...)
	}
	faults := []string{kill, "error=ENOSPC", "error=EIO"}
	if kind != "" {
		faults = append(faults, powerLoss)
	}
	for _, fault := range faults {
		for _, p := range places {
			p.fault, p.kind = fault, kind
			all = append(all, p)
		}
	}
	return all, nil
}
