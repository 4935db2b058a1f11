package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// replicatesDefault applies the commands about the default type, for the golden log.
func (l *log) replicatesDefault() {
	l.do(fsm.SetDeploymentDefault{TypeID: fsm.DefaultTypeID}, fsm.ReplicateDefaultType{CopyID: "replicated-copy"})
}

func TestOnlyANewDeploymentWithATargetGetsAReplicatedDefaultType(t *testing.T) {
	t.Parallel()
	local := fsm.RegisterService{Host: lone, Node: "node1"}
	mirrored := fsm.RegisterService{Host: n1, Node: "node1", Cluster: dev, Targets: []string{"site-b"}}
	importing := mirrored
	importing.AwaitImport = true
	founding := fsm.FirstCommand(fsm.Format)

	for name, test := range map[string]struct {
		history []fsm.Command
		want    string
	}{
		"with a target":      {[]fsm.Command{founding, mirrored}, fsm.ReplicatedDefaultName},
		"in a later backend": {[]fsm.Command{founding, local, mirrored}, fsm.ReplicatedDefaultName},
		"without a target":   {[]fsm.Command{founding, local}, fsm.DefaultTypeName},
		"before an import":   {[]fsm.Command{founding, importing}, fsm.DefaultTypeName},
		"after an upgrade":   {[]fsm.Command{fsm.FirstCommand(6), mirrored, fsm.FinalizeFormat{Format: fsm.Format}, mirrored}, fsm.DefaultTypeName},
		"after a choice":     {[]fsm.Command{founding, fsm.SetDeploymentDefault{TypeID: fsm.DefaultTypeID}, mirrored}, fsm.DefaultTypeName},
		"with a volume": {
			[]fsm.Command{founding, local, fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: lone}}, mirrored}, fsm.DefaultTypeName,
		},
	} {
		l := newLog(t)
		l.do(test.history...)
		got, _ := l.s.TypeNamed(l.s.DefaultTypeOf("p"))
		equal(t, name, got.Name, test.want)
		equal(t, name+": replicated", got.Replicated(), test.want == fsm.ReplicatedDefaultName)
	}
}

func TestTheReplicatedDefaultTypeKeepsTheSettingsOfTheFormer(t *testing.T) {
	t.Parallel()
	l := settled(t)
	schedule := nightly(3, 1)
	schedule.Schedule.TypeID = "luks"
	l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "luks", Name: "luks", Private: true, ExtraSpecs: []fsm.KeyValue{{Key: "disks", Value: "ssd"}}}},
		withLUKS("luks"), schedule, fsm.SetDeploymentDefault{TypeID: "luks"},
		fsm.SetTypeAccess{TypeID: "luks", ProjectID: "p", Granted: true},
		fsm.CreateQoS{ID: "q", Name: "slow", Consumer: fsm.ConsumerBoth}, fsm.AssociateQoS{ID: "q", TypeID: "luks"},
		fsm.SetQuota{ProjectID: "p", Limits: []fsm.Limit{{Resource: "volumes_luks", Max: 2}}})
	_, needsAdvice := l.s.UnreplicatedDefault()
	equal(t, "advised before", needsAdvice, true)

	l.do(fsm.ReplicateDefaultType{CopyID: "copy"}, fsm.ReplicateDefaultType{CopyID: "repeated"})
	got, needsAdvice := l.s.UnreplicatedDefault()
	equal(t, "advised afterwards", needsAdvice, false)
	equal(t, "type", got.ID+" "+got.Name, "copy luks-replicated")
	equalList(t, "extra specs", got.ExtraSpecs, fsm.KeyValue{Key: "disks", Value: "ssd"}, fsm.KeyValue{Key: "replication_enabled", Value: "<is> True"})
	equal(t, "encrypted and private", got.Encrypted() && got.Private, true)
	equalList(t, "projects", l.s.TypeProjects("copy"), "p")
	qos, _ := l.s.QoSOfType("copy")
	equal(t, "QoS", qos.ID, "q")
	copied, _ := l.s.BackupSchedule("nightly-replicated")
	equal(t, "type of the schedule", copied.TypeID, "copy")
	for q := range l.s.Quotas() {
		most, _ := q.Limit("volumes_luks-replicated")
		equal(t, "limit", most, 2)
	}
	l.conflict(fsm.DeleteVolumeType{ID: "copy"}, fsm.VolumeTypeIsDefault)
}

func TestADefaultTypeOfABackendWithoutATargetIsNotCopied(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.do(fsm.RegisterService{Host: "node1@lvm", Node: "node1"},
		fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "lvm", Name: "lvm", ExtraSpecs: []fsm.KeyValue{{Key: "volume_backend_name", Value: "lvm"}}}},
		fsm.SetDeploymentDefault{TypeID: "lvm"})
	l.conflict(fsm.ReplicateDefaultType{CopyID: "copy"}, fsm.DefaultTypeWithoutTarget)
}

func TestAScheduleWithoutASelectionTakesEveryVolume(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.volume("v", true)
	everything := nightly(3, 1)
	everything.Schedule.TypeID = ""
	l.do(everything)
	var selected []string
	for _, v := range l.s.ScheduledVolumes() {
		selected = append(selected, v.ID)
	}
	equalList(t, "volumes", selected, "v")
}
