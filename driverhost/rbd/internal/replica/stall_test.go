package replica_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

func TestWorkHasStalledOnlyIfNoImageAdvances(t *testing.T) {
	t.Parallel()
	type positions = map[string]string
	for name, tc := range map[string]struct {
		at   func(minute int) positions
		want []string // from the fifth minute on
	}{
		"idle pool":             {at: func(int) positions { return nil }},
		"slow copy":             {at: func(minute int) positions { return positions{"a": fmt.Sprint(minute / 4)} }},
		"queued behind another": {at: func(minute int) positions { return positions{"a": fmt.Sprint(minute), "b": "0"} }},
		"others finish":         {at: func(minute int) positions { return positions{fmt.Sprint(minute): "0", "b": "0"} }},
		"hung":                  {at: func(int) positions { return positions{"a": "7"} }, want: []string{"a"}},
		"arrivals are no advance": {want: []string{"a"}, at: func(minute int) positions {
			if minute < 8 {
				return positions{"a": "7"}
			}
			return positions{"a": "7", "new": "0"}
		}},
	} {
		var queue replica.Queue
		for minute := range 12 {
			var want []string
			if minute >= 5 {
				want = tc.want
			}
			if got := queue.Stalled(time.Unix(int64(60*minute), 0), tc.at(minute), 5*time.Minute); !slices.Equal(got, want) {
				t.Errorf("%s, minute %d: got %q, want %q", name, minute, got, want)
			}
		}
	}
}
