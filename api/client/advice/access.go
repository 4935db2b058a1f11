package advice

import (
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
)

// accessSteps returns the steps for nodes that cannot log in to Keystone, or that would let no operator
// in without it.
func accessSteps(peers []client.Peer) (steps []Step) {
	var rejected, withoutToken []string
	var accountError string
	for _, p := range peers {
		if !p.Alive || p.Upkeep == nil {
			continue
		}
		if p.Upkeep.Access.AccountError != "" {
			rejected = append(rejected, p.ID)
			accountError = p.Upkeep.Access.AccountError
		}
		if p.Upkeep.Access.NoEmergencyToken {
			withoutToken = append(withoutToken, p.ID)
		}
	}
	if len(rejected) > 0 {
		steps = append(steps, Step{
			Level:   Bad,
			Problem: "on " + strings.Join(rejected, ", ") + ", " + accountError,
			Action:  "correct the account, its password file, or auth.keystone",
		})
	}
	if len(withoutToken) > 0 {
		steps = append(steps, Step{
			Level:   Warn,
			Problem: "no emergency access on " + strings.Join(withoutToken, ", ") + ": a Keystone outage would lock operators out",
			Action:  "set auth.emergency_tokens to a token file, and add a token from",
			Command: "lockstep token create --user NAME --role operator",
		})
	}
	return steps
}
