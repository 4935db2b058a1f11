package kit

import (
	"context"
	"iter"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// A user who reads a long list holds a turn for most of it, and waits for one no longer than
// the request. An administrator needs none.
func TestLongScansTakeTurns(t *testing.T) { //nolint:paralleltest // it takes all turns
	scan := func(admin bool) (seen, held int) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		x := &Exchange{Exchange: &web.Exchange{Request: httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil), Admin: admin}}
		rows := func(uint64) iter.Seq[int] {
			return func(yield func(int) bool) {
				for i := range 2 * shortScan {
					if i == shortScan {
						held = len(turns)
					}
					if i == shortScan-1 && len(turns) == cap(turns) && !admin {
						cancel() // the next row would wait for ever
					}
					if !yield(i) {
						return
					}
				}
			}
		}
		for range During(x, rows)(0) {
			seen++
		}
		return seen, held
	}
	if seen, held := scan(false); seen != 2*shortScan || held != 1 || len(turns) != 0 {
		t.Errorf("a user saw %d records, held %d turns, and kept %d", seen, held, len(turns))
	}
	for range cap(turns) {
		turns <- struct{}{}
	}
	if seen, _ := scan(false); seen != shortScan-1 {
		t.Errorf("without a turn, a user saw %d records, want %d", seen, shortScan-1)
	}
	if seen, _ := scan(true); seen != 2*shortScan {
		t.Errorf("without a turn, an administrator saw %d records", seen)
	}
	for range cap(turns) {
		<-turns
	}
}

func TestFiltersIgnoreOnlyTheCase(t *testing.T) {
	t.Parallel()
	projects := Lister[string]{Filters: map[string]func(string) any{"project_id": func(id string) any { return id }}}
	for asked, want := range map[string]bool{"admin": true, "ADMIN": true, "admın": false, "admins": false} {
		if got := projects.Matching(map[string]string{"project_id": asked})("admin"); got != want {
			t.Errorf("%q matches admin: got %t, want %t", asked, got, want)
		}
	}
}
