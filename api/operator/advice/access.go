package advice

import (
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
)

const codeKeystoneUnavailable Code = "keystone_unavailable"

// Access returns the steps for nodes that cannot use Keystone, or that would let no operator in without it.
func Access(peers []client.Peer) (steps []Step) {
	var cutOff, rejected, withoutToken []string
	var keystoneError, accountError string
	for _, p := range peers {
		if !p.Alive || p.Upkeep == nil {
			continue
		}
		if p.Upkeep.Access.KeystoneError != "" {
			cutOff = append(cutOff, p.ID)
			keystoneError = p.Upkeep.Access.KeystoneError
		}
		if p.Upkeep.Access.AccountError != "" {
			rejected = append(rejected, p.ID)
			accountError = p.Upkeep.Access.AccountError
		}
		if p.Upkeep.Access.NoEmergencyToken {
			withoutToken = append(withoutToken, p.ID)
		}
	}

	if len(cutOff) > 0 {
		steps = append(steps, Step{
			Code: codeKeystoneUnavailable, Level: Bad,
			Summary: "Keystone is unavailable from " + strings.Join(cutOff, ", ") + ", so users' requests and instance recovery fail",
			Detail:  keystoneError,
			Action:  "repair Keystone, and use an emergency token until then: see docs/runbooks.md#keystone-is-down",
		})
	}
	if len(rejected) > 0 {
		steps = append(steps, Step{
			Code: "account_rejected", Level: Bad,
			Summary:  "on " + strings.Join(rejected, ", ") + ", " + accountError,
			headline: "Keystone rejects the account of a node",
			Action:   "correct the account, its password file, or auth.keystone",
		})
	}
	if len(withoutToken) > 0 {
		steps = append(steps, Step{
			Code: "no_emergency_access", Level: Warn,
			Summary: "no emergency access on " + strings.Join(withoutToken, ", "),
			Detail:  "a Keystone outage would lock operators out",
			Action:  "set auth.emergency_tokens to a token file, and add a token from",
			Task:    Task{Kind: taskCreateToken},
		})
	}
	return steps
}

// addKeystoneCaveats adds a step to each outage whose advised failover depends on an unavailable Keystone.
func addKeystoneCaveats(needs []need, peers []client.Peer) {
	if !slices.ContainsFunc(Access(peers), func(s Step) bool { return s.Code == codeKeystoneUnavailable }) {
		return
	}
	caveat := followUp("while Keystone is unavailable, fail over without --instances, and recover the instances later",
		TaskServers.In("").With("--wait"))
	for i, n := range needs {
		if n.rank == rankOutage && n.steps[0].needsNova {
			needs[i].steps = append(needs[i].steps, caveat)
		}
	}
}
