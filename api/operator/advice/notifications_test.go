package advice_test

import (
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func TestOutboxThatStallsFillsOrOverflowsNeedsAnOperator(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for _, tc := range []struct {
		is    *client.Notifications
		want  advice.Code
		facts []string
	}{
		{is: nil},
		{is: &client.Notifications{Waiting: 3, Oldest: now.Add(-time.Second), Lost: 1, LostAt: now.AddDate(0, -1, 0)}},
		{is: &client.Notifications{Waiting: 3, Oldest: now.Add(-time.Hour)}, want: "notifications_late"},
		{is: &client.Notifications{Percent: 60}, want: "outbox_filling"},
		{is: &client.Notifications{Lost: 2, LostAt: now}, want: "notifications_lost", facts: []string{"2"}},
	} {
		steps := advice.QuorumOf(client.Status{Notifications: tc.is}, nil).Next()
		if tc.want == "" {
			if len(steps) > 0 {
				t.Errorf("%+v: got %s", tc.is, lines(steps))
			}
			continue
		}
		if step, ok := stepWith(steps, tc.want); !ok || step.Action == "" || !mentions(step, tc.facts...) {
			t.Errorf("%+v: got %s, want %s with %q", tc.is, lines(steps), tc.want, tc.facts)
		}
	}
}
