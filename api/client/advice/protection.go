package advice

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Verdict says in a word or two how a volume or a server is protected.
func Verdict(verdict string) Sentence {
	if verdict == client.Unprotected {
		return Sentence{Level: Bad, Text: "not protected"}
	}
	return Sentence{Level: map[string]Level{client.Protected: Good, client.ProtectionUnknown: Warn}[verdict], Text: verdict}
}

// Protection counts the volumes and servers that are not protected. More counts the others.
func Protection(p client.Protection) Sentence {
	v, s := p.VolumeCounts, p.ServerCounts
	var all []string
	if v.Unprotected+s.Unprotected > 0 {
		all = append(all, theyAre(v.Unprotected, s.Unprotected)+" not protected.")
	}
	switch {
	case v.Unknown+s.Unknown > 0:
		all = append(all, "It is unknown whether "+theyAre(v.Unknown, s.Unknown)+" protected.")
	case p.Verdict == client.ProtectionUnknown && v.Protected == 0:
		all = append(all, "It is unknown whether anything is protected.")
	case p.Verdict == client.ProtectionUnknown:
		all = append(all, "It is unknown whether the servers are protected.")
	}
	switch {
	case v.Protected+s.Protected > 0 && len(all) == 0:
		all = append(all, theyAre(v.Protected, s.Protected)+" protected, and none is at risk.")
	case v.Protected+s.Protected > 0:
		all = append(all, theyAre(v.Protected, s.Protected)+" protected.")
	case len(all) == 0:
		all = append(all, "There are no volumes to protect.")
	}
	if v.Empty > 0 {
		all = append(all, theyAre(v.Empty, 0)+" without data.")
	}
	if !p.NovaAnswered {
		all = append(all, "No server was checked with Nova.")
	}
	return Sentence{Level: Verdict(p.Verdict).Level, Text: all[0], More: strings.Join(all[1:], " ")}
}

func volumesAndServers(volumes, servers int) (text string) {
	if volumes > 0 {
		text = explain.Count(volumes, "volume")
	}
	if servers > 0 {
		text = join(" and ", text, explain.Count(servers, "server"))
	}
	return text
}

func theyAre(volumes, servers int) string {
	if volumes+servers == 1 {
		return volumesAndServers(volumes, servers) + " is"
	}
	return volumesAndServers(volumes, servers) + " are"
}

// OwnOnly explains [client.VolumeProtections.OwnOnly].
const OwnOnly = "Your role may list only the volumes of its own project."

// Protect returns a cause with its remedy. The forecast's own words for a server include the remedy.
func Protect(c client.SharedCause) Step {
	s, who := serverRemedy(c.Cause), join(" of ", volumesAndServers(c.Volumes, c.Servers), c.Cluster)
	if s.String() == "" {
		s = volumeRemedy(c.Cause)
	}
	if s.String() == "" && c.Servers > 1 {
		who = fmt.Sprintf("%s, such as %s", who, c.Example)
	}
	s.Level, s.Problem = Verdict(c.Verdict).Level, join(": ", who, c.Message)
	return s
}

// KnownCause reports whether a code names a cause in this release, or in the answer of another.
func KnownCause(p client.Protection, code string) bool {
	const withoutRemedy = "affinity anti_affinity capacity devices evacuated groups host_alive host_down host_silent key local_disk locked " +
		"no_data no_host no_match no_room other_cluster pin specs state unknown volume_lost vtpm zone"
	return Protect(client.SharedCause{Cause: client.Cause{Code: code}}).String() != "" || slices.Contains(strings.Fields(withoutRemedy), code) ||
		slices.ContainsFunc(p.Causes, func(c client.SharedCause) bool { return c.Code == code })
}

func volumeRemedy(c client.Cause) Step {
	show, drill := "lockstep cluster show "+c.Cluster, "lockstep drill "+c.Cluster+" "+c.Site+" --wait"
	mend := Step{Action: "mend what the driver reports, and check", Command: show}
	status := Step{Action: "take the next step of", Command: "lockstep status"}
	escape := Step{Action: "bring the site back, or fail over by the steps of", Command: status.Command}
	return map[preflight.Cause]Step{
		preflight.NoTarget:         {Action: "add a second site to the backend on each node, and then give the volumes a replicated type; or move each with `lockstep volume retype --migrate`"},
		preflight.Unreplicated:     {Action: "give each volume a replicated type", Command: "openstack volume set --type TYPE --retype-policy on-demand VOLUME"},
		preflight.LeftBehind:       {Action: "fail over to " + c.Site + " when it works; if it will not return", Command: "lockstep volume forget VOLUME " + c.Site},
		preflight.Switched:         {Action: "undo that", Command: "lockstep cluster settle " + c.Cluster + " --wait"},
		preflight.NotReprotected:   {Action: "reprotect " + c.Site + " by the steps of", Command: status.Command},
		preflight.TargetLost:       {Action: "make " + c.Site + " reachable again"},
		preflight.NoFailover:       status,
		preflight.ReplicaFaulty:    {Action: "have the storage copy it anew, and test it again", Command: drill},
		preflight.ReplicaError:     mend,
		preflight.Misconfigured:    {Action: "fix the storage's configuration as the warning says, and check", Command: show},
		preflight.Syncing:          {Action: "wait for the copy, and check again"},
		preflight.NeverCopied:      {Action: "bring the site in use back if you can, because a forced failover may find no replica"},
		preflight.GroupElsewhere:   mend,
		preflight.NotFollowing:     mend,
		preflight.Lagging:          {Action: "check the link to " + c.Site + " and the load of both sites, and watch the lag", Command: show},
		preflight.SourceLost:       escape,
		preflight.SourceLostUnsure: escape,
		preflight.ReplicasMissing:  {Action: "find them", Command: drill},
		preflight.NoLeader:         status,
		preflight.NotMeasured:      {Action: "if this lasts, check the members", Command: show},
		preflight.DriverSilent:     {Action: "check the replication with the storage's own tools"},
		preflight.SomeReplicas:     {Action: "mend what the driver reports, or test each replica", Command: drill},
		preflight.Unsynced:         {Action: "look again after the next sync"},
	}[preflight.Cause(c.Code)]
}

func serverRemedy(c client.Cause) Step {
	return map[string]Step{
		client.CauseEmptyProject:  {Action: "give the id of the project, not its name", Command: "openstack project list"},
		client.CauseNoNova:        {Action: "set openstack.nova in its configuration, or ask another node"},
		client.CauseNovaSilent:    {Action: "check Nova, or give a large cloud more time", Command: "lockstep protection --nova-wait " + explain.Span(client.ServerListTime)},
		client.CauseNotInNova:     {Action: "make sure that each reconnects by itself after a failover, or delete its attachment"},
		client.CauseNoVolumes:     {Action: "create those that matter anew, with all their disks on replicated volumes"},
		client.CauseOldConnection: {Action: "let the servers follow", Command: "lockstep servers follow " + c.Cluster + " --wait"},
		client.CauseNoForecast:    {Action: "bring the group and its cluster to the same site"},
	}[c.Code]
}
