package placement

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/scheduler"
	"github.com/lockstep-storage/lockstep/fsm"
)

// maxHinted is how many volumes one hint may name.
const maxHinted = 1000

// Hints are the scheduler hints of a request. As in Cinder, each counts only while its filter is in use.
type Hints struct {
	same, different []Place // same is not nil if the hint names any volume
	computeHost     string
	query           scheduler.Query
}

// HintsOf reads the hints of a request. A volume that the caller cannot see is nowhere.
func HintsOf(x *kit.Exchange, asked web.Object) (h Hints, err error) {
	if x.Placement.Has(scheduler.SameFilter) {
		h.same, err = placesOf(x, asked, "same_host")
	}
	if err == nil && x.Placement.Has(scheduler.DifferentFilter) {
		h.different, err = placesOf(x, asked, "different_host")
	}
	if id := textOf(asked, "local_to_instance"); err == nil && id != "" && x.Placement.Has(scheduler.LocalityFilter) {
		h.computeHost, err = hostOfServer(x, id)
	}
	if text := textOf(asked, "query"); err == nil && text != "" && x.Placement.Has(scheduler.QueryFilter) {
		if h.query, err = scheduler.ParseQuery(text); err != nil {
			err = badHint("query", err.Error())
		}
	}
	return h, err
}

// textOf returns a hint that is no text in JSON, so that it is not taken for a missing one.
func textOf(asked web.Object, hint string) string {
	if asked.Has(hint) && asked[hint][0] != '"' {
		return string(asked[hint])
	}
	return asked.Text(hint)
}

func badHint(name, why string) error {
	return web.BadRequest("%sThe scheduler hint %s is invalid: %s.", kit.PrefixInvalid, name, why)
}

func placesOf(x *kit.Exchange, asked web.Object, hint string) (places []Place, err error) {
	var ids []string
	if asked.Has(hint) && json.Unmarshal(asked[hint], &ids) != nil {
		ids = []string{asked.Text(hint)}
	}
	if len(ids) > maxHinted || slices.ContainsFunc(ids, func(id string) bool { return uuid.Validate(id) != nil }) {
		return nil, badHint(hint, fmt.Sprintf("it must be the ID of a volume, or a list of up to %d", maxHinted))
	}
	for _, id := range ids {
		var at Place
		if v, ok := x.State.VisibleVolume(strings.ToLower(id)); ok && x.Sees(v.ProjectID) { //mutant:hint-reveals-a-volume
			at = Place{Cluster: v.ClusterName(), Pool: v.PoolName()}
		}
		places = append(places, at)
	}
	return places, nil
}

func hostOfServer(x *kit.Exchange, id string) (string, error) {
	if uuid.Validate(id) != nil {
		return "", badHint("local_to_instance", "it must be the ID of a server")
	}
	host, project, err := x.ServerHost(x.Context(), id)
	if err != nil {
		x.Log.Warn("server of a hint not found out", "server", id, "error", err)
		return "", web.NewFault(http.StatusServiceUnavailable, "Nova did not tell the host of server %s. Try again, or leave out the hint local_to_instance.", id)
	}
	if host == "" || !x.Sees(project) {
		return "", badHint("local_to_instance", "no host has the server "+id)
	}
	return host, nil
}

// against returns which hint rules out a pool, or "".
func (h Hints) against(state *fsm.State, p *Pool) string {
	here := func(at Place) bool {
		return at.Cluster == p.Cluster && (p.Name == "" || at.Pool == "" || at.Pool == p.Name)
	}
	switch {
	case h.same != nil && !slices.ContainsFunc(h.same, here):
		return "has no volume of the hint same_host"
	case slices.ContainsFunc(h.different, here):
		return "has a volume of the hint different_host"
	case h.computeHost != "" && !servedAt(state, p.Cluster, h.computeHost):
		return "is not on the host of the hint local_to_instance"
	case !h.query.Matches(&p.Pool):
		return "does not match the hint query"
	}
	return ""
}

func servedAt(state *fsm.State, cluster, machine string) bool {
	for svc := range state.Members(cluster) {
		if strings.HasPrefix(svc.Host, machine+"@") {
			return true
		}
	}
	return false
}
