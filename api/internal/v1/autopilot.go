package v1

import (
	"fmt"
	"net/http"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// showAutopilot answers GET /v1/autopilot.
func (h *Handlers) showAutopilot(x *web.Exchange) error {
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	node, configured, err := h.Node.ConfiguredAutopilot(x.Context())
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, autopilotOf(x.State.Autopilot(), node, configured))
}

// setAutopilot answers PUT /v1/autopilot. It asks for the configuration before the commit,
// because an error afterwards would wrongly suggest that nothing was changed.
func (h *Handlers) setAutopilot(x *web.Exchange) error {
	var asked client.AutopilotChange
	if err := x.Decode(h.schemas, "autopilot_set", &asked); err != nil {
		return err
	}

	cmd := fsm.SetAutopilot{Rules: fsm.Autopilot{Voters: asked.Voters}, Unset: asked.Unset}
	var err error
	if cmd.Rules.ReplaceVoterAfter, err = durationOf(fsm.RuleReplaceVoterAfter, asked.ReplaceVoterAfter); err != nil {
		return err
	}
	if cmd.Rules.RemoveNodeAfter, err = durationOf(fsm.RuleRemoveNodeAfter, asked.RemoveNodeAfter); err != nil {
		return err
	}
	if cmd.Rules == (fsm.Autopilot{}) && len(cmd.Unset) == 0 {
		return web.BadRequest("The request changes nothing: give voters, replace_voter_after, remove_node_after or unset.")
	}
	if wrong := cmd.Rules.Check(); len(wrong) > 0 {
		return wrong[0]
	}

	node, configured, err := h.Node.ConfiguredAutopilot(x.Context())
	if err != nil {
		return err
	}
	if err := x.Commit("the autopilot", cmd); err != nil {
		return err
	}
	return x.JSON(http.StatusOK, autopilotOf(x.State.Autopilot(), node, configured))
}

// durationOf returns the duration in a field of a body, or nil if the field is absent. It also takes
// whole days, as in 7d.
func durationOf(field, text string) (*time.Duration, error) {
	if text == "" {
		return nil, nil //nolint:nilnil // the rule is not set
	}
	d, err := client.ParseSpan(text)
	if err != nil {
		return nil, web.FieldFault(field, text, fmt.Sprintf("%s %q must be a duration such as 10s, 48h or 7d.", field, web.Cut(text)))
	}
	return &d, nil
}

// autopilotOf returns the rules in force. The rules in set apply to the whole deployment. Any others come from
// configured, which is the configuration of the named node.
func autopilotOf(set fsm.Autopilot, node string, configured fsm.Autopilot) client.Autopilot {
	return client.Autopilot{
		AutopilotRules: rulesOf(set.Over(configured)), Set: set.Set(), Node: node, Configured: rulesOf(configured),
	}
}

// rulesOf returns rules that are all set.
func rulesOf(rules fsm.Autopilot) client.AutopilotRules {
	return client.AutopilotRules{
		Voters: *rules.Voters, ReplaceVoterAfter: rules.ReplaceVoterAfter.String(), RemoveNodeAfter: rules.RemoveNodeAfter.String(),
	}
}
