package back

import (
	"slices"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
)

// Loss is something that Cinder cannot hold.
type Loss struct {
	Name     string   `json:"name,omitempty"` // by which the operator accepts it; empty if it must be fixed
	What     string   `json:"what"`
	Remedy   string   `json:"remedy"`
	Count    int      `json:"count"`
	Examples []string `json:"examples"` // may hold users' text, but no secret
	Dropped  bool     `json:"dropped"`
}

const maxExamples = 5

type lossKind int

const (
	lostBackend lossKind = iota
	lostTarget
	lostGroupSite
	lostTypeName
	lostValue
	lostRow
	lostChanges
	lostSite
	lostParent
	lostPartial
	lostConnection
	lostDriverData
	lostTransfer
	lostText
	lostSetting
	lostMirroring
	lostBackup
	lostKey
)

// lossTexts returns the description and the remedy of each loss, indexed by its lossKind.
func lossTexts() []Loss {
	return []Loss{
		lostBackend: {
			What:   "volumes or groups on a backend for which Cinder has no service",
			Remedy: "Delete or unmanage them. Or give Cinder the backend under the same name, start only that service once, and make a new dump.",
		},
		lostTarget: {What: "backends at a site that cinder.conf does not name", Remedy: "Fail back, or add the site as a replication_device and make a new dump."},
		lostGroupSite: {
			What:   "groups that are not at the site of their backend, where Cinder's driver would look for them",
			Remedy: "Fail each group over to the site of its backend.",
		},
		lostTypeName: {What: "volume types whose names Cinder's database cannot tell apart", Remedy: "Rename one of each pair."},
		lostValue:    {What: "ids, numbers or data of drivers that do not fit into Cinder's columns", Remedy: "Change or delete these records."},
		lostRow: {
			What:   "records that Cinder has deleted since the import",
			Remedy: "Delete or unmanage them in Lockstep too. Or restore Cinder's database as it was at the migration, and make a new dump.",
		},
		lostChanges: {
			Name: "cinder-changes", What: "changes to Cinder's database or configuration since the import",
			Remedy: "Find out who made them. If dropped, Lockstep's records overwrite them, but what Cinder has created stays.",
		},
		lostSite: {
			Name: "sites", What: "volumes whose newest data is at a site where Cinder will not look",
			Remedy: "Fail over to that site. If dropped, Cinder does not know where their data is.",
		},
		lostParent: {
			Name: "orphans", What: "rows that stayed in Cinder, and belong to something that users have deleted since",
			Remedy: "If dropped, they stay as they are: delete or fix them in Cinder.",
		},
		lostPartial: {
			Name: "partial", What: "marks of volumes into which a copy has failed halfway",
			Remedy: "Reimage, revert or delete them. If dropped, only their status warns of their data.",
		},
		lostConnection: {
			Name: "connections", What: "attachments whose connection no driver could tell",
			Remedy: "Start a member of their backend, or detach them. If dropped, Cinder has them without connection_info.",
		},
		lostDriverData: {
			Name: "driver-data", What: "data of drivers for which Cinder has no place",
			Remedy: "Ask the vendor whether Cinder's driver works without it.",
		},
		lostTransfer: {
			Name: "transfers", What: "transfers whose key Cinder cannot check",
			Remedy: "Have them accepted or deleted. If dropped, they end, and their volumes are available to their owners.",
		},
		lostText: {
			Name: "text", What: "texts that Cinder cannot store: too long, null, or with characters such as emoji",
			Remedy: "Edit them. If dropped, they are cut or empty, and such characters become U+FFFD.",
		},
		lostSetting: {
			Name: "settings", What: "changed settings that Cinder takes from cinder.conf",
			Remedy: "Drop them, and set them in cinder.conf before Cinder starts.",
		},
		lostMirroring: {
			Name: "mirroring", What: "volume types that ask for mirroring by snapshots, which Cinder's RBD driver lacks",
			Remedy: "If dropped, the images stay as they are, but Cinder mirrors new volumes by journal.",
		},
		lostKey: {
			Name: "keys", What: "volumes and backups that share a key with their original, while Cinder deletes a key with its first record",
			Remedy: "Clone each such volume, and delete it. Delete each such backup, and its schedule. " +
				"If dropped, deleting one of a pair makes the other unreadable.",
		},
		lostBackup: {
			Name: "backups", What: "backups that Cinder may not find: of another backup_driver, in one of several stores, in another project's account, or imported twice",
			Remedy: "Delete them, or set backup_driver and make a new dump. If dropped, Cinder lists them, but restores only those in its own store.",
		},
	}
}

// Droppable returns the names of the losses that an operator can accept.
func Droppable() []string {
	var names []string
	for _, l := range lossTexts() {
		if l.Name != "" {
			names = append(names, l.Name)
		}
	}
	slices.Sort(names)
	return names
}

// stillUp returns a blocker if Cinder is running, because an export would start drivers on storage that it uses.
func stillUp(p plan.Plan) []Loss {
	for _, f := range p.Findings {
		if f.Code == plan.ServicesUp {
			return []Loss{{
				What: "services of Cinder that are up", Count: f.Count, Examples: f.Examples,
				Remedy: "Stop them, wait for service_down_time, and make a new dump.",
			}}
		}
	}
	return nil
}

// losses holds the affected records by kind of loss. A record may appear twice.
type losses map[lossKind][]string

func (l losses) add(kind lossKind, example string) { l[kind] = append(l[kind], example) }

// list returns each loss that has occurred. Drop has the names of those that the operator accepts.
func (l losses) list(drop []string) []Loss {
	var list []Loss
	for kind, loss := range lossTexts() {
		cases := slices.Sorted(slices.Values(l[lossKind(kind)]))
		cases = slices.Compact(cases)
		if len(cases) == 0 {
			continue
		}

		loss.Count = len(cases)
		loss.Examples = cases[:min(len(cases), maxExamples)]
		loss.Dropped = slices.Contains(drop, loss.Name)
		list = append(list, loss)
	}
	return list
}
