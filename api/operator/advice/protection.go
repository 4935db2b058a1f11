package advice

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Verdict says in a word or two how a volume or an instance is protected.
func Verdict(verdict string) Sentence {
	switch verdict {
	case client.Unprotected:
		return Sentence{Level: Bad, Text: "not protected"}
	case client.ProtectionUnknown:
		return Sentence{Level: Warn, Text: verdict}
	case client.Protected:
		return Sentence{Level: Good, Text: verdict}
	}
	return Sentence{Text: verdict}
}

// Volume is the headline for one volume: its worst condition, or else how it is protected.
func Volume(v client.VolumeProtection) Sentence {
	protection := volumeProtection(v)
	steps := filter(ConditionSteps(v.ID, v.Conditions), func(s Step) bool { return !s.Continuation })
	if len(steps) == 0 {
		return protection
	}

	worst := slices.MinFunc(steps, func(a, b Step) int { return CompareUrgency(a.Level, b.Level) })
	if CompareUrgency(protection.Level, worst.Level) < 0 && len(v.Conditions[0].Forbids) == 0 {
		return protection
	}
	level := slices.MinFunc([]Level{protection.Level, worst.Level}, CompareUrgency)
	return say(level, "Volume %s %s.", cmp.Or(v.Name, v.ID), explain.ConditionPhrase(fsm.Condition(worst.Code))).with(protection.Text)
}

// volumeProtection says how one volume is protected. More has the cause.
func volumeProtection(v client.VolumeProtection) Sentence {
	name := "Volume " + cmp.Or(v.Name, v.ID)
	s := Verdict(v.Verdict)
	switch v.Verdict {
	case client.Protected:
		return say(s.Level, "%s is protected by %s.", name, v.SiteName(v.Target))
	case client.ProtectionUnknown:
		s.Text = "It is unknown whether volume " + cmp.Or(v.Name, v.ID) + " is protected."
	default:
		s.Text = name + " is " + s.Text + "."
	}
	return s.with("Cause: " + join(": ", v.Cause.Message, v.Cause.Detail) + ".")
}

// Protection counts the volumes and instances that are not protected. More counts the others.
func Protection(p client.Protection) Sentence {
	volumes := p.VolumeCounts
	instances := p.ServerCounts

	// The worst news comes first, and becomes the headline.
	var all []string
	if volumes.Unprotected+instances.Unprotected > 0 {
		all = append(all, countWithVerb(volumes.Unprotected, instances.Unprotected)+" not protected.")
	}
	switch {
	case volumes.Unknown+instances.Unknown > 0:
		all = append(all, "It is unknown whether "+countWithVerb(volumes.Unknown, instances.Unknown)+" protected.")
	case p.Verdict == client.ProtectionUnknown && volumes.Protected == 0:
		all = append(all, "It is unknown whether anything is protected.")
	case p.Verdict == client.ProtectionUnknown:
		all = append(all, "It is unknown whether the instances are protected.")
	}
	switch {
	case volumes.Protected+instances.Protected > 0 && len(all) == 0:
		all = append(all, countWithVerb(volumes.Protected, instances.Protected)+" protected, and none is at risk.")
	case volumes.Protected+instances.Protected > 0:
		all = append(all, countWithVerb(volumes.Protected, instances.Protected)+" protected.")
	case len(all) == 0:
		all = append(all, "There are no volumes to protect.")
	}

	// End with what the counts leave out.
	if volumes.Empty > 0 {
		all = append(all, countWithVerb(volumes.Empty, 0)+" without data.")
	}
	if volumes.Exempt+instances.Exempt > 0 {
		all = append(all, countWithVerb(volumes.Exempt, instances.Exempt)+" exempt by volume type.")
	}
	if !p.NovaAnswered {
		all = append(all, "No instance was checked with Nova.")
	} else if p.Inventory != nil {
		all = append(all, "The inventory of instances is "+p.Inventory.Age+" old.")
	}
	return Sentence{Level: Verdict(p.Verdict).Level, Text: all[0], More: strings.Join(all[1:], " ")}
}

func volumesAndServers(volumes, servers int) (text string) {
	if volumes > 0 {
		text = explain.Count(volumes, "volume")
	}
	if servers > 0 {
		text = join(" and ", text, explain.Count(servers, "instance"))
	}
	return text
}

