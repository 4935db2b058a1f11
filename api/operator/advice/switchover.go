package advice

import (
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// CanSwitchOver reports whether the active site of a cluster works, so that a switchover to a target would
// spare the writes that a forced failover loses.
func CanSwitchOver(cl client.Cluster, target string) bool {
	works := slices.ContainsFunc(cl.Outlook, func(o client.Outlook) bool { return o.InUse && o.State == client.SiteWorking })
	return works && !cl.Held && siteNamed(cl, target).Mode == client.Planned
}

// SwitchoverOffer returns the lines that precede the confirmation of a forced failover from a healthy site.
// The arguments are those of the switchover.
func SwitchoverOffer(sitePhrase, arguments string) []string {
	return []string{
		Capitalize(sitePhrase) + " is healthy, by the members' last report. A switchover would lose no data.",
		"To switch over instead, press Ctrl-C and type: lockstep switchover " + arguments,
		"",
	}
}

// runFlags spells what a failover does after the switch.
func runFlags(o client.RunOptions) (flags string) {
	if o.Servers {
		flags = "--instances"
	}
	if o.Enable {
		flags = join(" ", flags, "--enable")
	}
	return flags
}

// AttachedStakes returns what an operator must know before allowing a planned failover with attached clients.
func AttachedStakes(clients uint64) []string {
	if clients == 0 {
		return nil
	}
	return []string{explain.Count(clients, "attached client") + " will keep running, and lose the writes that are made during the switch."}
}
