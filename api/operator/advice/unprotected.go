package advice

import (
	"cmp"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
)

// Unprotected returns a step for unprotected volumes and instances that no other step of their clusters explains.
func Unprotected(clusters ...client.Cluster) []Step {
	var volumes, instances int
	var names []string
	for _, cl := range clusters {
		counts := cmp.Or(cl.Coverage, &client.Coverage{})
		if counts.Volumes.Unprotected+counts.Servers.Unprotected == 0 || !isStable(cl) {
			continue
		}
		explains := func(n need) bool { return n.rank < rankFault && n.rank != rankEnable && n.rank != rankNodes }
		if !slices.ContainsFunc(clusterNeeds(cl, nil), explains) {
			volumes += counts.Volumes.Unprotected
			instances += counts.Servers.Unprotected
			names = append(names, cl.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}

	step := Step{
		Code: "unprotected", Level: Warn,
		Subject: joinFirstFew(names, ", "),
		Summary: countWithVerb(volumes, instances) + " not protected",
		Action:  "see why, and what protects them",
		Task:    Task{Kind: TaskShowAllProtection},
	}
	if len(names) == 1 {
		step.Task = TaskShowProtection.In(names[0])
	}
	return []Step{step}
}
