package v1

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/copies"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// An owner has only the command openstack, and learns nothing about the deployment. This file has her words.

// pointCommand begins her commands for recovery points.
const pointCommand = "openstack server recovery point"

// forOwner replaces the words of a refusal, which are for operators, unless the caller is one.
func forOwner(x *web.Exchange, err error, subject string) error {
	if err == nil || x.Operates() {
		return err
	}
	fault := web.FaultOf(err)
	refusal, isRefusal := errors.AsType[*fsm.Refusal](err)
	switch {
	case fault.Code == client.CodeNova:
		fault.Message = "the compute service does not answer; try again later"
	case !isRefusal || !web.Final(err) || fault.Code == fsm.ErrReused || fault.Code == fsm.ErrInvalid:
		return err
	case fault.Code == fsm.ErrOverQuota:
		fault.Message = "your quota of " + refusal.Field + " does not allow that; delete a volume, or ask for a larger quota"
	default:
		fault.Message = strings.ReplaceAll(ownersRefusal(refusal), "{id}", subject)
	}
	return &web.Fault{Status: fault.Status, Code: fault.Code, Message: fault.Message, Cause: fault.Cause}
}

// ownersRefusal returns a sentence in which {id} stands for the instance or the volume.
func ownersRefusal(r *fsm.Refusal) string {
	const (
		list    = pointCommand + " list {id}"
		discard = pointCommand + " delete {id} POINT"
	)
	byReason := map[fsm.Reason]string{
		fsm.CannotTakePoints:   "the storage of these disks takes no recovery points; create snapshots or backups instead",
		fsm.DeletedByOperator:  "an operator has deleted that volume; ask an operator",
		fsm.DiskNotUndeleted:   "Nova has deleted that disk; to create a volume from one of its points, type: " + list,
		fsm.HistoryHeld:        "an operator has put all recovery points on hold; try again later, or ask an operator",
		fsm.KeptByOperator:     "an operator keeps that point; ask an operator to discard it",
		fsm.PointInUse:         "a restore or a new volume needs that point; try again when that has ended",
		fsm.PointLacksVolume:   "a disk has changed since that point; to choose another, type: " + list,
		fsm.PointNameTaken:     "a saved point has that name already; choose another, or type: " + discard,
		fsm.PointNotAtSite:     "the site of the disks does not have that point; to choose another, type: " + list,
		fsm.PointNotFound:      "that point no longer exists; to choose another, type: " + list,
		fsm.PointNotKept:       "that point belongs to the history, and expires by itself",
		fsm.RollbackUnderWay:   "another restore of these disks is under way; try again when it has ended",
		fsm.SavedJustNow:       "these disks have just been saved, or are being saved; try again in 10 seconds",
		fsm.SetSpansProjects:   "the instance has a disk of another project, or shares one with another project; ask an operator",
		fsm.TooManyKeptPoints:  "a disk has the most kept writes that it may have; to give some up, type: " + discard,
		fsm.TooManyRestores:    "your project has the most restores under way that it may have; try again when one has ended",
		fsm.TooManySavedPoints: "a disk has the most saved points that your operator allows; to delete one, type: " + discard,
		fsm.VolumeBeingPurged:  "the data of that volume is being removed; restore a backup instead",
		fsm.VolumeBusy:         "a disk is busy, for example with a backup; try again when that has ended",
		fsm.VolumeNotRetained:  "that volume is not among the deleted ones; type: openstack volume deleted list",
		fsm.VolumeTypeNotFound: "your project can no longer use the type of a disk; ask an operator",
	}

	fallback := "the storage is failing over or under maintenance; try again later, or ask an operator"
	if r.Code == fsm.ErrConflict {
		fallback = "a disk cannot be used now; to see why, type: openstack server protection show {id}"
	}
	return cmp.Or(byReason[r.Reason], fallback)
}

// needsConsent refuses a request that a further field would allow.
func needsConsent(field, format string, args ...any) error {
	return &web.Fault{Status: http.StatusConflict, Code: fsm.ErrConflict, Field: field, Value: "false", Message: fmt.Sprintf(format, args...)}
}

// ownersRemedy says what an owner can do about a cause.
func ownersRemedy(cause client.Cause) string {
	switch cause.Code {
	case string(preflight.Unreplicated):
		return "give each volume a replicated type: openstack volume set --type TYPE --retype-policy on-demand VOLUME"
	case client.CausePointsSplit:
		return "give all volumes of the instance the same type"
	case client.CausePointsTooManyDisks:
		return "use fewer disks"
	case string(preflight.Unsynced), string(preflight.Syncing),
		client.CausePointsWaiting, client.CauseDisksFlattening, client.CauseDisksCopying, client.CauseNotChecked:
		return "wait"
	}
	return "ask an operator"
}

// ownersCommand returns the command that gets the data of a copy back, or "".
func ownersCommand(subject string, c client.Copy) string {
	point := subject + " " + copies.ShortPointID(c.ID)
	commands := map[client.CopyAction]string{
		client.ActionRestorePoint:    pointCommand + " restore " + point,
		client.ActionCopyPoint:       pointCommand + " copy " + point,
		client.ActionRestoreSnapshot: "openstack volume create --snapshot " + c.ID + " NAME",
		client.ActionRestoreBackup:   "openstack volume backup restore " + c.ID,
		client.ActionUndeleteVolume:  "openstack volume undelete " + c.ID,
	}
	if len(c.Actions) == 0 {
		return ""
	}
	return commands[c.Actions[0]]
}
