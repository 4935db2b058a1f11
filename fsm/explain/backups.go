package explain

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// maxFallbacks bounds how many backups a finding names.
const maxFallbacks = 5

func backups(b preflight.Backups, n Naming) Words {
	site := n.SitePhrase(b.Site)
	parts := []string{fmt.Sprintf("%d of %s would be out of reach without %s", b.Lost, Count(b.All, "backup"), site)}
	for _, store := range b.Stores {
		parts = append(parts, "store "+store.Name+" is at that site")
	}

	if b.Jobs > 0 {
		parts = append(parts, fmt.Sprintf("%s would fail without the stores at %s", Count(b.Jobs, "job"), n.SiteName(b.Site)))
	}
	if b.Without > 0 {
		parts = append(parts, Count(b.Without, "volume")+" would stay without a reachable backup")
	}

	for _, f := range b.Fallbacks[:min(len(b.Fallbacks), maxFallbacks)] {
		parts = append(parts, fmt.Sprintf("volume %s stays, and has backup %s of %s", cmp.Or(f.Volume.Name, f.Volume.ID), f.Backup.ID, day(f.Backup.DataAt)))
	}
	if more := len(b.Fallbacks) - maxFallbacks; more > 0 {
		parts = append(parts, fmt.Sprintf("%d more stay with a backup", more))
	}
	if len(b.Rescued) > 0 {
		parts = append(parts, fmt.Sprintf(
			"%s would stay (%s): first give each a replicated type",
			Count(len(b.Rescued), "rescued volume"), strings.Join(b.Rescued[:min(len(b.Rescued), maxFallbacks)], ", ")))
	}
	if b.Doubted > 0 {
		parts = append(parts, fmt.Sprintf("%d of these backups could not be read the last time", b.Doubted))
	}

	if len(b.Fallbacks) > 0 {
		parts = append(parts, "afterwards, type: lockstep volume backup rescue "+b.Cluster)
	}

	return Words{Value: strconv.Itoa(b.Lost), Threshold: "0 out of reach", Message: strings.Join(parts, "; ")}
}
