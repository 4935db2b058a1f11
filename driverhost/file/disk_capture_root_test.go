//go:build root

package file_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func (b *backend) run(program string, args ...string) {
	b.t.Helper()
	if out, err := exec.CommandContext(b.t.Context(), program, args...).CombinedOutput(); err != nil {
		b.t.Fatalf("%s: %v: %s", program, err, out)
	}
}

// withReflinks puts the primary site on XFS.
func (b *backend) withReflinks() {
	b.t.Helper()
	image := b.path(primary) + ".img"
	must(b.t, os.MkdirAll(b.path(primary), 0o700))
	must(b.t, os.WriteFile(image, nil, 0o600))
	must(b.t, os.Truncate(image, 320<<20))
	b.run("mkfs.xfs", "-q", "-m", "reflink=1", image)
	b.run("mount", "-o", "loop", image, b.path(primary))
	mounted := b.path(primary)
	b.t.Cleanup(func() { must(b.t, unix.Unmount(mounted, unix.MNT_DETACH)) })
}

func TestG17_ReflinksCopyAVolumeThatNeverPauses(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	b.withReflinks()
	d, db := withDatabase(t, b)
	for _, kind := range []string{"first replica", "first replica", "snapshot", "clone", "backup", "upload"} { // the second updates
		before := db.commits
		path, err := copiers()[kind](db.during(endlessly), b, d)
		must(t, err)
		if got := committedIn(t, path); got < before {
			t.Errorf("%s: got commit %d, want at least %d", kind, got, before)
		}
	}
	if left, err := os.ReadDir(b.path(primary, "staging")); err != nil || len(left) > 0 {
		t.Errorf("leftover files: %v, %v", left, err)
	}
}

func TestImmutableReplicaCondemnsNoOther(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	b.withReflinks()
	b.cfg.Sites = map[string]string{primary: b.path(secondary), secondary: b.path(primary)} // XFS has the attribute
	d := b.open("a", primary)
	for _, id := range []string{"bad", "good"} {
		create(t, d, epoch(1), replicated(id))
	}
	b.synced(d, secondary)
	b.run("chattr", "+i", b.replica(secondary, "bad"))

	awaitFault := func(what string) {
		t.Helper()
		since := time.Now()
		var stats driverhost.Stats
		eventually(t, "a round fails to "+what, func() bool {
			stats, _ = d.Stats(t.Context())
			return stats.Replicated("good", secondary, since) && strings.Contains(stats.Targets[0].Error, what)
		})
		if link := stats.Targets[0]; !link.Healthy || link.Unhealthy != 1 || stats.Replicas[0].State != driverhost.ReplicaBroken {
			t.Errorf("got %+v on %+v", stats.Replicas, link)
		}
	}
	write(t, b.volume(primary, "bad"), 0, pattern(1))
	awaitFault("replicate volume-bad")
	must(t, d.DeleteVolume(t.Context(), driverhost.VolumeRequest{Token: epoch(1), Volume: replicated("bad")}))
	awaitFault("delete the replica")

	b.run("chattr", "-i", b.replica(secondary, "bad"))
	eventually(t, "the replica is deleted", func() bool { return os.IsNotExist(failure(os.Stat(b.replica(secondary, "bad")))) })
}
