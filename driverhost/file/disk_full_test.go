//go:build root

package file_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// small puts the second site on its own file system of 16 MiB and 300 inodes.
func (b *backend) small() {
	b.t.Helper()
	must(b.t, os.MkdirAll(b.path(secondary), 0o700))
	must(b.t, unix.Mount("tmpfs", b.path(secondary), "tmpfs", 0, "size=16m,nr_inodes=300"))
	b.t.Cleanup(func() { must(b.t, unix.Unmount(b.path(secondary), unix.MNT_DETACH)) })
}

// fill uses up the space of the second site, and leaves the given number of bytes.
func (b *backend) fill(leave int64) {
	b.t.Helper()
	f, err := os.Create(b.path(secondary, "filler"))
	must(b.t, err)
	for n := b.free() - leave; n > 0 && err == nil; n -= block {
		_, err = f.Write(make([]byte, block))
	}
	if !errors.Is(err, syscall.ENOSPC) {
		must(b.t, err)
	}
	must(b.t, f.Close())
}

// crowd uses up the inodes of the second site with empty files.
func (b *backend) crowd() {
	b.t.Helper()
	var err error
	for err == nil {
		var f *os.File
		if f, err = os.CreateTemp(b.path(secondary), "crowd-"); err == nil {
			err = f.Close()
		}
	}
	wantFull(b.t, err)
}

func (b *backend) free() int64 {
	b.t.Helper()
	var stat unix.Statfs_t
	must(b.t, unix.Statfs(b.path(secondary), &stat))
	return int64(float64(stat.Bavail) * float64(stat.Bsize))
}

// fullBackend returns a backend with three volumes, and with their replicas on a target
// of 16 MiB.
func fullBackend(t *testing.T) (*backend, *file.Driver) {
	t.Helper()
	b := newBackend(t, secondary)
	b.small()
	d := b.quiet()
	for i, id := range []string{"v1", "v2", "v3"} {
		create(t, d, epoch(1), replicated(id))
		b.writeMiB(id, 0, int64(i+1), 1)
	}
	must(t, d.Round(t.Context(), primary, secondary, epoch(1)))
	return b, d
}

func wantFull(t testing.TB, err error) {
	t.Helper()
	if !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("got %v, want an error about missing space", err)
	}
}

// A deletion must reach a full target on which a committed delta lacks space, because the
// deletion frees that space.
func TestDeletionsMakeSpaceOnAFullTarget(t *testing.T) {
	t.Parallel()
	b, d := fullBackend(t)
	change := map[int64][]byte{}
	for i := range int64(2 * mib / block) {
		change[mib/block+i] = pattern(2)
	}
	must(t, file.WriteDelta(b.staged(".delta"), "volume-v1", gib, change))
	b.fill(mib)
	wantFull(t, d.Round(t.Context(), primary, secondary, epoch(1)))
	b.writeMiB("v1", 1, 2, 2) // the content of the committed delta
	must(t, d.DeleteVolume(t.Context(), driverhost.VolumeRequest{Token: epoch(1), Volume: replicated("v3")}))
	must(t, d.Round(t.Context(), primary, secondary, epoch(1)))
	missing(t, b.replica(secondary, "v3"))
	if !bytes.Equal(readBlock(t, b.replica(secondary, "v1"), 3*mib/block-1), pattern(2)) {
		t.Error("the driver did not apply the committed change")
	}
}

// A delta is committed only if the replica has the space for it. A volume that cannot be
// copied does not hold up the others, and a failover promotes its previous content.
func TestChangeIsCommittedOnlyWithItsSpace(t *testing.T) {
	t.Parallel()
	b, d := fullBackend(t)
	b.fill(3 * mib)
	b.writeMiB("v1", 1, 2, 2)
	b.writeMiB("v2", 0, 1, 3)
	before := b.free()
	wantFull(t, d.Round(t.Context(), primary, secondary, epoch(1)))
	b.nothingStaged(before)
	if !bytes.Equal(readBlock(t, b.replica(secondary, "v2"), 0), pattern(3)) {
		t.Error("the driver did not replicate a volume that needs no space")
	}
	b.away(primary)
	res, err := failover(t.Context(), d, epoch(2), secondary, replicated("v1"), replicated("v2"))
	noneFailed(t, res, err)
	if !bytes.Equal(readBlock(t, b.volume(secondary, "v1"), 0), pattern(1)) || readBlock(t, b.volume(secondary, "v1"), mib/block)[0] != 0 {
		t.Error("the promotion changed the volume")
	}
}

