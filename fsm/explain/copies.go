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

func copies(c preflight.Copies, mode fsm.Mode, naming Naming) Words {
	var doubts []string
	newer := naming.SiteName(c.Newer)
	switch {
	case c.Newer == "":
	case c.NewerBy < 0:
		doubts = append(doubts, fmt.Sprintf("%[1]s may have newer data, because the target's age is unknown: consider a failover to %[1]s", newer))
	default:
		doubts = append(doubts, fmt.Sprintf("%[1]s has data that are %[2]s newer: to keep them in use, fail over to %[1]s", newer, Lag(c.NewerBy)))
	}

	if len(c.Suspects) > 0 {
		doubts = append(doubts, suspects(c, mode))
	}
	if n := len(c.ChangedSnapshots); n > 0 {
		doubts = append(doubts, fmt.Sprintf("replication has damaged %s, first %s: the failover changes those data, and tells the owners; "+
			"to see what to do, type: lockstep cluster verification show %s", Count(n, "snapshot"), c.ChangedSnapshots[0].SnapshotID, c.Cluster))
	}
	if risk := c.DamageRisk; risk.Volumes > 0 {
		doubts = append(doubts, DamageRisk(risk.Volumes, risk.VerifiedAt.Time()))
	}

	if c.Strays > 0 {
		doubts = append(doubts, fmt.Sprintf("someone has switched %s at the storage; to undo that, type: lockstep cluster settle %s", Count(c.Strays, "volume"), c.Cluster))
	}
	if !c.Ancestry {
		doubts = append(doubts, "the storage cannot tell whether a replica is damaged or newer than its source, so replication may overwrite a better copy")
	}

	return Words{Value: strconv.Itoa(len(doubts)), Threshold: "0 doubts", Message: cmp.Or(strings.Join(doubts, "; "), "none is known to be faulty, or newer elsewhere")}
}

// DamageRisk explains the fields of an [fsm.DamageRisk], and says what to do.
func DamageRisk(volumes uint64, verifiedAt time.Time) string {
	when := "not every replica has had one"
	if !verifiedAt.IsZero() {
		when = verifiedAt.UTC().Format(time.DateTime) + " UTC or later"
	}
	return fmt.Sprintf("replication may have damaged up to %s since the last verification (%s); "+
		"the former primary may have the only intact copies, so rescue the volumes that you doubt before you reprotect it",
		Count(volumes, "replica"), when)
}

func suspects(c preflight.Copies, mode fsm.Mode) string {
	finder := "a drill"
	if c.Suspects[0].Differs {
		finder = "verification"
	}
	found := fmt.Sprintf("%s has found %s faulty, first that of %s", finder, Count(len(c.Suspects), "replica"), c.Suspects[0].VolumeID)
	switch {
	case mode == fsm.Forced:
		return found + ": a forced failover promotes it as it is, and blocks it if it was found damaged"
	case c.Ancestry:
		return found + ": the driver reads all of it, and repairs it or refuses"
	}
	return found
}

// Stray says which sites accept writes to a volume that someone has switched.
func Stray(s preflight.Stray, n Naming) string {
	switch {
	case s.Twice:
		return fmt.Sprintf("is writable at both %s and %s", n.SiteName(s.Site), n.SiteName(s.OpenAt))
	case s.OpenAt == "":
		return "is not writable at " + n.SiteName(s.Site)
	}
	return fmt.Sprintf("is writable at %s, not at %s", n.SiteName(s.OpenAt), n.SiteName(s.Site))
}

// Suspect says what a finding means for a volume that works at a site.
func Suspect(f fsm.Suspect, site string, n Naming) string {
	at := n.SiteName(f.Site)
	switch {
	case f.Differs && f.Site == site:
		return fmt.Sprintf("a forced failover has promoted its replica at %s, which differed from it: check its data", at)
	case f.Differs:
		return fmt.Sprintf("its replica at %s differs from it: %s", at, f.Problem)
	case f.Site == site:
		return fmt.Sprintf("a forced failover has promoted its replica at %s, which drill %s had found faulty: check its data",
			at, f.Drill)
	}
	return fmt.Sprintf("drill %s has found its replica at %s faulty, and that has passed no drill since", f.Drill, at)
}
