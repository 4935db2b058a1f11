package advice

// Task is what the command of a [Step] does, for a screen that offers a form or a page in its place.
// [Step.Does] returns it.
type Task struct {
	Kind    TaskKind
	Cluster string // may name a standalone service; empty for [TaskSiteFailover]
	Site    string // see the kinds
	ID      string // of the policy, run, drill, failover, volume or node; empty if the command leaves that to its user
}

// TaskKind names a form or a page.
type TaskKind string

// The kinds of a [Task].
const (
	TaskSiteFailover TaskKind = "site-failover" // all clusters and groups leave Site
	TaskServers      TaskKind = "servers"       // recover Nova's instances
	TaskEnable       TaskKind = "enable"
	TaskLostWrites   TaskKind = "lost-writes" // list and rescue what only Site has
	TaskReprotect    TaskKind = "reprotect"   // discard what only Site has, so that it replicates again
	TaskFailback     TaskKind = "failback"    // planned, to Site; without a Cluster, all clusters leave Site
	TaskDrill        TaskKind = "drill"       // at Site
	TaskCountdown    TaskKind = "countdown"   // wait for a policy, or pause it
	TaskAttachments  TaskKind = "attachments" // list those that lead to a former primary
	TaskPromise      TaskKind = "promise"
)

// The kinds of a [Task] that follow from a command, and change something.
const (
	TaskAccept        TaskKind = "accept" // a blocked volume
	TaskAdopt         TaskKind = "adopt"
	TaskArm           TaskKind = "arm" // a policy, which also ends its pause
	TaskBackupRescue  TaskKind = "backup-rescue"
	TaskCancelRun     TaskKind = "cancel-run"
	TaskComplete      TaskKind = "complete" // the failover of pending volumes
	TaskConfirm       TaskKind = "confirm"  // the volumes that a restore of the state has closed
	TaskDefaultType   TaskKind = "default-type"
	TaskEndDrill      TaskKind = "end-drill"
	TaskForget        TaskKind = "forget" // a volume that stayed at a lost site
	TaskGuide         TaskKind = "guide"  // the steps of [FailbackGuide]
	TaskPause         TaskKind = "pause"
	TaskPlan          TaskKind = "plan" // the dry run of a failover to Site
	TaskPointSettings TaskKind = "point-settings"
	TaskReadmit       TaskKind = "readmit" // fenced compute hosts
	TaskRemoveNode    TaskKind = "remove-node"
	TaskRetryRun      TaskKind = "retry-run"
	TaskRetype        TaskKind = "retype"
	TaskSettle        TaskKind = "settle"
	TaskSkipStep      TaskKind = "skip-step"
	TaskThaw          TaskKind = "thaw"
	TaskVerify        TaskKind = "verify" // the replicas of a volume
)

// The kinds of a [Task] that only show something.
const (
	TaskShowCluster    TaskKind = "show-cluster"
	TaskShowDrill      TaskKind = "show-drill"
	TaskShowFailover   TaskKind = "show-failover" // without an ID, all failovers
	TaskShowInstances  TaskKind = "show-instances"
	TaskShowNodes      TaskKind = "show-nodes"
	TaskShowPolicy     TaskKind = "show-policy"
	TaskShowProtection TaskKind = "show-protection"
	TaskShowRun        TaskKind = "show-run"
	TaskShowStatus     TaskKind = "show-status"
	TaskShowVolume     TaskKind = "show-volume"
)

// The kinds of a [Task] that no page can do. [Task.Where] says why.
const (
	TaskOnHost      TaskKind = "on-host"      // it needs the files or the network of a host
	TaskInTerminal  TaskKind = "in-terminal"  // only the command line has this report
	TaskInOpenStack TaskKind = "in-openstack" // it is a request to another service
)

// Where says where to type the command of a task that no page can do. It is empty for all others.
func (t Task) Where() string {
	return map[TaskKind]string{
		TaskOnHost:      "This needs a shell on a host.",
		TaskInTerminal:  "Only the command line shows this.",
		TaskInOpenStack: "This needs a shell with OpenStack's client.",
	}[t.Kind]
}
