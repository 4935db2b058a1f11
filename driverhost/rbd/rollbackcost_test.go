//go:build ceph

package rbd_test

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
)

// A pattern repeats over the first objects of a volume. It has the first byte of each, or '.' for a hole.
type pattern string

// write writes the letters of the pattern, and leaves the other objects alone.
func (p pattern) write(i *ceph.Image) error {
	for object := range letterObjects {
		letter := p[object%len(p)]
		if letter == '.' {
			continue
		}
		if _, err := i.WriteAt(bytes.Repeat([]byte{letter}, 4096), int64(object)*objectSize); err != nil {
			return err
		}
	}
	return i.Flush()
}

func (p pattern) String() string { return strings.Repeat(string(p), letterObjects)[:letterObjects] }

// patternAtB reads a volume at site b. A primary image is read under its lock, because only then
// does librbd believe the object map.
func (d *drilled) patternAtB(v driverhost.Volume) string {
	var found []byte
	err := onAll(d.b, []driverhost.Volume{v}, func(i *ceph.Image) error {
		info, err := i.GetMirrorImageInfo()
		if err == nil && info.Primary {
			err = i.LockAcquire(ceph.LockModeExclusive)
		}
		for object := range int64(letterObjects) {
			found = append(found, letterAt(i, object))
		}
		return err
	})
	if err != nil {
		return err.Error()
	}
	return strings.ReplaceAll(string(found), "\x00", ".")
}

// createForSlowCopies creates volumes with snapshot mirroring, which the daemon copies one object at a time.
func (d *drilled) createForSlowCopies(all []driverhost.Volume) {
	d.Helper()
	d.create(d.driverWith("default", snapshotMode), d.token(), all)
	d.must(onAll(d.a, all, func(i *ceph.Image) error { return i.SetMetadata("conf_rbd_concurrent_management_ops", "1") }))
}

// replicate writes a pattern, and waits until its copy has ended.
func (d *drilled) replicate(all []driverhost.Volume, p pattern) {
	d.Helper()
	const key = "test.pattern" // rbd-mirror copies the metadata after the data
	d.must(onAll(d.a, all, p.write))
	d.must(onAll(d.a, all, func(i *ceph.Image) error { return i.SetMetadata(key, string(p)) }))
	d.must(onAll(d.a, all, takeMirrorSnapshot))
	d.eventually(10*time.Minute, string(p)+" has arrived", func() error {
		return openAll(ceph.OpenImageReadOnly, d.b, all, func(i *ceph.Image) error {
			got, err := i.GetMetadata(key)
			if err == nil && got != string(p) {
				return fmt.Errorf("%s has %s", i.GetName(), got)
			}
			return err
		})
	})
}

// killMirrorAt ends the mirror daemon of site b as soon as an object of each volume has a letter.
func (d *drilled) killMirrorAt(all []driverhost.Volume, object int64, letter byte) {
	d.Helper()
	d.must(openAll(ceph.OpenImageReadOnly, d.b, all, func(i *ceph.Image) error {
		end := time.Now().Add(2 * time.Minute)
		for letterAt(i, object) != letter {
			if time.Now().After(end) {
				return fmt.Errorf("the copy of %s has not begun", i.GetName())
			}
			time.Sleep(2 * time.Millisecond)
		}
		return nil
	}))
	d.control("kill b mirror")
}

// requestsAtB returns how many requests the OSD of site b has served.
func (d *drilled) requestsAtB() int {
	d.Helper()
	var counters struct {
		OSD struct {
			Op int `json:"op"`
		} `json:"osd"`
	}
	d.must(json.Unmarshal([]byte(d.toolAt("b", "ceph", "tell", "osd.0", "perf", "dump", "osd")), &counters))
	return counters.OSD.Op
}

func (d *drilled) imageIDAtB(v driverhost.Volume) (id string) {
	d.Helper()
	d.must(openAll(ceph.OpenImageReadOnly, d.b, []driverhost.Volume{v}, func(i *ceph.Image) (err error) {
		id, err = i.GetId()
		return err
	}))
	return id
}

