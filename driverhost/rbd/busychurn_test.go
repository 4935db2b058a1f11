//go:build ceph

package rbd_test

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost"
)

const (
	churnInterval  = 15 * time.Second
	scratchVolumes = 4 // how many exist at a time
)

// volumeChurn creates and deletes empty scratch volumes, and extends tracked ones. It waits for
// no operation, so a failover finds some of them unfinished.
type volumeChurn struct {
	lab      *busyLab
	random   *rand.Rand
	lastStep time.Time

	scratch    []string        // ids, oldest first
	uncopied   map[string]bool // the scratch volumes for which no recovery point was reported yet
	leftBehind map[string]bool // the uncopied ones that have missed a failover

	created, extended, deleted int
}

func newVolumeChurn(b *busyLab, seed uint64) *volumeChurn {
	return &volumeChurn{
		lab:        b,
		random:     rand.New(rand.NewPCG(seed, 1)),
		uncopied:   map[string]bool{},
		leftBehind: map[string]bool{},
	}
}

func (c *volumeChurn) stepIfDue() {
	if time.Since(c.lastStep) >= churnInterval {
		c.step()
	}
}

// step requests a deletion, a creation and an extension. It omits those whose volume is busy.
func (c *volumeChurn) step() {
	b := c.lab
	c.lastStep = time.Now()
	if len(c.scratch) == scratchVolumes {
		i := c.random.IntN(len(c.scratch))
		if !inOperation(c.healthyVolume(c.scratch[i])) {
			b.check(b.api.DeleteVolume(b.Context(), c.scratch[i]))
			c.scratch = slices.Delete(c.scratch, i, i+1)
			c.deleted++
		}
	}
	if len(c.scratch) < scratchVolumes {
		id := b.requestVolume("scratch")
		c.scratch = append(c.scratch, id)
		c.uncopied[id] = true
		c.created++
	}
	v := c.healthyVolume(b.tracked[c.random.IntN(len(b.tracked))].id)
	if !inOperation(v) {
		b.check(b.api.ExtendVolume(b.Context(), v.ID, v.Size+1))
		c.extended++
	}
}

// healthyVolume returns the record of a volume, and ends the test if an operation on it has failed.
func (c *volumeChurn) healthyVolume(id string) client.Volume {
	v, err := c.lab.api.Volume(c.lab.Context(), id)
	c.lab.check(err)
	if v.Status != "available" && !inOperation(v) {
		c.reportProblem(v)
		c.lab.FailNow()
	}
	return v
}

func (c *volumeChurn) reportProblem(v client.Volume) {
	problem, err := c.lab.api.VolumeProblem(c.lab.Context(), v.ID)
	c.lab.check(err)
	c.lab.Errorf("volume %s (%s) is %s: %s", v.ID, v.Name, v.Status, problem.Reason)
}

// verifyRecords checks after a failover that each volume is available, with the size of its image.
// Only a volume that was still in its first copy may be in error.
func (c *volumeChurn) verifyRecords() {
	b := c.lab
	b.awaitOperations()
	for v, err := range b.api.Volumes(b.Context()) {
		b.check(err)
		switch {
		case v.Status == "available":
			size, err := sizeOf(b.pools[b.active], driverhost.Volume{ID: v.ID})
			if err != nil || int64(size) != v.Size {
				b.Errorf("volume %s (%s): its image has %d GiB (%v), its record %d", v.ID, v.Name, size, err, v.Size)
			}
		case v.Status == "error" && c.uncopied[v.ID]:
			c.leftBehind[v.ID] = true
		default:
			c.reportProblem(v)
		}
	}
	c.scratch = slices.DeleteFunc(c.scratch, func(id string) bool { return c.leftBehind[id] })
	b.progressf("so far %d volumes created, %d extended, %d deleted, and %d left behind in their first copy",
		c.created, c.extended, c.deleted, len(c.leftBehind))
}
