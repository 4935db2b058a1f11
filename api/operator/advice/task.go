package advice

import (
	"cmp"
	"os"
	"strings"
)

// Task is a remedy as data. [Task.Command] prints it for a terminal, and the pages offer it as a button.
type Task struct {
	Kind    TaskKind
	Cluster string // may name a standalone service
	Site    string // its label
	ID      string // of the policy, run, drill, failover, instance, volume or node
	Options string // the end of the command; a form asks for these itself
}

// TaskKind is the start of a command. $cluster and $site stand for those fields of a [Task], and any other
// variable for its ID.
type TaskKind string

// The tasks that move clusters.
const (
	TaskFailover     TaskKind = "lockstep failover $cluster $site"
	TaskSwitchover   TaskKind = "lockstep switchover $cluster $site"
	TaskResolve      TaskKind = "lockstep failover $cluster SITE" // a held cluster; Site is only a proposal
	TaskPlan         TaskKind = "lockstep failover $cluster $site --dry-run"
	TaskComplete     TaskKind = "lockstep failover $cluster $site --wait" // that of pending volumes
	TaskFailback     TaskKind = "lockstep failback $cluster"
	TaskGuide        TaskKind = "lockstep failback $cluster --guided" // the stages of [FailbackGuide]
	TaskSiteFailover TaskKind = "lockstep failover --site $site"
	TaskSiteFailback TaskKind = "lockstep failback --site $site --guided"
)

// The other tasks that a form can do.
const (
	TaskAccept        TaskKind = "lockstep volume accept $volume"
	TaskAdopt         TaskKind = "lockstep cluster adopt $cluster"
	TaskArm           TaskKind = "lockstep auto arm $policy" // which also ends a pause
	TaskAbandonDrill  TaskKind = "lockstep history drills abandon $drill"
	TaskBackupRescue  TaskKind = "lockstep volume backup rescue $cluster --wait"
	TaskCancelDrill   TaskKind = "lockstep history drills cancel $drill"
	TaskCancelRun     TaskKind = "lockstep history runs cancel $run --wait"
	TaskConfirm       TaskKind = "lockstep state confirm"
	TaskDefaultType   TaskKind = "lockstep volume type default --replicated"
	TaskDrill         TaskKind = "lockstep drill $cluster $site --wait"
	TaskEnable        TaskKind = "lockstep cluster enable $cluster"
	TaskForget        TaskKind = "lockstep volume forget $volume $site"
	TaskLostWrites    TaskKind = "lockstep lost-writes list $cluster $site"
	TaskPause         TaskKind = "lockstep auto pause $policy"
	TaskPointSettings TaskKind = "lockstep points set $cluster"
	TaskPromise       TaskKind = "lockstep rpo set $cluster"
	TaskReadmit       TaskKind = "lockstep guard readmit --all"
	TaskRemoveNode    TaskKind = "lockstep node remove $node"
	TaskReprotect     TaskKind = "lockstep reprotect $cluster $site --wait"
	TaskRetryRun      TaskKind = "lockstep history runs retry $run --wait"
	TaskRetype        TaskKind = "lockstep volume retype $volume TYPE --migrate --wait"
	TaskServers       TaskKind = "lockstep instances recover $cluster"
	TaskSettle        TaskKind = "lockstep cluster settle $cluster --wait"
	TaskSkipStep      TaskKind = "lockstep history runs skip $run --wait"
	TaskThaw          TaskKind = "lockstep cluster thaw $cluster"
	TaskVerify        TaskKind = "lockstep cluster verification start $cluster $volume --wait"
)

// The tasks that lead to a page.
const (
	TaskAttachments       TaskKind = "lockstep volume attachment list --stale"
	TaskListFailovers     TaskKind = "lockstep history failovers list --cluster $cluster"
	TaskListPoints        TaskKind = "lockstep points list $instance"
	TaskListVolumePoints  TaskKind = "lockstep points list $volume"
	TaskShowKeptWrites    TaskKind = "lockstep points status $cluster"
	TaskUndelete          TaskKind = "lockstep volume undelete $volume"
	TaskShowAllProtection TaskKind = "lockstep protection" // also of the instances that belong to no cluster
	TaskShowCause         TaskKind = "lockstep protection $cluster --cause $cause"
	TaskShowCluster       TaskKind = "lockstep cluster show $cluster"
	TaskShowDrill         TaskKind = "lockstep history drills show $drill"
	TaskShowFailover      TaskKind = "lockstep history failovers show $failover"
	TaskShowInstances     TaskKind = "lockstep instances list $cluster"
	TaskShowNodes         TaskKind = "lockstep node quorum show"
	TaskShowPolicy        TaskKind = "lockstep auto show $policy"
	TaskShowProtection    TaskKind = "lockstep protection $cluster"
	TaskShowStatus        TaskKind = "lockstep status"
	TaskShowVolume        TaskKind = "lockstep volume show $volume"
	TaskWatchDrill        TaskKind = "lockstep history drills watch $drill"
	TaskWatchFailover     TaskKind = "lockstep history failovers watch $failover"
	TaskWatchRun          TaskKind = "lockstep history runs watch $run"
)

