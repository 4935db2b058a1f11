package explain

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// conditionWords are the words for one [fsm.Condition].
type conditionWords struct {
	phrase string // follows the volume, as in "is blocked"
	cause  string // holds for every volume with the condition

	// detail may say more than cause about one volume. The volume's owner may read it.
	detail func(*fsm.State, *fsm.Volume, Naming) string
}

//nolint:gochecknoglobals // a table of constants, which Go cannot have
var conditions = map[fsm.Condition]conditionWords{
	fsm.ConditionPending: {
		phrase: "has a pending failover", cause: "the active site could not promote its replica",
		detail: func(_ *fsm.State, v *fsm.Volume, n Naming) string {
			return n.SitePhrase(v.PendingAt) + " could not promote its replica"
		},
	},
	fsm.ConditionLeftBehind: {
		phrase: "is left behind", cause: "a failover has left its data at another site",
		detail: func(state *fsm.State, v *fsm.Volume, n Naming) string {
			site, _ := state.LostAt(v.ID)
			return "a failover has left its data at " + n.SitePhrase(cmp.Or(site, v.Site))
		},
	},
	fsm.ConditionRollingBack: {phrase: "is rolling back", cause: "it is returning to a recovery point"},
	fsm.ConditionBlocked: {
		phrase: "is blocked", cause: "a failover has promoted a damaged or outdated replica, or a rescue has replaced it",
		detail: func(_ *fsm.State, v *fsm.Volume, _ Naming) string { return BlockCauses(v.Blocked.Names()) },
	},
	fsm.ConditionSwitched:   {phrase: "is switched", cause: "someone has promoted or demoted it at the storage"},
	fsm.ConditionUnsurveyed: {phrase: "is unsurveyed", cause: "its record has yet to be compared with the storage"},
	fsm.ConditionUnconfirmedOwner: {
		phrase: "has an unconfirmed owner",
		cause:  "a state restore or a quorum recovery may have lost its transfer to another project",
	},
	fsm.ConditionUnconfirmedUse: {
		phrase: "has an unconfirmed use",
		cause:  "a state restore or a quorum recovery may have lost one of its attachments",
	},
	fsm.ConditionRetained:      {phrase: "is retained", cause: "it was deleted, and its data are kept for a while"},
	fsm.ConditionMigrating:     {phrase: "is migrating", cause: "its data are being copied to other storage"},
	fsm.ConditionUntransferred: {phrase: "is untransferred", cause: "the storage has yet to give it to its new project"},
	fsm.ConditionMaintenance:   {phrase: "is in maintenance", cause: "an administrator has taken it out of use"},
	fsm.ConditionUncreated:     {phrase: "is uncreated", cause: "the storage does not have its data"},
	fsm.ConditionIncomplete:    {phrase: "is incomplete", cause: "a copy into it has not ended, so its data may be a mixture"},
	fsm.ConditionBeingCopied:   {phrase: "is being copied", cause: "a snapshot, a clone or a backup of it is under way"},
	fsm.ConditionStranded: {
		phrase: "is stranded", cause: "it is not replicated, and only the secondary site has it",
		detail: func(_ *fsm.State, v *fsm.Volume, n Naming) string {
			return "it is not replicated, and only " + n.SitePhrase(v.Site) + " has it"
		},
	},
	fsm.ConditionSuspect: {
		phrase: "is suspect", cause: "a drill or the verification has found a copy of it faulty",
		detail: func(state *fsm.State, v *fsm.Volume, n Naming) string {
			var sites []string
			for _, finding := range state.RelevantSuspects(v) {
				sites = append(sites, n.SiteName(finding.Site))
			}
			return "a drill or the verification has found its copy at " + strings.Join(sites, " and ") + " faulty"
		},
	},
}

// ConditionPhrase returns what follows a volume in a sentence about a condition, as in "is blocked". It also
// words a condition of a newer release.
func ConditionPhrase(c fsm.Condition) string {
	return cmp.Or(conditions[c].phrase, fmt.Sprintf("has the condition %s", c))
}

// ConditionCause says why any volume has a condition. It is empty for one of a newer release.
func ConditionCause(c fsm.Condition) string { return conditions[c].cause }

// ConditionDetail says why one volume has a condition. It names no other project, and quotes no driver.
func ConditionDetail(state *fsm.State, v *fsm.Volume, c fsm.Condition, n Naming) string {
	if detail := conditions[c].detail; detail != nil {
		return detail(state, v, n)
	}
	return ConditionCause(c)
}
