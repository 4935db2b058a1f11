package v1

import (
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// rescueMany answers POST /v1/clusters/{name}/sites/{site}/rescues.
func (h *Handlers) rescueMany(x *web.Exchange) error {
	var asked client.RescueBatch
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
	return x.JSON(http.StatusAccepted, client.RescueOutcomeList{Outcomes: outcomes})
}

// rescueEach ends early only if the log takes no command. Any other refusal concerns one copy.
func (h *Handlers) rescueEach(x *web.Exchange, references []string, copies map[string]LostCopy) (outcomes []client.RescueOutcome, _ error) {
	b := rescueBatch{copies: copies, before: x.State, earlier: indexRescuedCopies(x)}
	for _, reference := range references {
		outcome, err := h.rescueOnce(x, b, reference)
		if err != nil {
			fault := x.Fault(err)
			if slices.Contains([]fsm.Code{fsm.ErrNoLeader, fsm.ErrNotLeader, fsm.ErrInternal}, fault.Code) {
				return nil, err
			}
			outcome.Error = fault.Message
			outcome.Cause = fault.ExactCode()
			outcome.Subject = fault.Cause.Subject
		}
		outcome.Reference = reference
		outcomes = append(outcomes, outcome)
	}
	return outcomes, nil
}

// rescueBatch is what a request for many rescues has found at its start.
type rescueBatch struct {
	copies  map[string]LostCopy
	before  *fsm.State
	earlier rescueIndex // in that state
}

// rescueOnce rescues a copy unless another request has, or does so at the same time. An earlier rescue counts
// even without a time of the last write, because a repeat must not double a whole site.
func (h *Handlers) rescueOnce(x *web.Exchange, b rescueBatch, reference string) (client.RescueOutcome, error) {
	id := x.NewID("copy " + siteInPath(x) + " " + reference)
	if v, isRepeat := x.State.Volume(id); isRepeat {
		return client.RescueOutcome{VolumeID: id, Name: explain.VolumeName(&v)}, nil
	}
	r, err := prepareRescue(x, id, client.RescueRequest{Reference: reference}, b.copies)
	if err != nil {
		return client.RescueOutcome{}, err
	}
	if twins := rescuesOfCopy(x, b.earlier, r.lost); len(twins) > 0 {
		return r.outcomeIn(&twins[0]), nil
	}

	source := sourceOfCopy(x, r.lost)
	if err := x.Within(h.Timeout, func() error { return x.CommitShared(source.id, b.before, r.cmd) }); err != nil {
		return client.RescueOutcome{}, err
	}

	// The volume may be that of the other request. It is among the newest.
	for v := range x.State.Volumes(0) {
		if _, isOld := b.before.Volume(v.ID); isOld {
			break
		}
		if v.RescuedFrom == source.id || v.Description == source.description {
			return r.outcomeIn(&v), nil
		}
	}
	return client.RescueOutcome{}, web.NewFault(http.StatusConflict, "The new volume was deleted at once. Rescue this copy again.")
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
				ID: v.ID, Name: explain.VolumeName(&v), ProjectID: v.ProjectID, Size: v.Size, State: state, Replicated: v.Replicated, CreatedAt: v.CreatedAt.Time(),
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