func countWithVerb(volumes, servers int) string {
	if volumes+servers == 1 {
		return volumesAndServers(volumes, servers) + " is"
	}
	return volumesAndServers(volumes, servers) + " are"
}

// OwnOnly explains [client.VolumeProtections.OwnOnly].
const OwnOnly = "Your role may list only the volumes and instances of its own project."

// OwnInstancesOnly explains [client.InstanceList.OwnOnly].
const OwnInstancesOnly = "Your role may list only the instances of its own project."

// Protect returns a cause with its remedy. The blocker of an instance has its remedy in its message.
func Protect(c client.SharedCause) Step {
	step := remedyFor(c.Cause)
	affected := join(" of ", volumesAndServers(c.Volumes, c.Servers), c.Cluster)
	if !step.hasRemedy() && c.Servers > 1 {
		affected += ", such as " + c.Example
	}
	step.Finding = Finding{Code: Code(c.Code), Level: Verdict(c.Verdict).Level, Subject: affected, Summary: c.Message}
	return step
}

// VolumeSteps returns the conditions of a volume with their remedies, and then the remedy that protects it.
func VolumeSteps(v client.VolumeProtection) []Step {
	steps := ConditionSteps(v.ID, v.Conditions)
	protect := remedyFor(v.Cause)
	protect.Level = Verdict(v.Cause.Verdict).Level
	protect.Task = protect.Task.filled("$volume", v.ID)

	isAdvised := slices.ContainsFunc(steps, func(s Step) bool { return s.Task.Kind == protect.Task.Kind && s.Task.Kind != "" })
	if isAdvised || isCondition(v.Cause.Code) || !protect.hasRemedy() {
		return steps
	}
	return append(steps, protect)
}

func remedyFor(c client.Cause) Step {
	if isCondition(c.Code) {
		step := ConditionStep("", client.Condition{Naming: c.Naming, Code: c.Code, Cluster: c.Cluster, Site: c.Site, Group: c.Group})
		step.Finding = Finding{}
		return step
	}
	if step := serverRemedy(c); step.hasRemedy() {
		return step
	}
	return volumeRemedy(c)
}

func showCause(cluster, code string) Task {
	return Task{Kind: TaskShowCause, Cluster: cluster, ID: code}
}

// KnownCause reports whether a code names a cause in this release, or in the answer of another.
func KnownCause(p client.Protection, code string) bool {
	withoutRemedy := []string{
		"nova_outdated",
		"affinity", "anti_affinity", "capacity", client.CauseDeleted, "devices", client.CauseDisksWaiting,
		"disk_copying", "disk_missing", "disk_outdated", "disk_read_only", "evacuated", "groups", "host_alive", "host_down",
		"host_silent", "key", "local_disk", "locked", "no_data", "no_host", "no_match", "no_room", "opted_out",
		"other_cluster", "pin", "specs", "state", "unknown", "volume_lost", "vtpm", "zone",
		"gateway", "host_fenced", "network", "no_network", "placement", "segment", "too_many",
	}
	if remedyFor(client.Cause{Code: code}).hasRemedy() || slices.Contains(withoutRemedy, code) {
		return true
	}
	return slices.ContainsFunc(p.Causes, func(c client.SharedCause) bool { return c.Code == code })
}