// The tasks that no page can do. [Task.Where] says why.
const (
	taskAddNode      TaskKind = "lockstep init DIR --add NAME=HOST"
	taskAskOtherNode TaskKind = "lockstep status --addr HOST:PORT"
	taskCancelExport TaskKind = "lockstep export cancel"
	taskCreateToken  TaskKind = "lockstep security token create --user NAME --role operator"
	taskFinishImport TaskKind = "lockstep import finish FILE"
	taskRecoverState TaskKind = "lockstep state recover CONFIG"
	taskRenewTLS     TaskKind = "lockstep security tls renew DIR"
	taskRestoreState TaskKind = "lockstep state restore --help"
	taskValidate     TaskKind = "lockstep config validate CONFIG"

	taskAcceptNewest TaskKind = "openstack volume set --property lockstep:recovery=newest $volume"
	taskResetStatus  TaskKind = "openstack volume set --state available $volume"
	taskListHosts    TaskKind = "openstack compute service list"
	taskListProjects TaskKind = "openstack project list"

	TaskListConnections  TaskKind = "lockstep volume attachment list --stale -o json"
	taskCheckInstance    TaskKind = "lockstep protection --all --search $instance"
	taskDelete           TaskKind = "lockstep volume delete $volume"
	taskFollowDisks      TaskKind = "lockstep instances protect $cluster --wait"
	taskForgetSite       TaskKind = "lockstep cluster site forget $cluster $site"
	taskListChanges      TaskKind = "lockstep volume retention changes"
	taskListDeleted      TaskKind = "lockstep volume deleted list"
	taskListGuards       TaskKind = "lockstep guard list"
	taskListJobs         TaskKind = "lockstep volume job list"
	taskListStores       TaskKind = "lockstep volume backup store list"
	taskPlanDisks        TaskKind = "lockstep instances protect --all --dry-run"
	taskShowPointStatus  TaskKind = "lockstep points status"
	taskShowVerification TaskKind = "lockstep cluster verification show $cluster"
)

// In returns the task for a cluster.
func (k TaskKind) In(cluster string) Task { return Task{Kind: k, Cluster: cluster} }

// At returns the task for a site of a cluster.
func (k TaskKind) At(cluster, site string) Task { return Task{Kind: k, Cluster: cluster, Site: site} }

// For returns the task for the record with an ID.
func (k TaskKind) For(id string) Task { return Task{Kind: k, ID: id} }

// With returns the task with further options. Each may be empty.
func (t Task) With(options ...string) Task {
	for _, option := range options {
		t.Options = join(" ", t.Options, option)
	}
	return t
}

// filled returns the task with an ID, if its kind has a variable.
func (t Task) filled(variable, id string) Task {
	if strings.Contains(string(t.Kind), variable) {
		t.ID = id
	}
	return t
}

// movesCluster reports whether the task is the failover of one cluster.
func (t Task) movesCluster() bool {
	return t.Kind == TaskFailover || t.Kind == TaskSwitchover || t.Kind == TaskResolve
}

// Command returns what an operator types, or "" for the zero task. What the task lacks is in capitals.
func (t Task) Command() string {
	fields := map[string]string{"cluster": t.Cluster, "site": t.Site}
	start := os.Expand(string(t.Kind), func(name string) string {
		value, isField := fields[name]
		if !isField {
			value = t.ID
		}
		return cmp.Or(value, strings.ToUpper(name))
	})
	return join(" ", start, t.Options)
}

// Where says where to type the command of a task that no page can do. It is empty for all others.
func (t Task) Where() string {
	switch t.Kind { //nolint:exhaustive // a test of the pages checks that each other kind has a button
	case taskAddNode, taskAskOtherNode, taskCancelExport, taskCreateToken, taskFinishImport, taskRecoverState, taskRenewTLS,
		taskRestoreState, taskValidate:
		return "This needs a shell on a host."
	case taskAcceptNewest, taskResetStatus, taskListHosts, taskListProjects:
		return "This needs a shell with OpenStack's client."
	case TaskListConnections, taskCheckInstance, taskFollowDisks, taskForgetSite, taskListChanges, taskListDeleted, taskListGuards,
		taskListJobs, taskListStores, taskPlanDisks, taskShowPointStatus, taskShowVerification:
		return "Only the command line shows this."
	case taskDelete:
		return "Only the command line does this."
	}
	return ""
}
