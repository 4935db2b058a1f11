package process

import (
	"reflect"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func TestTheWireLosesNoField(t *testing.T) {
	t.Parallel()
	same := func(got, want any) {
		t.Helper()
		if !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
	for i := range reflect.TypeFor[driverhost.Capabilities]().NumField() {
		var can driverhost.Capabilities
		reflect.ValueOf(&can).Elem().Field(i).SetBool(true)
		same(capabilitiesOf(capabilitiesToWire(can)), can)
	}
	stats := driverhost.Stats{
		Offers: map[string][]string{"tier": {"fast", "slow"}},
		Groups: []driverhost.TargetStats{{BackendID: "default", Group: "g", Lag: 3, Volumes: 2, Unhealthy: 1}},
		Strays: []driverhost.Stray{{StorageID: "v", OpenAt: "site-b", Twice: true}},
		Replicas: []driverhost.ReplicaStats{
			{StorageID: "a", BackendID: "site-b", State: driverhost.ReplicaReplicating, RecoveryPoint: timeOf(7)},
			{StorageID: "b", BackendID: "site-b", State: driverhost.ReplicaSyncing},
			{StorageID: "c", BackendID: "site-b", State: driverhost.ReplicaBroken, Error: "split brain"},
		},
		SetupFaults: []driverhost.SetupFault{{Code: driverhost.SetupPeer, BackendID: "default", Message: "no peer", Remedy: "add one"}},
		Journals:    []driverhost.JournalStats{{BackendID: "default", Bytes: 5, FreeBytes: 7}},
		AtRisk:      true, FirstCopyAtRisk: true, NoPoints: "too old", PointSnapshots: 3, TrimBacklog: 70,
	}
	result := driverhost.VolumeResult{VolumeID: "v", RolledBack: true, HasAllWrites: true}
	same(resultOf(resultToWire(result)), result)
	same(statsOf(statsToWire(stats, nil)), stats)
	drill := driverhost.DrillRequest{ID: "d", Points: map[string]string{"v": "p"}}
	same(drillOf(drillToWire(drill)), drill)
	req := driverhost.ImageRequest{
		Token: driverhost.Token{Epoch: 1, Claim: 2}, Replace: true, Path: "/raw", Locations: []string{"rbd://i"},
		Volume: driverhost.Volume{ID: "v", Rewriting: true, Deleting: true, Suspect: true, Disk: true, Type: driverhost.VolumeType{Name: "gold", QoS: map[string]string{"maxIOPS": "9"}}},
		Image:  driverhost.Image{ID: "i", DiskFormat: "raw", ContainerFormat: "bare", Size: 3, HashAlgorithm: "sha512", Hash: "ab", Checksum: "cd"},
	}
	same(imageRequestOf(imageRequestToWire(req)), req)
}