// A partial copy is removed, because it would keep a full target full.
func TestPartOfACopyIsRemoved(t *testing.T) {
	t.Parallel()
	b, d := fullBackend(t)
	create(t, d, epoch(1), replicated("v4"))
	b.writeMiB("v4", 0, 20, 4) // needs a first copy
	b.writeMiB("v1", 1, 20, 2) // needs a delta
	b.writeMiB("v2", 0, 1, 3)
	before := b.free()
	wantFull(t, d.Round(t.Context(), primary, secondary, epoch(1)))
	b.nothingStaged(before)
	if !bytes.Equal(readBlock(t, b.replica(secondary, "v2"), 0), pattern(3)) {
		t.Error("the driver did not replicate a volume that fits")
	}
}

// nothingStaged checks that the second site has no partial copies, and about as much free
// space as before.
func (b *backend) nothingStaged(before int64) {
	b.t.Helper()
	left, err := filepath.Glob(b.path(secondary, "staging", "*"))
	must(b.t, err)
	if len(left) != 0 {
		b.t.Errorf("leftover files: %q", left)
	}
	if after := b.free(); after < before-64<<10 {
		b.t.Errorf("the failed copy still uses %d bytes", before-after)
	}
}

// Tokens, journal lines, notes of deletions and records of rounds can be written even on
// a full file system.
func TestFullSiteStillTakesTokensAndJournalLines(t *testing.T) {
	t.Parallel()
	b, d := fullBackend(t)
	b.fill(0)
	b.writeMiB("v1", 1, 1, 2)
	wantFull(t, d.Round(t.Context(), primary, secondary, epoch(1)))
	stats, err := d.Stats(t.Context())
	must(t, err)
	if got := stats.Targets[0].Error; !strings.Contains(got, "no space") {
		t.Errorf("the target shows the error %q", got)
	}
	b.away(primary)
	for n := range uint64(4) {
		res, err := failover(t.Context(), d, driverhost.Token{Epoch: 2, Claim: 100 + n}, secondary, replicated("v1"), replicated("v2"), replicated("v3"))
		noneFailed(t, res, err)
	}
	use(t, secondary, driverhost.Token{Epoch: 2, Claim: 103}, d)
	b.fill(0)
	token := driverhost.Token{Epoch: 2, Claim: 104}
	for _, id := range []string{"v1", "v2"} {
		must(t, d.DeleteVolume(t.Context(), driverhost.VolumeRequest{Token: token, Volume: replicated(id)}))
		b.fill(0)
	}
	for _, e := range b.journal(secondary, "") {
		if e.Torn {
			t.Error("the journal has a torn line")
		}
	}
}

// Sites that mirror each other are full at the same time. A planned failover is possible
// there if the target has everything, and loses nothing if it has not.
func TestPlannedFailoverToAFullSite(t *testing.T) {
	t.Parallel()
	vs := []driverhost.Volume{replicated("v1"), replicated("v2"), replicated("v3")}
	t.Run("it has everything", func(t *testing.T) {
		b, d := fullBackend(t)
		b.fill(0)
		res, err := planned(t.Context(), d, epoch(2), primary, secondary, vs...)
		noneFailed(t, res, err)
	})
	t.Run("it lacks a write", func(t *testing.T) {
		b, d := fullBackend(t)
		b.fill(0)
		b.writeMiB("v1", 1, 1, 2)
		_, err := planned(t.Context(), d, epoch(2), primary, secondary, vs...)
		wantFull(t, err)
	})
}

// Other programs may use up the inodes of a file system that still has space. A failover
// must be possible there, and so must a deletion.
func TestG5_FailoverToASiteWithoutInodes(t *testing.T) {
	t.Parallel()
	b, d := fullBackend(t)
	b.crowd()
	b.away(primary)
	for n := range uint64(4) {
		res, err := failover(t.Context(), d, driverhost.Token{Epoch: 2, Claim: 100 + n}, secondary, replicated("v1"), replicated("v2"), replicated("v3"))
		noneFailed(t, res, err)
		b.crowd()
	}
	token := driverhost.Token{Epoch: 2, Claim: 103}
	use(t, secondary, token, d)
	b.crowd()
	must(t, d.DeleteVolume(t.Context(), driverhost.VolumeRequest{Token: token, Volume: replicated("v1")}))
}

