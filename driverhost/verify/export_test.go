package verify

import (
	"context"
	"slices"
)

// RunGroupsOf is Run for the groups of checks that have one of the rules. Of the other
// groups, it only makes the checks that give the driver two volumes and a snapshot.
func RunGroupsOf(ctx context.Context, cfg Config, rules []string) ([]Result, error) {
	basics := []string{
		"a volume is created, and again", "a volume keeps what was written to it",
		"a volume of a volume has its data, and may be larger", "an owner is recorded twice, and then an earlier one",
		"a snapshot is created, and again", "a snapshot is deleted, and again",
	}
	return runChosen(ctx, cfg, func(group []check) []check {
		if slices.ContainsFunc(group, func(c check) bool { return slices.Contains(rules, c.rule) }) {
			return group
		}
		return slices.DeleteFunc(group, func(c check) bool { return !slices.Contains(basics, c.rule) })
	})
}
