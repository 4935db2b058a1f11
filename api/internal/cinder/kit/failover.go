package kit

import (
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// AnswerFailover answers with the location of the failover's record.
func (x *Exchange) AnswerFailover(id string) {
	x.Header().Set("Location", x.Prefix()+"/v1/failovers/"+id)
	x.Header().Set(web.HeaderFailover, id)
	x.Empty(http.StatusAccepted, web.TypeHTML)
}

// FirstTarget returns the site for a request that names none: the first target that is not
// in use, as Cinder's drivers do. A site that the cluster has left comes last, because its
// data is old.
func FirstTarget(state *fsm.State, cluster, inUse string) string {
	left := map[string]bool{}
	for old := range state.OldSites(cluster) {
		left[old.BackendID] = true
	}
	last := ""
	for _, target := range state.Targets(cluster) {
		switch {
		case target == inUse:
		case !left[target]: //mutant:old-site-by-default
			return target
		case last == "":
			last = target
		}
	}
	return last
}
