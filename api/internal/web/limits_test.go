package web_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// The pacer remembers a bounded number of projects. It must not forget an active project
// before an idle one.
//
//race:skip It only computes, on one goroutine.
func TestPacesOfManyProjectsTakeBoundedMemory(t *testing.T) {
	t.Parallel()
	p, now := web.NewPacer(1, 1), time.Unix(1e9, 0)
	for i := range 10_000 {
		if !p.Allow(fmt.Sprint("p", i), now.Add(time.Duration(i))) {
			t.Fatalf("project %d is refused its first write", i)
		}
	}
	if p.Allow("p9999", now.Add(10_001)) || p.Len() > 4096 {
		t.Errorf("%d projects are remembered", p.Len())
	}
	if !p.Allow("p0", now.Add(10_002)) {
		t.Error("the project that had not written for longest is remembered")
	}
}

func TestSharesOfOneAndOfAll(t *testing.T) {
	t.Parallel()
	s := web.NewShares("things", 10, 6)
	take := func(caller string, n int64) int {
		if f, ok := errors.AsType[*web.Fault](s.Take(caller, n)); ok {
			return f.Status
		}
		return 0
	}
	for i, step := range []struct {
		caller string
		n      int64
		want   int
	}{{"a", 6, 0}, {"a", 1, 429}, {"b", 5, 503}, {"b", 4, 0}, {"c", 1, 503}} {
		if got := take(step.caller, step.n); got != step.want {
			t.Errorf("step %d: got %d, want %d", i, got, step.want)
		}
	}
	s.Give("a", 6)
	s.Give("b", 4)
	if s.Callers() != 0 || take("c", 6) != 0 {
		t.Error("the released share is not available")
	}
}
