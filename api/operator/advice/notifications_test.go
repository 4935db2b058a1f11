package advice_test

import (
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func TestOutboxThatStallsFillsOrOverflowsNeedsAnOperator(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for _, tc := range []struct {
		is   *client.Notifications
		want string
	}{
		{nil, ""},
		{&client.Notifications{Waiting: 3, Oldest: now.Add(-time.Second), Lost: 1, LostAt: now.AddDate(0, -1, 0)}, ""},
		{&client.Notifications{Waiting: 3, Oldest: now.Add(-time.Hour)}, "repair RabbitMQ"},
		{&client.Notifications{Percent: 60}, "audit_period"},
		{&client.Notifications{Lost: 2, LostAt: now}, "2 notifications are lost"},
	} {
		var said string
		for _, step := range advice.QuorumOf(client.Status{Notifications: tc.is}, nil).Next() {
			if strings.Contains(step.Problem(), "notifications") {
				said += step.Problem() + step.Action
			}
		}
		if !strings.Contains(said, tc.want) || (said == "") != (tc.want == "") {
			t.Errorf("%+v: %q, want %q", tc.is, said, tc.want)
		}
	}
}