func volumeRemedy(c client.Cause) Step {
	show := TaskShowCluster.In(c.Cluster)
	drill := TaskDrill.At(c.Cluster, c.SiteLabel(c.Site))
	fixDriverError := Step{Action: "fix what the driver reports, and check", Task: show}
	status := Step{Action: "take the next step of", Task: Task{Kind: TaskShowStatus}}
	failOver := Step{Action: "bring the site back, or fail over by the steps of", Task: status.Task}

	return map[preflight.Cause]Step{
		preflight.NoTarget: {Action: "add a second site to the backend on each node, and then give the volumes a replicated type; " +
			"or move each with 'lockstep volume retype --migrate'"},
		preflight.Unreplicated: {
			Action: "unless their type should opt out with " + client.SpecUnprotected + "='" + client.SpecYes + "', give each volume a replicated type",
			Task:   Task{Kind: TaskRetype},
		},
		preflight.NotReprotected: {Action: "reprotect " + c.SiteName(c.Site) + " by the steps of", Task: status.Task},
		preflight.TargetLost:     {Action: "make " + c.SiteName(c.Site) + " reachable again"},
		preflight.NoFailover:     status,
		preflight.ReplicaFaulty:  {Action: "have the storage resync it, and test it again", Task: drill},
		preflight.ReplicaDiffers: {
			Action: "do what the detail says, and verify it again; add --trust-volume only to overwrite a replica that may be the better copy",
			Task:   TaskVerify.In(c.Cluster),
		},
		preflight.ReplicaError:   fixDriverError,
		preflight.Misconfigured:  {Action: "fix the storage's configuration as the warning says, and check", Task: show},
		preflight.Syncing:        {Action: "wait for the copy, and check again"},
		preflight.NeverCopied:    {Action: "bring the active site back if you can, because a forced failover may find no replica"},
		preflight.GroupElsewhere: fixDriverError,
		preflight.NotFollowing:   fixDriverError,
		preflight.Lagging: {
			Action: "check the link to " + c.SiteName(c.Site) + " and the load of both sites, and watch the lag",
			Task:   show,
		},
		preflight.PointLagging: {Action: "see what delays the points", Task: Task{Kind: taskShowPointStatus}},

		preflight.SourceLost:       failOver,
		preflight.SourceLostUnsure: failOver,
		preflight.ReplicasMissing:  {Action: "find them", Task: drill},
		preflight.NoLeader:         status,
		preflight.NotMeasured:      {Action: "if this lasts, check the members", Task: show},
		preflight.DriverSilent:     {Action: "check the replication with the storage's own tools"},
		preflight.SomeReplicas:     {Action: "fix what the driver reports, or test each replica", Task: drill},
		preflight.Unsynced:         {Action: "look again after the next sync"},
	}[preflight.Cause(c.Code)]
}

func serverRemedy(c client.Cause) Step {
	followDisks := Step{Action: "wait for the replicas", Task: taskFollowDisks.In(c.Cluster)}
	return map[string]Step{
		client.CauseDisksUnselected: {
			Action: "replicate the disks of those that matter, and first see the cost",
			Task:   Task{Kind: taskPlanDisks},
		},
		client.CauseDisksFlattening: followDisks,
		client.CauseDisksCopying:    followDisks,
		client.CauseDisksLeftBehind: {
			Action: "fail over to " + c.SiteName(c.Site) + " when it works; if the site will not return, delete each instance, or see how to start it on other disks",
			Task:   TaskShowInstances.In(c.Cluster),
		},

		client.CausePointsDriver:       pointGapRemedy(fsm.GapDriver, c.Cluster, ""),
		client.CausePointsSplit:        pointGapRemedy(fsm.GapSplit, c.Cluster, ""),
		client.CausePointsTooManyDisks: pointGapRemedy(fsm.GapTooMany, c.Cluster, ""),
		client.CausePointsNoPoint:      pointGapRemedy(fsm.GapNoPoint, c.Cluster, ""),
		client.CausePointsHistoryGap:   {Action: "see why the points have stopped", Task: Task{Kind: taskShowPointStatus}},
		client.CausePointsWaiting:      {Action: "wait for the recovery point", Task: Task{Kind: TaskListPoints}},
		client.CausePointsPartial:      pointGapRemedy(fsm.GapPartial, c.Cluster, ""),

		client.CauseImageNotCopied: {
			Action: "wait for Glance to copy the image; if this lasts, see the leader's log and the log of glance-api",
		},
		client.CauseImageUnchecked: {Action: "check Glance, and name its store at each site in openstack.image_stores"},

		client.CauseEmptyProject: {Action: "give the id of the project, not its name", Task: Task{Kind: taskListProjects}},
		client.CauseNoNova:       {Action: "set openstack.nova in its configuration, or ask another node"},
		client.CauseNovaSilent: {
			Action: "check Nova, or give a large cloud more time",
			Task:   Task{Kind: TaskShowAllProtection, Options: "--nova-wait " + explain.Span(client.ServerListTime)},
		},
		client.CauseNotChecked: {Action: "check it now", Task: Task{Kind: taskCheckInstance}},
		client.CauseNotInNova:  {Action: "make sure that each reconnects by itself after a failover, or delete its attachment"},
		client.CauseNoVolumes:  {Action: "recreate those that matter, with all their disks on replicated volumes"},
		client.CauseOldConnection: {
			Action: "recover the instances",
			Task:   TaskServers.In(c.Cluster).With("--wait"),
		},
		client.CauseComputeHostDown: computeHostRemedy(),
		client.CauseNoForecast:      {Action: "bring the group and its cluster to the same site"},
	}[c.Code]
}
