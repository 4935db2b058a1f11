package explain

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// rollingBack replaces the sentence for [fsm.VolumeBlocked] if only a rollback blocks the volume.
const rollingBack = "volume {value} is returning to a recovery point; if that lasts, type: lockstep points list {value}"

// OnlyRollback reports whether the names of some [fsm.DivergenceCauses] stand for no damage, but for a
// rollback that ends by itself.
func OnlyRollback(names []string) bool { return slices.Equal(names, fsm.CauseRollback.Names()) }

// BlockCauses says what may be wrong with a blocked volume, given the names of its [fsm.DivergenceCauses].
func BlockCauses(names []string) string {
	texts := map[string]string{
		"transfer":   "may be from before its transfer, and have data of the former owner",
		"offer":      "may be from before its owner offered it to another project",
		"damage":     "was found damaged",
		"restore":    "may lack all or part of a backup that was restored",
		"reimage":    "may lack all or part of a reimage",
		"revert":     "may lack all or part of a revert to a snapshot or a recovery point",
		"new_key":    "may need the previous encryption key",
		"first_copy": "may have only a part of its first copy",
		"rollback":   "has yet to return to a recovery point",
	}

	if slices.Contains(names, "storage_transfer") {
		return "the storage has failed to give it to its new project"
	}

	const superseded = "a rescue has replaced it, and the rescued volume may have newer data"
	others := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "superseded" })
	if len(others) == 0 && len(names) > 0 {
		return superseded
	}
	if len(others) < len(names) {
		return superseded + ", and " + BlockCauses(others)
	}

	var parts []string
	for _, name := range names {
		if text, known := texts[name]; known {
			parts = append(parts, text)
		} else {
			parts = append(parts, "has the fault "+name)
		}
	}
	return "its replica " + strings.Join(parts, ", and ")
}

func blockedVolumes(blocked preflight.BlockedVolumes) Words {
	const most = 3
	var named []string
	for _, v := range blocked[:min(len(blocked), most)] {
		named = append(named, v.ID+" ("+BlockCauses(v.Causes)+")")
	}
	if more := len(blocked) - len(named); more > 0 {
		named = append(named, fmt.Sprintf("%d more", more))
	}
	return Words{
		Value: strconv.Itoa(len(blocked)), Threshold: "0 volumes",
		Message: fmt.Sprintf("the failover blocks %s: %s; to use one afterwards, type: lockstep volume accept VOLUME",
			Count(len(blocked), "volume"), strings.Join(named, ", ")),
	}
}
