package fsm_test

import (
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// cloud returns a command of a cloud's users, or ends an operation so that the next finds its
// volume at rest.
func (g *generator) cloud(s *fsm.State) fsm.Command {
	if ops := s.Owed(g.host(), 9); len(ops) > 0 {
		op := pick(g, ops...)
		cl, _ := s.Cluster(op.Cluster)
		if opened := progressOf(s, op); op.Kind == fsm.OpLendVolume && !op.Job.Cancelled {
			opened.Progress.Total = 1
			return opened
		}
		return fsm.EndOperation{Operation: op.ID, Host: op.Host, Epoch: cl.Epoch, Error: pick(g, "", "", "", "", "broken"), Size: int64(g.rng.IntN(3))}
	}
	return pick(g, g.copies, g.copies, g.groupCopies, g.catalog, g.backups, g.backups, g.migrations, g.retention, g.verification, g.disks, g.blocks, g.points, g.confirms)(s)
}

func (g *generator) copies(s *fsm.State) fsm.Command {
	id, host, image := g.volumeOf(s), g.host(), pick(g, "i0", "i1")
	fresh := fsm.Volume{ID: g.volume(), Size: 1, Host: host, ProjectID: "p", Replicated: g.odds(2), ImageMetadata: metadataOf(image)}
	sn := fsm.Snapshot{ID: g.snap(), VolumeID: id, ProjectID: "p", Reference: pick(g, "lun", "snapshot-"+g.snap())}
	cl, _ := s.Cluster(dev)
	return pick[fsm.Command](g,
		fsm.CreateVolume{Volume: fresh, Image: fsm.Image{ID: image}},
		fsm.RecordUnplaced{Volume: fresh},
		fsm.CreateVolume{Volume: fresh, Choices: []fsm.Choice{{Host: host, Room: fsm.Room{Pool: "a", Limit: 2}}}},
		fsm.ReportSpace{Host: host, Epoch: 1, Pools: []fsm.PoolSpace{{Pool: "a", Free: 5}}},
		reimage(id, image),
		fsm.UploadVolume{ID: id, Host: host, Image: fsm.Image{ID: image}, Force: true},
		fsm.EditImageMetadata{ID: id, Set: metadataOf(image), Drop: pick(g, "", "image_id")},
		fsm.RevertVolume{ID: id, SnapshotID: s.LatestSnapshot(id), Host: host},
		fsm.ManageSnapshot{Snapshot: sn, Host: host},
		fsm.UnmanageSnapshot{ID: g.snapOf(s)},
		fsm.DeleteSnapshot{ID: g.snapOf(s), Force: true},
		deletedAgain(s, host),
		fsm.ResetSnapshot{ID: g.snapOf(s), Status: fsm.StatusCreating},
		fsm.UpdateSnapshotStatus{ID: g.snapOf(s), Status: fsm.StatusAvailable, Progress: "9%"},
		fsm.CreateAttachment{Attachment: fsm.Attachment{ID: fmt.Sprint("a", g.rng.IntN(9)), VolumeID: id, Instance: "server"}},
		fsm.DeleteAttachments{VolumeID: id, Force: true},
		fsm.ReportAbilities{Host: host, Abilities: fsm.Abilities{Images: g.odds(2), Owners: s.Format() > 3, Transfers: s.Format() > 6}},
		rescueAs(g.volume()),
		fsm.SaveRecord{Host: host, Epoch: 1, VolumeID: id, Metadata: setting("file", image)},
		fsm.SaveRecord{Host: host, Epoch: cl.Epoch, SnapshotID: g.snapOf(s), Metadata: setting("file", image), AwaitAssist: true},
		fsm.SettleVolumes{Cluster: dev, Volumes: []string{id}},
		fsm.CorrectReplication{ID: id, Replicated: image == "i0"},
		fsm.StrikeServerEvents{Numbers: []uint64{pick(g, append(s.ServerEvents(2), fsm.ServerEvent{})...).Number}},
	)
}

func (g *generator) migrations(s *fsm.State) fsm.Command {
	if s.CheckClusterCanMigrate(dev) != nil {
		return offersStores(g.host())
	}
	if cmds := s.Plan(g.observe(s)); len(cmds) > 0 {
		return cmds[len(cmds)-1]
	}
	fresh, mg := fmt.Sprint("internal", s.Index()), pick(g, append(slices.Collect(s.Migrations()), fsm.Migration{})...)
	move := fsm.MigrateVolume{ID: g.volumeOf(s), CopyID: fresh, Host: g.host(), Type: pick(g, "", "n0")}
	return pick[fsm.Command](g, move, move, move,
		fsm.CompleteMigration{ID: mg.VolumeID, CopyID: mg.CopyID, Failed: g.odds(2)},
		fsm.CreateVolume{Volume: fsm.Volume{ID: g.volume(), Size: 1, Host: g.host()}, Image: fsm.Image{ID: "i0", Hash: "h"}, CacheID: fresh},
		fsm.ClearImageCache{},
		fsm.SetEncryption{TypeID: pick(g, append(slices.Collect(s.VolumeTypes()), fsm.VolumeType{})...).ID},
	)
}

// moveQueuedBackup sometimes moves a backup that has not started. That state is too brief for the other
// generators to meet.
func (g *generator) moveQueuedBackup(s *fsm.State) fsm.Command {
	for job := range s.Jobs() {
		if s.Format() > 4 && job.BacksUp() && job.Job.Epoch == 0 && g.odds(4) {
			return fsm.MoveJob{Operation: job.ID, To: g.host(), Term: g.term}
		}
	}
	return nil
}

func (g *generator) backups(s *fsm.State) fsm.Command {
	if offered, _ := s.Abilities(dev); !offered.Blocks {
		return offersStores(g.host())
	}
	id, b := fmt.Sprint("b", g.rng.IntN(9)), pick(g, append(slices.Collect(s.VolumeBackups(0)), fsm.VolumeBackup{})...).ID
	job := pick(g, append(slices.Collect(s.Jobs()), fsm.Operation{})...)
	if g.odds(6) {
		return pick[fsm.Command](g,
			outageOf("near", g.host()), foreignMarker(), foreignMarker(),
			fsm.AdoptBackupStore{Store: "near"}, fsm.ResetBackupStore{Store: "far"},
		)
	}
	if job.ID != 0 && g.odds(4) {
		return fsm.MoveJob{Operation: job.ID, To: g.host(), Term: g.observe(s).Term}
	}
	if job.ID != 0 && g.odds(2) {
		return pick[fsm.Command](g, progressOf(s, job), fsm.SteerJob{Operation: job.ID, Cancel: g.odds(2)})
	}
	if s.Format() > 4 && g.odds(3) {
		return g.scheduledBackups(s)
	}
	return pick[fsm.Command](g,
		fsm.CreateVolumeBackup{Backup: fsm.VolumeBackup{ID: id, VolumeID: g.volumeOf(s), SnapshotID: pick(g, "", "", g.snapOf(s))}, Force: true, Incremental: g.odds(4)},
		importOf(id, "p", "elsewhere"),
		fsm.ReportBackup{Host: g.host(), ID: b, Error: pick(g, "", "damaged")},
		fsm.EditVolumeBackup{ID: b, Edit: fsm.Edit{Name: &id}},
		fsm.ResetVolumeBackup{ID: b, Status: pick(g, fsm.StatusAvailable, fsm.StatusError)},
		fsm.DeleteVolumeBackup{ID: b, Force: g.odds(2), Forget: g.odds(9)},
		fsm.RestoreVolume{ID: g.volumeOf(s), BackupID: b},
		fsm.CreateVolume{Volume: fsm.Volume{ID: g.volume(), Size: 1, Host: g.host(), ProjectID: "p"}, BackupID: b},
	)
}

func (g *generator) groupCopies(s *fsm.State) fsm.Command {
	g.made++
	id, group := fmt.Sprint("c", g.made), g.groupIn(s)
	gs := pick(g, append(slices.Collect(s.GroupSnapshots(0)), fsm.GroupSnapshot{})...)
	return pick[fsm.Command](g,
		groupSnapshot(s, id, group),
		fsm.DeleteGroupSnapshot{ID: gs.ID},
		fsm.ResetGroupSnapshot{ID: gs.ID, Status: pick(g, fsm.StatusCreating, fsm.StatusAvailable)},
		fsm.ResetGroup{ID: group, Status: pick(g, fsm.GroupCreating, fsm.GroupAvailable, fsm.GroupAvailable)},
		groupCopy(s, id, gs.ID), groupCopy(s, id, group),
	)
}

func (g *generator) catalog(s *fsm.State) fsm.Command {
	v, _ := s.Volume(g.volumeOf(s))
	project := pick(g, "p", "q")
	if _, open := s.Transfer("t"); open && g.odds(2) { // few histories have a transfer
		return pick[fsm.Command](g, fsm.DeleteTransfer{ID: "t"}, fsm.AcceptTransfer{ID: "t", ProjectID: project})
	}
	return pick[fsm.Command](g,
		fsm.EditVolumeType{ID: "mirrored", Private: new(true)},
		fsm.SetTypeAccess{TypeID: "mirrored", ProjectID: project, Granted: g.odds(2)},
		fsm.SetDefaultType{TypeID: "mirrored", ProjectID: project},
		fsm.CreateQoS{ID: "q", Name: "slow", Consumer: fsm.ConsumerBoth},
		fsm.EditQoS{ID: "q", Set: []fsm.KeyValue{{Key: project, Value: "1"}}},
		fsm.AssociateQoS{ID: "q", TypeID: "mirrored"}, fsm.DisassociateQoS{ID: "q", TypeID: "mirrored"}, fsm.DeleteQoS{ID: "q", Force: g.odds(2)},
		fsm.CreateTransfer{Transfer: fsm.Transfer{ID: "t", VolumeID: v.ID, ProjectID: v.ProjectID, NoSnapshots: g.odds(2)}},
		fsm.DeleteTransfer{ID: "t"}, fsm.AcceptTransfer{ID: "t", ProjectID: project},
		fsm.SetNotifying{On: !g.odds(9), Audit: !g.odds(9)}, fsm.StrikeNotices{Through: s.Outbox().Last / 2}, nextAudit(s),
		fsm.DismissFailure{Number: pick(g, append(slices.Collect(s.Failures(0)), fsm.Failure{})...).Number},
	)
}
