package v1

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/cover"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// showVolume answers GET /v1/volumes/{id}. Cinder's answer about a volume has no place for
// the reason of its status.
func (h *Handlers) showVolume(x *web.Exchange) error {
	if err := x.EnsureFresh(); err != nil {
		return err
	}

	id := x.Param("id")
	v, ok := x.State.VisibleVolume(id)
	if !ok || !x.Sees(v.ProjectID) {
		return noVolume(id)
	}
	if err := x.Also("volume:get", &auth.Target{Project: v.ProjectID, User: v.UserID}); err != nil {
		return err
	}

	naming := web.NamingOf(x.State, v.ClusterName())
	view := client.VolumeProblem{ID: v.ID, Status: string(v.Status), Snapshots: []client.SnapshotProblem{}}
	view.Reason = tell(x, x.State.VolumeProblem(id), naming)
	view.Doubts = doubts(x, &v, naming)
	_, switched := x.Stray(&v)
	view.Conditions = cover.Conditions(x.State, &v, fsm.Switched(switched))
	if x.Allowed("lockstep:clusters:get") != nil {
		cover.HideDeployment(id, view.Conditions)
	}

	for p := range x.State.SnapshotProblems(id) {
		if len(view.Snapshots) == web.MaxLimit {
			break
		}
		view.Snapshots = append(view.Snapshots, client.SnapshotProblem{
			ID: p.Snapshot.ID, Name: strings.TrimSpace(p.Snapshot.Name), Status: string(p.Snapshot.Status), Reason: tell(x, p.Why, naming),
		})
	}
	return x.JSON(http.StatusOK, view)
}

func noVolume(id string) error {
	fault := notFound("id", id, fmt.Sprintf("volume %q could not be found", web.Cut(id)))
	return web.WithCause(fault, web.Cause{Subject: client.SubjectVolume})
}

// tell returns the sentence for a problem. What a driver said may name hosts, paths or
// secrets, so only a caller who operates the deployment learns it.
func tell(x *web.Exchange, why *fsm.Refusal, naming client.Naming) string {
	if x.Admin || why == nil || why.Cause == nil || why.Cause.Reason != fsm.DriverError { //mutant:driver-speaks-to-users
		return explain.NamedRefusal(why, naming)
	}
	known := *why
	known.Cause = nil
	return explain.NamedRefusal(&known, naming) + ": an operator can see what the storage driver said"
}
