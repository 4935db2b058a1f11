package file_test

import (
	"math/rand/v2"
	"os"
	"sync"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

const farOffset = 5 << 20

// verified returns a backend with the volume a and its snapshot s, and the request for a full pass.
// Both have data at block and at farOffset, so that each takes several calls.
func verified(t *testing.T) (*backend, *file.Driver, driverhost.VerifyRequest) {
	t.Helper()
	b := newBackend(t, secondary)
	d := b.open("n1", primary)
	use(t, primary, epoch(1), d)
	v := replicated("a")
	create(t, d, epoch(1), v)
	for i, offset := range []int64{block, 2 << 20, farOffset} {
		write(t, b.volume(primary, v.ID), offset, pattern(byte(i)))
	}
	snapshot := driverhost.Snapshot{ID: "s", SizeGiB: 1, Volume: v}
	must(t, failure(d.CreateSnapshot(t.Context(), driverhost.SnapshotRequest{Token: epoch(1), Snapshot: snapshot})))
	b.synced(d, secondary)
	return b, d, driverhost.VerifyRequest{
		Token: epoch(1), Volume: v, Target: secondary, Snapshots: []driverhost.Snapshot{snapshot}, Full: true, MaxBytes: 1,
	}
}

// verifyPass makes all calls of a pass, and sums up their results.
func verifyPass(t *testing.T, d *file.Driver, req driverhost.VerifyRequest) (total driverhost.VerifyResult, calls int) {
	t.Helper()
	for !total.Done {
		r, err := d.VerifyReplica(t.Context(), req)
		must(t, err)
		if !r.Done && r.Next <= req.Offset {
			t.Fatalf("the pass goes from %d to %d", req.Offset, r.Next)
		}
		req.Offset = r.Next
		total.Done = r.Done
		total.Allocated = r.Allocated
		total.Work += r.Work
		total.Repaired += r.Repaired
		total.Problem += r.Problem
		calls++
	}
	return total, calls
}

// rot changes bytes of a replica as a faulty disk does, without a new modification time.
func rot(t *testing.T, path string, offset int64, data []byte) {
	t.Helper()
	before, err := os.Stat(path)
	must(t, err)
	must(t, os.Chmod(path, 0o600))
	write(t, path, offset, data)
	must(t, os.Chmod(path, before.Mode()))
	must(t, os.Chtimes(path, before.ModTime(), before.ModTime()))
}

func TestVerificationFindsAndRepairsADifference(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]struct {
		file   string
		offset int64
		data   []byte
	}{
		"one byte":               {"volume-a", farOffset + 7, []byte{pattern(2)[7] ^ 1}},
		"one byte in a hole":     {"volume-a", gib - 1, []byte{1}},
		"a lost block":           {"volume-a", 2 << 20, make([]byte, block)},
		"one byte of a snapshot": {"snapshot-s", farOffset + 7, []byte{pattern(2)[7] ^ 1}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, d, req := verified(t)
			if total, calls := verifyPass(t, d, req); total.Problem != "" || calls < 4 || total.Work < 6*block || total.Allocated < 6*block {
				t.Fatalf("a sound replica has %+v in %d calls", total, calls)
			}
			must(t, d.Close()) // or a round might find the damage first
			replica := b.path(secondary, "replicas", damage.file)
			rot(t, replica, damage.offset, damage.data)
			damaged, err := os.Stat(replica)
			must(t, err)
			d = b.open("n2", primary)

			changes := req
			changes.Full = false
			for _, req := range []driverhost.VerifyRequest{req, changes} {
				if total, _ := verifyPass(t, d, req); total.Problem == "" || total.Repaired != 0 {
					t.Errorf("without a repair, a pass (full: %v) has %+v", req.Full, total)
				}
			}
			if now, err := os.Stat(replica); err != nil || !os.SameFile(now, damaged) {
				t.Errorf("the replica was replaced without consent: %v", err)
			}

			use(t, primary, epoch(1), d)
			req.Repair = true
			if total, _ := verifyPass(t, d, req); total.Problem != "" || total.Repaired == 0 {
				t.Errorf("the repair has %+v", total)
			}
			got := readBlock(t, replica, damage.offset/block)
			want := readBlock(t, b.volume(primary, "a"), damage.offset/block)
			if string(got) != string(want) {
				t.Error("the replica still differs")
			}
			if total, _ := verifyPass(t, d, changes); total.Problem != "" || total.Work != 0 {
				t.Errorf("after the repair, the changes have %+v", total)
			}
		})
	}
}

func TestVerificationRaisesNoFalseAlarmUnderWrites(t *testing.T) {
	t.Parallel()
	b, d, req := verified(t)
	req.Repair = true
	stop := make(chan struct{})
	var writer sync.WaitGroup
	writer.Go(func() {
		rng := rand.New(rand.NewPCG(1, 2))
		for {
			select {
			case <-stop:
				return
			default:
			}
			data := [][]byte{pattern(byte(rng.Int())), make([]byte, block)}[rng.IntN(2)]
			write(t, b.volume(primary, "a"), rng.Int64N(8)<<19+rng.Int64N(block), data)
		}
	})
	defer writer.Wait()
	defer close(stop)

	// Continue until replication has changed the replica several times.
	versions := map[int64]bool{}
	eventually(t, "five versions of the replica", func() bool {
		req.Full = !req.Full
		if total, _ := verifyPass(t, d, req); total.Problem != "" || total.Repaired != 0 {
			t.Fatalf("got %+v", total)
		}
		fi, err := os.Stat(b.replica(secondary, "a"))
		must(t, err)
		versions[fi.ModTime().UnixNano()] = true
		return len(versions) > 5
	})
}

func TestAnUnreachableReplicaIsAnErrorOfTheVerification(t *testing.T) {
	t.Parallel()
	b, d, req := verified(t)
	b.away(secondary)
	wantErr(t, failure(d.VerifyReplica(t.Context(), req)), driverhost.ErrTargetUnreachable)
}
