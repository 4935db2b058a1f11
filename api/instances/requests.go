package instances

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// This file decides what becomes of a request that a lost host has not finished. Nova shows the request as the
// server's task, whether the host had begun it or it still waits in the host's queue. An evacuation drops that task.
// A request that had ended before the loss shows in the server's state, and needs no rule here. For requests about
// volumes, which have no task, see planner_requests.go.

// ending is how a server ends up after an interrupted request.
type ending uint8

const (
	endsAsItWas ending = iota
	endsRunning
	endsStopped
	endsDeleted
)

// What a request does if a repaired host takes it from its queue, without a call that [CheckRelease] could refuse.
const (
	startsSecondGuest = "start a second guest on the same volumes"
	changesStatus     = "change the instance's status"
	unbindsPorts      = "cut the instance off from its networks"
	forgetsVolume     = "make Nova forget a volume that the guest uses"
)

const (
	// These three are no tasks of Nova's, but are recorded like them.
	taskAttaching = "attach_volume" // a volume is reserved for the server, but not connected
	taskDetaching = "detach_volume" // the run has called a detach off, and cannot repeat it
	taskSwapping  = "swap_volume"   // the host has not finished copying a volume to its replacement

	taskMigrating   = "migrating" // live
	taskOffloading  = "shelving_offloading"
	taskPoweringOff = "powering-off"
	taskRestoring   = "restoring"
)

// interruptedRequest is a row of the table of outcomes.
type interruptedRequest struct {
	name   string // as in "the loss has interrupted a ..."
	tasks  string // Nova's task states, separated by spaces
	ends   ending
	repeat string // the command, with SERVER for the id, if the recovery does not do what the owner has asked for
	harm   string // empty if the request fails by itself on a repaired host
}

// interruptedRequests has a row for each task state of Nova, except those of a first build: see [buildBlocker].
func interruptedRequests() []interruptedRequest {
	return []interruptedRequest{
		{"deletion", "deleting soft-deleting", endsDeleted, "", ""},
		{"restore", taskRestoring, endsRunning, "", startsSecondGuest},

		{"start", "powering-on", endsRunning, "", startsSecondGuest},
		{"stop", taskPoweringOff, endsStopped, "", changesStatus},
		{"reboot", "rebooting reboot_pending reboot_started rebooting_hard reboot_pending_hard reboot_started_hard", endsRunning, "", ""},

		// The memory is lost, so these end as a server that was paused, suspended or rescued.
		{"pause", "pausing", endsStopped, "openstack server start SERVER", ""},
		{"unpause", "unpausing", endsRunning, "", ""},
		{"suspend", "suspending", endsStopped, "openstack server start SERVER", changesStatus},
		{"resume", "resuming", endsRunning, "", startsSecondGuest},
		{"rescue", "rescuing", endsStopped, "openstack server rescue SERVER", startsSecondGuest},
		{"unrescue", "unrescuing", endsRunning, "", changesStatus},

		{"shelve", "shelving shelving_image_pending_upload shelving_image_uploading " + taskOffloading, endsStopped, "openstack server shelve SERVER", unbindsPorts},
		{"unshelve", "unshelving spawning", endsRunning, "", startsSecondGuest},

		{"snapshot", "image_snapshot image_snapshot_pending image_pending_upload image_uploading", endsAsItWas, "openstack server image create SERVER", ""},
		{"backup", "image_backup", endsAsItWas, "openstack server backup create SERVER", ""},
		{"password change", "updating_password", endsAsItWas, "openstack server set --password PASSWORD SERVER", ""},

		{"rebuild", "rebuilding rebuild_block_device_mapping rebuild_spawning", endsAsItWas, "openstack server rebuild --image IMAGE SERVER", changesStatus},
		{
			"resize", "resize_prep resize_migrating resize_migrated resize_finish resize_reverting resize_confirming",
			endsAsItWas, "openstack server resize --flavor FLAVOR SERVER", startsSecondGuest,
		},
		{"live migration", taskMigrating, endsAsItWas, "", changesStatus},

		{"volume attachment", taskAttaching, endsAsItWas, "", forgetsVolume}, // the evacuation connects the volume
		{"volume detach", taskDetaching, endsAsItWas, "openstack server remove volume SERVER VOLUME", ""},
		{"volume swap", taskSwapping, endsAsItWas, "nova volume-update SERVER OLD NEW", ""},
	}
}

// requestOf returns the row of a task.
func requestOf(task string) interruptedRequest {
	for _, r := range interruptedRequests() {
		if slices.Contains(strings.Fields(r.tasks), task) {
			return r
		}
	}
	return interruptedRequest{name: "task " + task, repeat: "openstack server event list SERVER", harm: "disturb the instance"}
}

// The functions below take tasks as [fsm.RunServer.Tasks] has them.

// HarmsWhenQueued reports whether a repaired host must not get the request of one of the tasks.
func HarmsWhenQueued(tasks string) bool {
	return slices.ContainsFunc(strings.Fields(tasks), func(task string) bool { return requestOf(task).harm != "" })
}

// runsAfter reports whether a server is to run after some tasks, given whether it ran before them.
func runsAfter(tasks string, runs bool) bool {
	for task := range strings.FieldsSeq(tasks) {
		if ends := requestOf(task).ends; ends != endsAsItWas {
			runs = ends == endsRunning
		}
	}
	return runs
}

// remainingWork returns what the owner and the operator must still do for a recovered server, or "".
func remainingWork(record *fsm.RunServer) string {
	var work []string
	warning := ""
	for task := range strings.FieldsSeq(record.Tasks) {
		r := requestOf(task)
		if r.repeat != "" {
			work = append(work, fmt.Sprintf("the loss has interrupted the instance's %s: tell its owner, who can run `%s`",
				r.name, strings.Replace(r.repeat, "SERVER", record.ID, 1)))
		}
		if r.harm != "" {
			warning = fmt.Sprintf("the %s may still be queued for a lost host, and would %s: before nova-compute starts on "+
				"such a host, empty its queues, as in `%s`", r.name, r.harm, explain.PurgeQueues(record.Host))
		}
	}
	if warning != "" {
		work = append(work, warning)
	}
	return strings.Join(work, "; ")
}
