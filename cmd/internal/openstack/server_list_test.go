package openstack_test

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
)

// listingNova lists servers by the rules of API.get_all in nova/compute/api.py. Its servers are numbers, the newest
// first. Those with an even number are in the cell of the host even, and the others in that of odd.
type listingNova struct {
	rows        int
	requested   int   // the first so many also have a build request
	unmapped    []int // no marker
	softDeleted []int
	maxLimit    int
	failsFrom   int // from this request on, the cell of odd fails; 0: never

	requests int
}

func (n *listingNova) isCellDown() bool { return n.failsFrom > 0 && n.requests >= n.failsFrom }

func (n *listingNova) client() *openstack.Nova {
	return openstack.NewNova(cloudOf(answers(func(r *http.Request, _ string) (int, string) {
		n.requests++
		status := http.StatusOK
		answer := n.services(r)
		if r.URL.Path == "/v2.1/servers/detail" {
			status, answer = n.page(r)
		}
		text, err := json.Marshal(answer)
		if err != nil {
			return 0, ""
		}
		return status, string(text)
	})), somewhere)
}

func (n *listingNova) services(r *http.Request) object {
	all := []object{{"host": "even", "status": "enabled"}}
	switch {
	case !n.isCellDown():
		all = append(all, object{"host": "odd", "status": "enabled"})
	case r.Header.Get("OpenStack-API-Version") >= "compute 2.69":
		all = append(all, object{"host": "odd", "status": "UNKNOWN"})
	}
	return object{"services": all}
}

func (n *listingNova) page(r *http.Request) (int, object) {
	query := r.URL.Query()
	limit, _ := strconv.Atoi(query.Get("limit"))
	if n.maxLimit > 0 {
		limit = min(limit, n.maxLimit)
	}

	// A marker among the build requests lets the cells begin with their first row.
	var nextRequest, nextRow int
	if marker, err := strconv.Atoi(query.Get("marker")); err == nil {
		nextRequest = marker + 1
		if marker >= n.requested {
			nextRow = marker + 1
		}
		if slices.Contains(n.unmapped, marker) {
			return http.StatusBadRequest, object{"badRequest": object{"message": "marker [" + query.Get("marker") + "] not found"}}
		}
	}

	var ids []int
	for id := nextRequest; id < n.requested && len(ids) < limit; id++ {
		ids = append(ids, id)
	}
	for id := nextRow; id < n.rows && len(ids) < limit; id++ {
		isHidden := slices.Contains(n.softDeleted, id) != (query.Get("status") == "SOFT_DELETED" && query.Has("changes-since"))
		if !isHidden && (id%2 == 0 || !n.isCellDown()) {
			ids = append(ids, id)
		}
	}

	servers := []object{}
	for i, id := range ids {
		state := instances.Active
		if slices.Contains(n.softDeleted, id) {
			state = instances.SoftDeleted
		}
		if slices.Index(ids, id) == i {
			servers = append(servers, object{"id": strconv.Itoa(id), "OS-EXT-STS:vm_state": state})
		}
	}
	if len(servers) == limit {
		return http.StatusOK, object{"servers": servers, "servers_links": []object{{"rel": "next"}}}
	}
	return http.StatusOK, object{"servers": servers}
}

func TestAListIsCompleteOrSaysThatItIsNot(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		nova    listingNova
		wantErr error
	}{
		"one build":                   {nova: listingNova{requested: 1}},
		"builds fill half of a page":  {nova: listingNova{requested: 130}},
		"a build and a low max_limit": {nova: listingNova{requested: 1, maxLimit: 25}},
		"unmapped at a page's end":    {nova: listingNova{unmapped: []int{248, 249}}},
		"the oldest are unmapped":     {nova: listingNova{unmapped: []int{598, 599}}},
		"builds fill a page":          {listingNova{requested: 300}, instances.ErrIncomplete},
		"a cell is down":              {listingNova{failsFrom: 1}, instances.ErrCellDown},
		"a cell fails meanwhile":      {listingNova{failsFrom: 3}, instances.ErrCellDown},
	} {
		c.nova.rows = 600
		got, _, err := c.nova.client().Servers(t.Context(), time.Time{})
		if !errors.Is(err, c.wantErr) || (err == nil && len(got) != c.nova.rows) || len(got) == 0 || c.nova.requests > 30 {
			t.Errorf("%s: got %d servers and %v, after %d requests", name, len(got), err, c.nova.requests)
		}
	}
}

func TestSoftDeletedServersHaveAListOfTheirOwn(t *testing.T) {
	t.Parallel()
	nova := &listingNova{rows: 3, softDeleted: []int{1}}
	if got, err := nova.client().SoftDeletedServers(t.Context()); err != nil || len(got) != 1 || got[0].ID != "1" {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestACancelledBuildIsDeletedWhateverItsState(t *testing.T) {
	t.Parallel()
	nova := openstack.NewNova(always(http.StatusOK, `{"servers": [{"id": "1", "status": "DELETED", "OS-EXT-STS:vm_state": "building"}]}`), somewhere)
	if got, _, err := nova.Servers(t.Context(), time.Now()); err != nil || len(got) != 1 || got[0].State != instances.Deleted {
		t.Errorf("got %+v, %v", got, err)
	}
}
