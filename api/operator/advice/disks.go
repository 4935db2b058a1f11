package advice

import (
	"fmt"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Bytes is like [explain.ByteSize], but rounds an amount below 1 GiB up to whole MiB.
func Bytes(n int64) string {
	const mebibyte, gibibyte = 1 << 20, 1 << 30
	if n >= gibibyte {
		return explain.ByteSize(uint64(n))
	}
	return fmt.Sprintf("%d MiB", (n+mebibyte-1)/mebibyte)
}

// VolumesAndDisks names a total that includes some of Nova's disks, or none. The adjective may be empty.
func VolumesAndDisks[N int | uint64](total, disks N, adjective string) string {
	return explain.VolumesAndDisks(total, disks, adjective)
}

// DiskSelection says which instances a selection matches.
func DiskSelection(s client.DiskSelection) string {
	if s.All {
		return "all instances"
	}
	var conditions []string
	if len(s.Projects) > 0 {
		conditions = append(conditions, "of project "+strings.Join(s.Projects, ", "))
	}
	if s.Property != "" {
		conditions = append(conditions, "with the property "+s.Property)
	}
	if len(conditions) == 0 {
		return "no instance"
	}
	return "the instances " + strings.Join(conditions, ", and those ")
}

// DiskProgress counts the instances by the stage of their disks.
func DiskProgress(r client.DiskReplication) string {
	text := fmt.Sprintf("%d of %s replicated", r.Replicated, explain.Count(r.Total(), "instance"))
	if r.Copying > 0 {
		text += fmt.Sprintf(", %d copying", r.Copying)
	}
	if r.Flattening > 0 {
		text += fmt.Sprintf(", %d flattening (%s left)", r.Flattening, Bytes(r.SharedBytes))
	}
	if r.Waiting > 0 {
		text += fmt.Sprintf(", %d waiting", r.Waiting)
	}
	if r.NotReprotected > 0 {
		text += fmt.Sprintf(", %d without replicas until the reprotect", r.NotReprotected)
	}
	if r.Pending > 0 {
		text += fmt.Sprintf(", %d with a pending failover", r.Pending)
	}
	if r.LeftBehind > 0 {
		text += fmt.Sprintf(", %d left behind by a failover", r.LeftBehind)
	}
	return text
}

// DiskPlan says what a selection would change and cost, one sentence for each.
func DiskPlan(p client.DiskPlan) (sentences []string) {
	if p.Start > 0 {
		sentences = append(sentences, "Replication would start for the disks of "+explain.Count(p.Start, "instance")+".")
	}
	if p.Start > 0 && p.Cost != nil {
		sentences = append(sentences,
			fmt.Sprintf("Flattening adds %s at the active site, cannot be undone, and takes about %s at %s/s.",
				Bytes(p.Cost.FlattenBytes), p.Cost.FlattenTime, Bytes(p.Selection.Rate)),
			"The replicas take "+Bytes(p.Cost.TargetBytes)+" at the target. Both figures are before Ceph's own redundancy.")
	}

	if p.Keep > 0 {
		sentences = append(sentences, "Replication would continue for "+explain.Count(p.Keep, "instance")+".")
	}
	if p.Stop > 0 {
		sentences = append(sentences, "Replication would stop for "+explain.Count(p.Stop, "instance")+", whose replicas would be deleted.")
	}

	if len(sentences) == 0 && p.Selection.SelectsAny() {
		return []string{"No selected instance has a disk in Nova's pool at the active site. Instances that get one later would be replicated."}
	}
	if len(sentences) == 0 {
		return []string{"No instance's disks would be replicated."}
	}
	return sentences
}