// Renaming a file may need space, because the directory grows. Replicas become volumes
// even on a full target.
func TestReplicasArePromotedOnAFullTarget(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	b.smallBlocks()
	d := b.quiet()
	var vs []driverhost.Volume
	for i := range 1000 { // their names need more space than a token
		vs = append(vs, replicated(fmt.Sprintf("%060d", i)))
		must(t, os.WriteFile(b.replica(secondary, vs[i].ID), nil, 0o600))
		must(t, os.Truncate(b.replica(secondary, vs[i].ID), gib))
	}
	b.fill(0)
	b.away(primary)
	res, err := failover(t.Context(), d, epoch(2), secondary, vs...)
	noneFailed(t, res, err)
}

// smallBlocks puts the second site on an ext4 file system with blocks of 1 KiB.
func (b *backend) smallBlocks() {
	b.t.Helper()
	must(b.t, os.MkdirAll(b.path(secondary), 0o700))
	image := b.path(secondary) + ".img"
	must(b.t, os.WriteFile(image, make([]byte, 16*mib), 0o600))
	for _, args := range [][]string{{"mkfs.ext4", "-q", "-b", "1024", "-m", "0", image}, {"mount", "-o", "loop", image, b.path(secondary)}} {
		if out, err := exec.CommandContext(b.t.Context(), args[0], args[1:]...).CombinedOutput(); err != nil {
			b.t.Fatalf("%s: %v: %s", args[0], err, out)
		}
	}
	b.t.Cleanup(func() { must(b.t, unix.Unmount(b.path(secondary), unix.MNT_DETACH)) })
}

// On a full disk, the driver serves existing volumes, and Stats reports the problem. On a
// read-only disk, the driver serves no volume.
func TestFullAndReadOnlyFileSystems(t *testing.T) {
	t.Parallel()
	b := newBackend(t)
	must(t, os.MkdirAll(b.path(primary), 0o700))
	must(t, unix.Mount("tmpfs", b.path(primary), "tmpfs", 0, "size=256k"))
	t.Cleanup(func() { must(t, unix.Unmount(b.path(primary), unix.MNT_DETACH)) })
	d := b.open("n1", primary)
	create(t, d, epoch(1), driverhost.Volume{ID: "v1", SizeGiB: 1})
	tell := func() error {
		return d.FailoverCompleted(t.Context(), driverhost.FailoverCompletedRequest{Token: epoch(1), ActiveBackendID: primary})
	}
	says := func(part string) {
		t.Helper()
		if _, err := d.Stats(context.WithoutCancel(t.Context())); err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("Stats: %v", err)
		}
	}
	fill, err := os.Create(b.path(primary, "filler"))
	must(t, err)
	for err == nil {
		_, err = fill.Write(make([]byte, 4<<10))
	}
	must(t, fill.Close())
	must(t, tell())
	says("no space is left")
	must(t, os.Remove(fill.Name()))
	if _, err := d.Stats(t.Context()); err != nil {
		t.Error(err)
	}
	must(t, unix.Mount("", b.path(primary), "", unix.MS_REMOUNT|unix.MS_RDONLY, "size=256k"))
	if err := tell(); err == nil || !strings.Contains(err.Error(), "read-only") {
		t.Errorf("FailoverCompleted: %v", err)
	}
	says("read-only")
	must(t, unix.Mount("", b.path(primary), "", unix.MS_REMOUNT, "size=256k"))
	must(t, tell())
}

func TestAReturnWithoutCapacityChangesNothingAndIsForetold(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	b.small()
	p := newPointedIn(t, b)
	b.writeMiB("v1", 0, 3, 7)
	p.replicate()
	b.fill(2 * mib)

	atTarget := p.req
	atTarget.Site = secondary
	demands, err := p.d.EstimateReturn(t.Context(), atTarget)
	if err != nil || len(demands) != 1 || demands[0].Needed != mib || demands[0].Fits() {
		t.Errorf("got %+v, %v; want one block that does not fit", demands, err)
	}

	p.lose()
	wantFull(t, p.d.ReturnToPoint(t.Context(), p.req))
	p.wantFiles(0, secondary, "*", "kept-1.point")
	p.wantChanged(true, false)

	must(t, os.Remove(b.path(secondary, "filler")))
	must(t, p.d.ReturnToPoint(t.Context(), p.req))
	p.wantChanged(false, false)
}
