package advice

import (
	"cmp"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
)

// Policies returns a step for each live node that has refused its changed policy files, and one
// if live nodes apply different rules. What a user may do then depends on the node that answers.
func Policies(peers []client.Peer) (steps []Step) {
	var digests []string
	nodes := map[string][]string{}

	for _, p := range peers {
		if p.Upkeep == nil || !p.Alive {
			continue
		}
		if why := p.Upkeep.Policies.Error; why != "" {
			steps = append(steps, Step{
				Code: "policies_refused", Level: Warn,
				Summary: p.ID + " keeps its previous policies",
				Detail:  why,
				Action:  "fix the file, or the agent will not start again",
			})
		}

		digest := cmp.Or(p.Upkeep.Policies.Digest, "the defaults")
		if nodes[digest] == nil {
			digests = append(digests, digest)
		}
		nodes[digest] = append(nodes[digest], p.ID)
	}

	if len(digests) < 2 {
		return steps
	}
	for i, digest := range digests {
		digests[i] = digest + " at " + strings.Join(nodes[digest], ", ")
	}
	return append(steps, Step{
		Code: "policies_differ", Level: Warn,
		Summary: "the nodes have different policies",
		Detail:  strings.Join(digests, "; "),
		Action:  "give all nodes the same policy files, and the same auth.enforce_new_defaults",
	})
}
