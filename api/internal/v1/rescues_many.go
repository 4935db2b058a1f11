package v1

import (
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// rescueMany answers POST /v1/clusters/{name}/sites/{site}/rescues.
func (h *Handlers) rescueMany(x *web.Exchange) error {
	var asked struct {
		References []string `json:"references"`
	}
	if err := x.Decode(h.schemas, "lost_writes_rescues", &asked); err != nil {
		return err
	}
	slices.Sort(asked.References)
	references := slices.Compact(asked.References)

	var outcomes []client.RescueOutcome
	err := x.Outlast(client.LostWritesTime+h.Timeout, func(clientLeft func() bool) error {
		copies, err := h.findCopies(x, references)
		if err != nil {
			return err
		}
		if clientLeft() {
			return errRescuerLeft()
		}
		outcomes, err = h.rescueEach(x, references, copies)
		return err
	})
	if err != nil {
		return err
	}
	return x.JSON(http.StatusAccepted, map[string]any{"outcomes": outcomes})
}

// rescueEach ends early only if the log takes no command. Any other refusal concerns one copy.
func (h *Handlers) rescueEach(x *web.Exchange, references []string, copies map[string]LostCopy) (outcomes []client.RescueOutcome, _ error) {
	earlier := indexRescuedCopies(x)
	for _, reference := range references {
		x.Step = "copy " + siteInPath(x) + " " + reference
		outcome, err := h.rescueCopy(x, x.NewID(x.Step), client.RescueRequest{Reference: reference}, copies, earlier)
		if err != nil {
			fault := web.FaultOf(err)
			if slices.Contains([]fsm.Code{fsm.ErrNoLeader, fsm.ErrNotLeader, fsm.ErrInternal}, fault.Code) {
				return nil, err
			}
			outcome.Error = fault.Message
		}
		outcome.Reference = reference
		outcomes = append(outcomes, outcome)
	}
	return outcomes, nil
}

// listRescues answers GET /v1/clusters/{name}/rescues.
func listRescues(x *web.Exchange) (any, error) {
	cluster := x.Param("name")
	if err := knownCluster(x, cluster); err != nil {
		return nil, err
	}
	counts := map[string]int{}
	byState := map[string][]client.RescuedVolume{}
	for v := range x.State.VolumesSinceSwitch(cluster) {
		state := rescueState(&v)
		if v.RescuedFrom == "" || state == "" || (v.Cluster != cluster && v.Host != cluster) {
			continue
		}
		counts[state]++
		if counts[state] <= client.MaxRescues {
			byState[state] = append(byState[state], client.RescuedVolume{
				ID: v.ID, Name: v.Name, ProjectID: v.ProjectID, Size: v.Size, State: state, Replicated: v.Replicated, CreatedAt: v.CreatedAt.Time(),
			})
		}
	}

	volumes := slices.Concat(byState[client.RescueFailed], byState[client.RescueCopying], byState[client.RescueDone])
	return client.Rescues{
		Copying: counts[client.RescueCopying], Done: counts[client.RescueDone], Failed: counts[client.RescueFailed],
		Volumes: append([]client.RescuedVolume{}, volumes[:min(len(volumes), client.MaxRescues)]...),
	}, nil
}

// rescueState says how far the rescue into a volume is. It is empty for a volume that is being deleted.
func rescueState(v *fsm.Volume) string {
	switch {
	case v.Status == fsm.StatusDeleting, v.Status == fsm.StatusErrorDeleting:
		return ""
	case !v.Nominal && (v.Status == fsm.StatusCreating || v.Status == fsm.StatusRestoringBackup):
		return client.RescueCopying
	case v.Status == fsm.StatusError, v.Uncreated, v.Nominal, v.Partial:
		return client.RescueFailed
	}
	return client.RescueDone
}
