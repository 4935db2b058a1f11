package apitest

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// OfferDisks lets [ClusterAA] replicate Nova's disks. Zone az1 is at its primary, and az2 at its targets.
func (n *Node) OfferDisks(t *testing.T) {
	t.Helper()
	n.Upgraded(t)
	n.Report(t, ClusterAA, fsm.Abilities{
		Disks: true, Drill: true,
		ComputeHosts: []fsm.KeyValue{{Key: fsm.DefaultBackendID, Value: "az1"}, {Key: "site-b", Value: "az2"}, {Key: "site-c", Value: "az2"}},
	})
}

// RecordDisks records disks of 2 GiB for an instance. Their ids and names are its id with the given suffixes.
func (n *Node) RecordDisks(t *testing.T, owner fsm.DiskOwner, suffixes ...string) {
	t.Helper()
	cl, _ := n.Known().Cluster(ClusterAA)
	cmd := fsm.RecordDisks{Host: "vol1@aa", Epoch: cl.Epoch, Owner: owner}
	for _, suffix := range suffixes {
		disk := fsm.FoundDisk{ID: owner.ID + suffix, Name: owner.ID + suffix, Size: 2}
		disk.Replicated = owner.Stage == fsm.DisksCopying || owner.Stage == fsm.DisksReplicated
		if !disk.Replicated {
			disk.SharedBytes = 1 << 30
		}
		cmd.Disks = append(cmd.Disks, disk)
	}
	n.Do(t, cmd)
}
