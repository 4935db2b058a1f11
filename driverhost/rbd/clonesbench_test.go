//go:build ceph

package rbd_test

import (
	"slices"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// BenchmarkVolumeFromImage fails if a volume from an image of 1 GiB takes more time or space than
// with RBDDriver. The drivers take turns, so that both see the same load.
func BenchmarkVolumeFromImage(b *testing.B) {
	c := newCloneLab(b, cinderAlone())
	names := []string{"RBDDriver", "ours"}
	drivers := []imageDriver{c.d}
	c.use(ours)
	drivers = append(drivers, c.d)
	req := c.glanceImage(1 << 30)

	var times [2][]time.Duration
	var stored [2]uint64
	for b.Loop() {
		for i, d := range drivers {
			req.Token = c.token()
			req.Volume = plainVolume()
			begin := time.Now()
			c.must(d.CloneImage(driverhost.WithFirstTry(c.leased(), true), req))
			times[i] = append(times[i], time.Since(begin))

			c.want[req.Volume.ID] = c.want[req.Image.ID]
			c.inspect(req.Volume)
			stored[i] = max(stored[i], c.ownBytes(req.Volume))
			c.deleteVolumes(req.Volume)
		}
	}
	c.deleteGlanceImage(req)

	var median [2]time.Duration
	for i, name := range names {
		slices.Sort(times[i])
		median[i] = times[i][len(times[i])/2]
		b.ReportMetric(median[i].Seconds()*1000, name+"-ms")
		b.ReportMetric(float64(stored[i]), name+"-bytes")
	}
	if median[1] > median[0] || stored[1] > stored[0] {
		b.Errorf("ours takes %v and %d bytes, RBDDriver %v and %d bytes", median[1], stored[1], median[0], stored[0])
	}
}

// ownBytes returns how much data a volume stores apart from its parent.
func (c *cloneLab) ownBytes(v driverhost.Volume) (total uint64) {
	add := func(_, length uint64, _ int, _ any) int {
		total += length
		return 0
	}
	c.must(nil, onAll(c.pool, []driverhost.Volume{v}, func(i *ceph.Image) error {
		return i.DiffIterate(ceph.DiffIterateConfig{Length: uint64(v.SizeGiB) << 30, IncludeParent: ceph.ExcludeParent, Callback: add})
	}))
	return total
}
