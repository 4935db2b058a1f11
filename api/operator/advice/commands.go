package advice

import (
	"slices"
	"strings"
)

// commandForm is the start of a command that steps advise. Its words in capitals stand for the fields of a [Task].
type commandForm struct {
	words string
	flag  string // that the command must have too; may be empty
	kind  TaskKind
}

// commandForms returns the forms of all commands. The first that matches counts.
func commandForms() []commandForm {
	return []commandForm{
		{words: "lockstep auto arm ID", kind: TaskArm},
		{words: "lockstep auto pause ID", kind: TaskPause},
		{words: "lockstep auto show ID", kind: TaskShowPolicy},
		{words: "lockstep cluster adopt CLUSTER", kind: TaskAdopt},
		{words: "lockstep cluster enable CLUSTER", kind: TaskEnable},
		{words: "lockstep cluster settle CLUSTER", kind: TaskSettle},
		{words: "lockstep cluster show CLUSTER", kind: TaskShowCluster},
		{words: "lockstep cluster thaw CLUSTER", kind: TaskThaw},
		{words: "lockstep cluster verification start CLUSTER ID", kind: TaskVerify},
		{words: "lockstep drill CLUSTER SITE", kind: TaskDrill},
		{words: "lockstep failback --site SITE", kind: TaskFailback},
		{words: "lockstep failback CLUSTER", kind: TaskGuide},
		{words: "lockstep failover --site SITE", kind: TaskSiteFailover},
		{words: "lockstep failover CLUSTER SITE", flag: "--dry-run", kind: TaskPlan},
		{words: "lockstep failover CLUSTER SITE", kind: TaskComplete}, // any other has a [Step.Failover]
		{words: "lockstep guard readmit", kind: TaskReadmit},
		{words: "lockstep history drills abandon ID", kind: TaskEndDrill},
		{words: "lockstep history drills cancel ID", kind: TaskEndDrill},
		{words: "lockstep history drills show ID", kind: TaskShowDrill},
		{words: "lockstep history drills watch ID", kind: TaskShowDrill},
		{words: "lockstep history failovers list", kind: TaskShowFailover},
		{words: "lockstep history failovers show ID", kind: TaskShowFailover},
		{words: "lockstep history failovers watch ID", kind: TaskShowFailover},
		{words: "lockstep history runs cancel ID", kind: TaskCancelRun},
		{words: "lockstep history runs retry ID", kind: TaskRetryRun},
		{words: "lockstep history runs skip ID", kind: TaskSkipStep},
		{words: "lockstep history runs watch ID", kind: TaskShowRun},
		{words: "lockstep instances list CLUSTER", kind: TaskShowInstances},
		{words: "lockstep instances recover CLUSTER", kind: TaskServers},
		{words: "lockstep lost-writes list CLUSTER SITE", kind: TaskLostWrites},
		{words: "lockstep node quorum show", kind: TaskShowNodes},
		{words: "lockstep node remove ID", kind: TaskRemoveNode},
		{words: "lockstep points set CLUSTER", kind: TaskPointSettings},
		{words: "lockstep protection CLUSTER", kind: TaskShowProtection},
		{words: "lockstep reprotect CLUSTER SITE", kind: TaskReprotect},
		{words: "lockstep rpo set CLUSTER", kind: TaskPromise},
		{words: "lockstep state confirm", kind: TaskConfirm},
		{words: "lockstep status", flag: "--addr", kind: TaskOnHost},
		{words: "lockstep status", kind: TaskShowStatus},
		{words: "lockstep switchover CLUSTER SITE", kind: TaskPlan},
		{words: "lockstep volume accept ID", kind: TaskAccept},
		{words: "lockstep volume attachment list", flag: "json", kind: TaskInTerminal},
		{words: "lockstep volume attachment list", kind: TaskAttachments},
		{words: "lockstep volume backup rescue CLUSTER", kind: TaskBackupRescue},
		{words: "lockstep volume forget ID SITE", kind: TaskForget},
		{words: "lockstep volume retype ID", kind: TaskRetype},
		{words: "lockstep volume show ID", kind: TaskShowVolume},
		{words: "lockstep volume type default", kind: TaskDefaultType},

		{words: "lockstep config validate", kind: TaskOnHost},
		{words: "lockstep export", kind: TaskOnHost},
		{words: "lockstep import", kind: TaskOnHost},
		{words: "lockstep init", kind: TaskOnHost},
		{words: "lockstep security", kind: TaskOnHost},
		{words: "lockstep state recover", kind: TaskOnHost},
		{words: "lockstep state restore", kind: TaskOnHost},

		{words: "lockstep cluster site forget", kind: TaskInTerminal},
		{words: "lockstep cluster verification show", kind: TaskInTerminal},
		{words: "lockstep guard list", kind: TaskInTerminal},
		{words: "lockstep instances protect", kind: TaskInTerminal},
		{words: "lockstep points list", kind: TaskInTerminal},
		{words: "lockstep points status", kind: TaskInTerminal},
		{words: "lockstep volume backup store list", kind: TaskInTerminal},
		{words: "lockstep volume deleted list", kind: TaskInTerminal},
		{words: "lockstep volume job list", kind: TaskInTerminal},
		{words: "lockstep volume retention changes", kind: TaskInTerminal},

		{words: "openstack", kind: TaskInOpenStack},
	}
}

// Does returns the task of a step: the one that it states, or else that of its command. It is zero without
// a command, and for a step with a Failover.
func (s Step) Does() Task {
	if s.Task.Kind != "" || s.Failover != nil {
		return s.Task
	}
	words := strings.Fields(s.Command)
	for _, form := range commandForms() {
		if t, ok := form.match(words); ok {
			return t
		}
	}
	return Task{}
}

func (f commandForm) match(words []string) (Task, bool) {
	if f.flag != "" && !slices.Contains(words, f.flag) {
		return Task{}, false
	}

	t := Task{Kind: f.kind}
	fields := map[string]*string{"CLUSTER": &t.Cluster, "SITE": &t.Site, "ID": &t.ID}
	for i, expected := range strings.Fields(f.words) {
		word := ""
		if i < len(words) {
			word = words[i]
		}

		field, isArgument := fields[expected]
		switch {
		case !isArgument && word != expected:
			return Task{}, false
		case isArgument && strings.HasPrefix(word, "-"): // the arguments have ended
			return t, true
		case isArgument && word != "VOLUME": // that is for the user to fill in
			*field = word
		}
	}
	return t, true
}
