package explain

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// maxReplicas bounds how many replicas a finding names.
const maxReplicas = 5

// Replica names a volume that may lose more than the others, with the cause and its recovery point.
func Replica(volumeID string, cause fsm.RecoveryCause, recoveryPoint time.Time) string {
	point := "unknown"
	if !recoveryPoint.IsZero() {
		point = recoveryPoint.UTC().Format(time.DateTime) + " UTC"
	}
	return fmt.Sprintf("volume %s (%s, recovery point %s)", volumeID, strings.ReplaceAll(string(cause), "_", " "), point)
}

func replicas(r preflight.Replicas, mode fsm.Mode) Words {
	count := len(r.Named) + r.Unnamed
	w := Words{Value: strconv.Itoa(count), Threshold: "0 broken or syncing, except new volumes", Message: "no replica is broken or syncing"}
	if count == 0 {
		return w
	}
	var names []string
	for _, replica := range r.Named[:min(len(r.Named), maxReplicas)] {
		names = append(names, Replica(replica.VolumeID, replica.Problem, replica.RecoveryPoint))
	}
	effect := "a forced failover may lose more writes of, or fail to promote, "
	if mode == fsm.Planned {
		effect = "a planned failover may have to wait, or be refused, because of "
	}
	w.Message = fmt.Sprintf("%s%s; see: lockstep protection %s", effect, listOf(names, count, "replica"), r.Cluster)
	return w
}

// listOf is like [Names], but counts the items if none has a name.
func listOf(names []string, count int, noun string) string {
	if len(names) == 0 {
		return Count(count, noun)
	}
	return Names(names, count)
}

// SetupProblem says what is wrong at a site, and what follows from it.
func SetupProblem(f preflight.SetupFault, activeSite string, n Naming) string {
	site := n.SitePhrase(f.BackendID)
	active := "the active site " + n.SiteLabel(f.BackendID)
	switch f.Code {
	case preflight.SetupPoolFull:
		if f.BackendID == activeSite {
			return fmt.Sprintf("%s is full, so instances cannot write: %s", active, f.Message)
		}
		return fmt.Sprintf("%s is full, so it can neither replicate nor take over: %s", site, f.Message)
	case preflight.SetupPoolNearlyFull:
		return fmt.Sprintf("%s is nearly full: %s", site, f.Message)
	case preflight.SetupJournalGrowth:
		return fmt.Sprintf("unreplicated writes are filling %s: %s", site, f.Message)
	case preflight.SetupUnreadable:
		return fmt.Sprintf("%s cannot read some replicas, so a forced failover leaves their volumes pending: %s", site, f.Message)
	case preflight.SetupEmptySite:
		return fmt.Sprintf("the storage of %s is empty: %s", site, f.Message)
	case preflight.SetupMirrorStalled:
		return fmt.Sprintf("the mirror daemon at %s has stalled: %s", site, f.Message)
	}

	stopsReceiving := f.Code != preflight.SetupSchedule // a slow schedule only delays what the site sends
	if f.BackendID == activeSite && stopsReceiving {
		return fmt.Sprintf("replication is misconfigured at %s, so nothing may replicate back after a failover: %s", active, f.Message)
	}
	return fmt.Sprintf("replication is misconfigured at %s: %s", site, f.Message)
}

// SetupFault is like [SetupProblem], and adds the driver's remedy.
func SetupFault(f preflight.SetupFault, activeSite string, n Naming) string {
	if f.Remedy == "" {
		return SetupProblem(f, activeSite, n)
	}
	return SetupProblem(f, activeSite, n) + "; to fix it: " + f.Remedy
}

func setup(s preflight.Setup, n Naming) Words {
	var faults []string
	for _, f := range s.Faults {
		faults = append(faults, SetupFault(f, s.From, n))
	}
	return Words{Value: strconv.Itoa(len(faults)), Threshold: "0 faults", Message: strings.Join(faults, "; ")}
}

// InconsistentGroups warns about the result of [fsm.State.InconsistentGroups], which must not be empty.
func InconsistentGroups(groups []fsm.Group) string {
	var names []string
	for _, g := range groups[:min(len(groups), maxGroups)] {
		names = append(names, "group "+cmp.Or(g.Name, g.ID))
	}
	return fmt.Sprintf("the type of %s demands consistent replication, but the driver replicates each volume separately", listOf(names, len(groups), "group"))
}

func consistency(c preflight.Consistency, mode fsm.Mode) Words {
	var parts []string
	if len(c.Groups) > 0 {
		parts = append(parts, InconsistentGroups(c.Groups))
	}
	if c.Servers > 0 {
		parts = append(parts, "the volumes of "+Count(c.Servers, "instance")+" replicate separately")
	}
	if c.Tears {
		parts = append(parts, "the target lacks a recovery point that would align them (see lockstep points status)")
	}
	apart := "an unknown time apart"
	if c.Skew >= 0 {
		apart = "up to " + LagBound(c.Skew) + " apart"
	}
	if c.Skew >= 0 && c.Excluded > 0 {
		apart += ", or more if a replica is broken or syncing"
	}
	parts = append(parts, "a forced failover can recover these volumes to moments "+apart)
	if mode == fsm.Planned {
		parts = append(parts, "this planned failover copies all writes first")
	}
	return Words{Value: cmp.Or(Lag(c.Skew), "unknown"), Threshold: "disks that belong together recover to one moment", Message: strings.Join(parts, "; ")}
}
