//go:build ceph

package rbd_test

import (
	"fmt"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost/rbd"
)

// checkVerification has the sampled replicas verified under load, and then one with a planted
// difference. The other replicas are verified at the default schedule.
func (p *busyPool) checkVerification() {
	p.awaitVerified(p.sampled)

	// No client writes behind the first ring, so only a repair removes this byte.
	victim := p.sampled[p.random.IntN(len(p.sampled))]
	p.rotation.spare(victim)
	defer func() { p.rotation.spared = nil }()
	offset := uint64(recordsPerObject*recordSize + p.random.IntN(windowSize))
	replicas := p.pools[p.standby]
	image, err := ceph.OpenImageReadOnly(replicas, victim.imageName(), ceph.NoSnapshot)
	p.check(err)
	defer image.Close()
	info, err := image.Stat()
	p.check(err)
	repairsBefore := p.verification().Repairs
	p.check(replicas.Write(fmt.Sprintf("%s.%016x", info.Block_name_prefix, 0), []byte("!"), offset))
	p.planted++

	p.awaitVerified([]*trackedVolume{victim})
	got := []byte{0}
	_, err = image.ReadAt(got, int64(offset))
	p.check(err)
	if repairs := p.verification().Repairs; got[0] != 0 || repairs == repairsBefore {
		p.Fatalf("volume %s: planted byte %d is %q after a verification and %d repairs", victim.id, offset, got, repairs-repairsBefore)
	}
}

// awaitVerified requests a full comparison of some replicas, and waits until each is found equal.
func (p *busyPool) awaitVerified(all []*trackedVolume) {
	points := p.reportedRecoveryPoints()
	requested := time.Now()
	var ids []string
	for _, v := range all {
		ids = append(ids, v.id)
	}
	p.check(p.api.StartVerification(p.Context(), clusterName, client.VerificationRequest{Volumes: ids}))

	p.await("replicas verified", func() (left int, example string) {
		p.keepBusy()
		status := p.verification()
		protection, err := p.api.WholeProtection(p.Context(), client.ProtectionQuery{Cluster: clusterName, All: true}, time.Second)
		p.check(err)
		isVerified := map[string]bool{}
		for _, v := range protection.Volumes {
			isVerified[v.ID] = v.Verification == "verified" && !v.VerifiedAt.Before(requested.Truncate(time.Second))
		}
		for _, id := range ids {
			if !isVerified[id] {
				left++
			}
		}
		// A finding about any other volume must not last either.
		return max(left, status.Requested, status.Differing), fmt.Sprintf("%d repairs, problems %+v", status.Repairs, status.Problems)
	})
	for _, v := range all {
		v.verified = v.history().countBefore(points[v.id])
	}
}

// verification returns the cluster's results. Journal mirroring damages nothing, so there it ends the
// test on any finding, and on any repair but those of the planted bytes.
func (p *busyPool) verification() client.Verification {
	status, err := p.api.Verification(p.Context(), clusterName, "")
	p.check(err)
	if p.mode == rbd.Journal && (status.Differing > 0 || status.ChangedSnapshotCount > 0 || status.Repairs > p.planted) {
		p.Fatalf("false alarm after %d planted bytes: %+v", p.planted, status)
	}
	return status
}
