package volume_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Each volume that a list looks at costs allocations, so they tell how many those are.
func TestAPageCostsTheSameAtAnySize(t *testing.T) { //nolint:paralleltest // it counts allocations
	n := apitest.NewNode(t)
	n.Do(t, fsm.FinalizeFormat{Format: fsm.Format}) // older formats do not record which volumes are out of reach
	n.Do(t, fsm.SetQuota{ProjectID: fsm.DefaultQuota, Limits: []fsm.Limit{{Resource: "volumes", Max: -1}, {Resource: "gigabytes", Max: -1}}})
	s := apitest.NewServer(t, n)
	create := func(project string, from, to int) {
		for i := from; i < to; i++ {
			n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: fmt.Sprint("v", i), Name: fmt.Sprint("n", i), ProjectID: project, Host: "vol1@aa", Size: 1}})
		}
	}
	cost := func(project, query string) float64 {
		return testing.AllocsPerRun(1, func() {
			r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/v3/"+project+"/volumes?limit=5&"+query, nil)
			r.Header.Set("X-Auth-Token", "user:"+project)
			w := httptest.NewRecorder()
			if s.Handler().ServeHTTP(w, r); w.Code != http.StatusOK {
				t.Errorf("%s: %d %s", query, w.Code, w.Body)
			}
		})
	}
	create("small", 0, 5)
	create("large", 5, 100)
	lists := map[[2]string]float64{
		{"large", "name=N7"}: 0, {"large", "status=error"}: 0, {"large", "status=available"}: 0, {"large", "sort=name:asc"}: 0,
		{"large", "sort=name:desc&marker=v50"}: 0, {"small", ""}: 0, {"small", "sort=name:asc"}: 0,
	}
	for list := range lists {
		lists[list] = cost(list[0], list[1])
	}
	create("large", 100, 1000)
	for list, few := range lists {
		if many := cost(list[0], list[1]); many > few+200 {
			t.Errorf("%v: %.0f allocations with 100 volumes, and %.0f with 1,000", list, few, many)
		}
	}
}
