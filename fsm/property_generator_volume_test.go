package fsm_test

import (
	"fmt"

	"github.com/lockstep-storage/lockstep/fsm"
)

// volumeOf returns the id of a volume, and snapOf that of a snapshot. Both mostly exist.
func (g *generator) volumeOf(s *fsm.State) string {
	id := g.volume()
	for v := range s.Volumes(0) {
		id = pick(g, id, v.ID)
	}
	return id
}

func (g *generator) snapOf(s *fsm.State) string {
	id := g.snap()
	for sn := range s.Snapshots(0) {
		id = pick(g, id, sn.ID)
	}
	return id
}

// describe returns a command that changes the description of a record.
func (g *generator) describe(s *fsm.State) fsm.Command {
	snap := g.snapOf(s)
	statuses := []fsm.VolumeStatus{"", fsm.StatusAvailable, fsm.StatusError, fsm.StatusInUse, fsm.StatusCreating, fsm.StatusDeleting}
	edit := fsm.Edit{Metadata: []fsm.KeyValue{{Key: pick(g, "a", "b"), Value: "1"}}, Replace: g.odds(4), Drop: pick(g, "", "", "a")}
	switch g.rng.IntN(6) {
	case 0:
		return fsm.EditVolume{ID: g.volume(), Edit: edit}
	case 1:
		return fsm.EditSnapshot{ID: snap, Edit: edit}
	case 2:
		return fsm.ResetVolume{ID: g.volume(), Status: pick(g, statuses...), MigrationStatus: pick(g, "", "none", "error"), Detached: g.odds(3)}
	case 3:
		return fsm.ResetSnapshot{ID: snap, Status: pick(g, statuses[1:]...)}
	case 4:
		return fsm.SetQuota{ProjectID: pick(g, "p", "q", fsm.DefaultQuota), Limits: []fsm.Limit{{Resource: pick(g, "volumes", "snapshots", "gigabytes_n0"), Max: int64(g.rng.IntN(3))}}[g.rng.IntN(2):]}
	default:
		if g.odds(2) {
			return fsm.EditVolumeType{ID: fmt.Sprint("t", g.rng.IntN(3)), Name: pick(g, nil, new(fmt.Sprint("n", g.rng.IntN(4)))), Private: new(g.odds(2))}
		}
		return fsm.SetExtraSpecs{ID: fmt.Sprint("t", g.rng.IntN(3)), Set: edit.Metadata, Drop: edit.Drop}
	}
}

// adopt returns a command that adopts, releases or retypes a volume.
func (g *generator) adopt(s *fsm.State) fsm.Command {
	switch g.rng.IntN(4) {
	case 0:
		return fsm.ManageVolume{Volume: fsm.Volume{
			ID: g.volume(), Host: g.host(), ProjectID: pick(g, "p", "q"), Reference: pick(g, "lun", "volume-"+g.volume(), ""), Replicated: g.odds(2), VolumeType: pick(g, "n0", "n1"),
		}}
	case 1:
		return fsm.UnmanageVolume{ID: g.volumeOf(s), Host: g.host()}
	case 2:
		c := fsm.ForgetVolume{ID: g.volume(), Site: g.target()}
		for v := range s.Volumes(0) {
			if site, lost := s.LostAt(v.ID); lost && !g.odds(3) {
				c.ID, c.Site = v.ID, site
			}
		}
		return c
	default:
		return fsm.RetypeVolume{ID: g.volumeOf(s), Host: g.host(), Type: pick(g, "n0", "n1", "n2", fsm.DefaultTypeName)}
	}
}

// attach returns a command that attaches or detaches a volume, or makes one step of that.
func (g *generator) attach(s *fsm.State) fsm.Command {
	id := fmt.Sprint("a", g.rng.IntN(9))
	for a := range s.EveryAttachment(0) {
		id = pick(g, id, a.ID)
	}
	switch g.rng.IntN(5) {
	case 0, 1:
		return fsm.CreateAttachment{Attachment: fsm.Attachment{ID: id, VolumeID: g.volumeOf(s), Status: pick(g, fsm.AttachReserved, fsm.AttachAttached)}}
	case 2:
		return fsm.UpdateAttachment{ID: id, Complete: g.odds(2), Mode: "rw"}
	case 3:
		return fsm.DeleteAttachments{VolumeID: g.volumeOf(s), ID: pick(g, "", id, id, id)}
	default:
		return fsm.MoveAttaching{VolumeID: g.volume(), Step: fsm.AttachStep(g.rng.IntN(6))} //nolint:gosec // small
	}
}
