package convert_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/fsm"
)

// withLocalStorage returns a cloud with LVM on further hosts.
func withLocalStorage(hosts int) *cinder {
	c := healthy()
	for i := range hosts {
		c.add("services", service(fmt.Sprintf("compute%d@lvm", i), ""))
	}
	return c
}

func TestACloudAtTheNodeLimitCanBeMigrated(t *testing.T) {
	same(t, "can finish", withLocalStorage(70).read(t).Plan.CanFinish, true)
}

func TestTheReplicationStatusOverridesTheType(t *testing.T) {
	for name, tc := range map[string]struct {
		columns row
		want    bool
	}{
		"NetApp":                 {row{"replication_status": "enabled"}, true},
		"Huawei":                 {row{"replication_status": "available"}, true},
		"older than its spec":    {row{"volume_type_id": "t-gold", "replication_status": "disabled"}, false},
		"in a replication group": {row{"volume_type_id": "t-gold", "replication_status": "disabled", "group_id": "g"}, true},
		"no status, replicated":  {row{"volume_type_id": "t-gold"}, true},
		"no status, plain":       {row{}, false},
	} {
		s := moveIn(t, healthy().add("volumes", volume("v", tc.columns)).read(t))
		same(t, name, found(s.Volume("v")).Replicated, tc.want)
	}
}

func TestAVolumeIsAsDeletableAsInCinder(t *testing.T) {
	for _, tc := range []struct {
		status, attachStatus, attachment string
		deletable                        bool
	}{
		{"available", "detached", "error_attaching", true},
		{"available", "detached", "error_detaching", true},
		{"available", "detached", "detached", true},
		{"deleting", "detached", "", true},
		{"error", "attached", "", false},
		{"in-use", "attached", "", false},
		{"in-use", "attached", "error_attaching", false},
		{"in-use", "attached", "error_detaching", false},
	} {
		c := healthy().add("volumes", volume("v", row{"status": tc.status, "attach_status": tc.attachStatus}))
		if tc.attachment != "" {
			c.add("volume_attachment", row{"id": "a", "volume_id": "v", "attach_status": tc.attachment})
		}
		err := moveIn(t, c.read(t)).Apply(fsm.Meta{Index: 100}, fsm.DeleteVolume{ID: "v", Force: true})
		same(t, fmt.Sprint(tc, err), err == nil, tc.deletable)
	}
}

func TestARehearsalExpectsOnlyRecentWorkToEnd(t *testing.T) {
	for age, want := range map[time.Duration][]plan.Code{
		time.Minute:    nil,
		2 * time.Hour:  {plan.Busy, plan.Temporary},
		48 * time.Hour: {plan.Temporary},
	} {
		at := now.Add(-age)
		cloud := healthy().add("volumes",
			volume("busy", row{"status": "deleting", "created_at": longAgo, "updated_at": at}),
			volume("temporary", row{"use_quota": 0, "created_at": at})).read(t)
		same(t, age.String(), codes(cloud.Plan.LastingBlockers()), want)
	}
}
