package fsm

import (
	"fmt"
	"strings"
)

// Once a rescue has replaced a volume that stayed behind, the owner works with the new volume. The original
// returns with its site, and lacks all those writes. So it returns blocked (G26).

const backupSourcePrefix = "backup/"

// BackupSource returns the [Volume].RescuedFrom of a volume that is restored from a backup in place of another.
func BackupSource(backup, original string) string {
	return fmt.Sprintf("%s%.100s/%.100s", backupSourcePrefix, backup, original)
}

// RescueBlocksUsable reports whether a rescue into a cluster would block a volume that the log takes for usable.
func (s *State) RescueBlocksUsable(original *Volume, into string) bool {
	_, isLost := s.LostAt(original.ID)
	return s.has(protectsByDefault) && original.ClusterName() != into && !isLost && original.Blocked == 0
}

// supersedeOriginal follows the restore of a backup into a volume. If that completes a rescue of a volume which
// is out of reach, it blocks that volume at its site. So does a rescue into another cluster: that replaces a
// backend which cannot fail over, and whose loss the log therefore lacks.
func (s *State) supersedeOriginal(rescued *Volume, backup string, m Meta) {
	original, isRescue := strings.CutPrefix(rescued.RescuedFrom, BackupSource(backup, ""))
	v, exists := s.Volume(original)
	if !isRescue || !exists || !s.has(protectsByDefault) {
		return
	}
	site, isLost := s.LostAt(original)
	if !isLost && v.ClusterName() == rescued.ClusterName() {
		return // a copy of older data, beside a volume that works
	}
	d, _ := s.Divergence(original, site)
	d.VolumeID = original
	d.Site = site
	d.Index = m.Index
	d.Causes |= CauseSuperseded //mutant:superseded-original-returns
	s.putDivergence(&d)
}
