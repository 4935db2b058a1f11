package ui

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
)

const policiesPath = root + "/auto"

func findPolicy(ctx context.Context, c *client.Client, name string) (client.AutoPolicy, error) {
	all, err := c.AutoPolicies(ctx)
	if err != nil {
		return client.AutoPolicy{}, err
	}
	i := slices.IndexFunc(all, func(p client.AutoPolicy) bool { return p.Name == name })
	if i < 0 {
		return client.AutoPolicy{}, objection(http.StatusNotFound, "There is no policy %s.", web.Cut(name))
	}
	return all[i], nil
}

// policyButtons returns what a user can do with each policy.
func (l *look) policyButtons(policies []client.AutoPolicy) (all []button) {
	for _, p := range policies {
		if advice.NeedsArming(p) {
			all = append(all, *l.taskButton(advice.Task{Kind: advice.TaskArm, ID: p.Name}))
		}
		if !p.Disarmed && p.Mode != string(fsm.AutoOff) {
			all = append(all, *l.taskButton(advice.Task{Kind: advice.TaskPause, ID: p.Name}))
		}
	}
	return all
}

// isPaused reports whether arming a policy would only end its pause.
func (l *look) isPaused(policy string) bool {
	return slices.ContainsFunc(l.status.Auto, func(p client.AutoPolicy) bool {
		return p.Name == policy && fsm.AutoState(p.State) == fsm.AutoPaused
	})
}

func proposeArming(ctx context.Context, c *client.Client, t advice.Task) (proposal, error) {
	policy, err := findPolicy(ctx, c, t.ID)
	if err != nil {
		return proposal{}, err
	}
	if !advice.NeedsArming(policy) && !policy.PausedUntil.After(time.Now()) { // a new pause is not evaluated yet
		return nothingToDo(policiesPath, "Policy %s is neither disarmed nor paused.", policy.Name)
	}

	p := proposal{
		Question: fmt.Sprintf("Arm policy %s, so that it may fail over to %s again?", policy.Name, policy.SiteName(policy.Target)),
		Stakes:   armingStakes(policy),
		Verb:     "Arm the policy",
		Back:     policiesPath,
		do:       func(s submission) error { return s.api.ArmAuto(ctx, policy.Name) },
	}
	if !policy.Disarmed {
		p.Question = fmt.Sprintf("End the pause of policy %s?", policy.Name)
		p.Verb = "End the pause"
	}

	// The detection timeout has run during the pause, so this consent is like that to a forced failover.
	findsOutage := func(check client.AutoCheck) bool { return check.Passed && check.Name == "silent" }
	if policy.Mode == string(fsm.AutoOn) && slices.ContainsFunc(policy.Checks, findsOutage) {
		p.Stakes = append(p.Stakes, "The active site seems unreachable now, so the policy may fence it and fail over at once.")
		p.Confirm = policy.Name
	}
	return p, nil
}

func armingStakes(p client.AutoPolicy) []string {
	clusters := strings.Join(p.Clusters, ", ")
	if p.Mode != string(fsm.AutoOn) {
		return []string{fmt.Sprintf("Its mode is %s, so it starts no failover of %s itself.", p.Mode, clusters)}
	}
	stakes := []string{fmt.Sprintf("If the active site does not respond for %s, the policy fences it, and forces a failover of %s to %s. "+
		"It asks no operator, and unreplicated writes stay behind.", p.After, clusters, p.SiteName(p.Target))}
	if len(p.AcceptedClusters) > 0 {
		stakes = append(stakes, "Its fence may also stop the instances of "+strings.Join(p.AcceptedClusters, ", ")+", which it does not recover.")
	}
	if len(p.UndrilledClusters) > 0 {
		stakes = append(stakes, "No drill tests the replicas of "+strings.Join(p.UndrilledClusters, ", ")+".")
	}
	return stakes
}

func proposePause(ctx context.Context, c *client.Client, t advice.Task) (proposal, error) {
	policy, err := findPolicy(ctx, c, t.ID)
	if err != nil {
		return proposal{}, err
	}

	stake := "It starts no failover during the pause. If the active site is unreachable at its end, the policy decides at once."
	if policy.Disarmed {
		stake = "It is disarmed, and starts no failover until you arm it, even after the pause. A pause undoes nothing that it has done."
	}
	return proposal{
		Question: "Pause policy " + policy.Name + "?",
		Stakes:   []string{stake},
		Fields:   []field{{Name: "duration", Label: "Duration", Hint: "such as 2h"}},
		Verb:     "Pause",
		Back:     policiesPath,
		do: func(s submission) error {
			if s.Text("duration") == "" {
				return objection(http.StatusBadRequest, "A pause needs a duration, such as 2h.")
			}
			return s.api.PauseAuto(ctx, policy.Name, s.Text("duration"))
		},
	}, nil
}
