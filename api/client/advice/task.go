package advice

// Task is what the command of a [Step] does, for a screen that offers a form in its place. It is
// zero for a command without a form.
type Task struct {
	Kind    TaskKind
	Cluster string // may name a standalone service; empty for [TaskSiteFailover]
	Site    string // see the kinds
}

// TaskKind names a form.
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