func TestG17_RollbackCostsWhatHasChangedAndSurvivesBadObjectMaps(t *testing.T) {
	withEach(t, func(t *testing.T, driver program) {
		const thinGiB = 64
		d := newDrilled(t, driver)
		all := volumes(4)
		all[0].SizeGiB = thinGiB
		all[1].SizeGiB = thinGiB
		thin := all[0]
		snapshotted := all[1]
		mapless := all[2]
		flagged := all[3]
		d.createForSlowCopies(all)
		d.replicate(all, "AA..")
		d.replicate(all, "B.B.")

		// Z overwrites objects and adds some. In one volume, a user snapshot gets its data.
		d.must(onAll(d.a, all, pattern("Z").write))
		d.tool("rbd", "snap", "create", "volumes/volume-"+snapshotted.ID+"@partial")
		d.must(onAll(d.a, all, takeMirrorSnapshot))
		d.killMirrorAt(all, 7, 'Z')
		d.control("kill a")
		defer d.control("start a")
		for _, v := range all {
			if got := d.patternAtB(v); !strings.Contains(got, "B") {
				t.Fatalf("the copy was not interrupted: the replica holds %s", got)
			}
		}

		// One image loses its map. The other forgets its marks, and Ceph flags its fast-diff data as invalid.
		d.must(d.b.Delete(cls.ObjectMapName(d.imageIDAtB(mapless), cls.Head)))
		id := d.imageIDAtB(flagged)
		d.must(native.Write(d.b, cls.ObjectMapName(id, cls.Head), nil, cls.SetObjectStates(0, letterObjects, cls.ObjectAbsent)))
		const fastDiffInvalid = 2
		flagAndMask := binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, fastDiffInvalid), fastDiffInvalid)
		d.must(native.Write(d.b, cls.Header(id), nil, cls.Call{Class: "rbd", Method: "set_flags", Input: flagAndMask}))

		before := d.requestsAtB()
		req := driverhost.FailoverRequest{Token: d.token(), ID: uuid.NewString(), From: "default", Target: target, Volumes: all}
		result, err := d.driver.Failover(d.leased(), req)
		d.must(err)
		requests := d.requestsAtB() - before
		t.Logf("%d requests", requests)
		if objects := thinGiB << 30 / objectSize; requests > objects/2 {
			t.Errorf("the failover has sent %d requests; each thin volume has room for %d objects", requests, objects)
		}
		for _, r := range result.Volumes {
			if r.Failed {
				t.Errorf("volume %s: %s", r.VolumeID, r.Error)
			}
		}

		for name, tc := range map[string]struct {
			volume driverhost.Volume
			want   pattern
		}{"thin": {thin, "BAB."}, "snapshotted": {snapshotted, "AA.."}, "mapless": {mapless, "BAB."}, "flagged": {flagged, "BAB."}} {
			if got := d.patternAtB(tc.volume); got != tc.want.String() {
				t.Errorf("the %s volume holds\n%s, want\n%s", name, got, tc.want)
			}
		}
		for _, v := range []driverhost.Volume{thin, snapshotted} {
			m, err := native.Reader(d.b).ObjectMap(d.imageIDAtB(v), cls.Head)
			if err != nil || !m.Valid() {
				t.Errorf("volume %s has no valid object map after the rollback: %v", v.ID, err)
			}
		}
	})
}

// BenchmarkThinRollback fails if the rollback of a thin volume of 1 TiB takes more than twice as long as
// that of a volume of 1 GiB. Both have the same data, and their copies are interrupted at the same object.
func BenchmarkThinRollback(b *testing.B) {
	const (
		rounds  = 5
		changed = 100 // objects
	)
	sizes := []int64{1, 1024}
	d := newDrilled(b, oursWithSnapshots)
	driver := d.driverWith(target, snapshotMode)
	times := map[int64][]time.Duration{}
	for b.Loop() {
		all := volumes(rounds * len(sizes))
		for i := range all {
			all[i].SizeGiB = sizes[i%len(sizes)]
		}
		d.createForSlowCopies(all)
		d.replicate(all, "A")

		for i, v := range all {
			one := all[i : i+1]
			d.must(onAll(d.a, one, pattern("Z").write))
			d.must(onAll(d.a, one, takeMirrorSnapshot))
			d.killMirrorAt(one, changed-1, 'Z')
			written := strings.Count(d.patternAtB(v), "Z")

			took, err := driver.TimeRollback(d.leased(), target, "volume-"+v.ID)
			d.must(err)
			if got := d.patternAtB(v); got != pattern("A").String() {
				b.Fatalf("after the rollback, the volume holds %s", got)
			}
			b.Logf("%d GiB, %d changed objects: %v", v.SizeGiB, written, took)
			times[v.SizeGiB] = append(times[v.SizeGiB], took)
			d.control("mirror b")
		}
	}

	var median []time.Duration
	for _, size := range sizes {
		middle := medianOf(times[size])
		b.ReportMetric(middle.Seconds()*1000, fmt.Sprintf("%dGiB-ms", size))
		median = append(median, middle)
	}
	if median[1] > 2*median[0] {
		b.Errorf("the rollback takes %v for 1 TiB, and %v for 1 GiB", median[1], median[0])
	}
}
