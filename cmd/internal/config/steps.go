package config

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Step configures a program that runs around the failovers of clusters, or in their drills.
type Step struct {
	Name     string        `yaml:"name"`
	When     string        `yaml:"when"`     // before, fence, after or drill
	Exec     string        `yaml:"exec"`     // absolute path of the program
	Timeout  time.Duration `yaml:"timeout"`  // 0: see [Step.EndsAfter]
	Clusters []string      `yaml:"clusters"` // empty: all

	// Repeatable lets a run retry an after hook until it succeeds.
	Repeatable bool `yaml:"repeatable"`
}

// EndsAfter returns how long the program may run.
func (s Step) EndsAfter() time.Duration { return cmp.Or(s.Timeout, 5*time.Minute) }

// StepsOf returns the steps of a cluster, in their order.
func (c Config) StepsOf(cluster string) []Step {
	return slices.DeleteFunc(slices.Clone(c.Steps), func(s Step) bool {
		return len(s.Clusters) > 0 && !slices.Contains(s.Clusters, cluster)
	})
}

const maxSteps = 16

func (v *validation) steps(c Config) {
	v.check(len(c.Steps) <= maxSteps, "hooks", fmt.Sprint(len(c.Steps), " hooks"), fmt.Sprint("at most ", maxSteps))

	var clusters []string
	for _, b := range c.Backends {
		if b.Cluster != "" {
			clusters = append(clusters, b.Cluster)
		}
	}

	seen := map[string]bool{}
	stages := choices()["hooks[0].when"]
	for i, s := range c.Steps {
		field := fmt.Sprintf("hooks[%d]", i)
		v.name(field+".name", s.Name, "a name for the hook, the same on all nodes")
		v.check(!seen[s.Name], field+".name", s.Name, "a name that no other hook has")
		seen[s.Name] = s.Name != ""

		v.check(slices.Contains(stages, s.When), field+".when", s.When, "one of "+strings.Join(stages, ", "))
		v.check(filepath.IsAbs(s.Exec), field+".exec", s.Exec, "the absolute path of a program, without arguments")
		v.check(!s.Repeatable || s.When == "after", field+".repeatable", "true", "false, unless the hook has when: after")
		v.duration(field+".timeout", s.EndsAfter(), time.Second, time.Hour)
		for j, name := range s.Clusters {
			// A witness runs no hook, and may share this section with the other nodes.
			v.check(len(clusters) == 0 || slices.Contains(clusters, name), fmt.Sprintf("%s.clusters[%d]", field, j), name,
				"a cluster of this node's backends: "+strings.Join(clusters, ", "))
		}
	}
}
