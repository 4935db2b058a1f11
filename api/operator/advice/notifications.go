package advice

import (
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

const (
	maxNotificationDelay   = 5 * time.Minute // a broker restarts sooner
	lostNotificationWindow = 7 * 24 * time.Hour
)

// Notifications returns what the outbox needs from an operator. n is nil while notifications are off.
func Notifications(n *client.Notifications, now time.Time) (steps []Step) {
	if n == nil {
		return nil
	}

	if n.Lost > 0 && now.Sub(n.LostAt) < lostNotificationWindow {
		steps = append(steps, Step{
			Code: "notifications_lost", Level: Bad,
			Summary: fmt.Sprintf("the outbox was full, and %d notifications are lost, the last %s ago",
				n.Lost, Duration(now.Sub(n.LostAt))),
			Action: "check the bills of that time: see docs/runbooks.md#notifications-are-not-sent",
		})
	}

	age := now.Sub(n.Oldest)
	switch {
	case n.Waiting > 0 && age > maxNotificationDelay:
		steps = append(steps, Step{
			Code: "notifications_late", Level: Warn,
			Summary: fmt.Sprintf("%d notifications wait for up to %s, and the outbox is %d%% full",
				n.Waiting, Duration(age), n.Percent),
			Action: "repair RabbitMQ; the leader's log has the cause after 'notifications not sent'",
		})
	case n.Percent >= 50:
		steps = append(steps, Step{
			Code: "outbox_filling", Level: Warn,
			Summary: fmt.Sprintf("the outbox of notifications is %d%% full", n.Percent),
			Action:  "shorten notifications.audit_period, so that fewer deleted records wait for the audit",
		})
	}
	return steps
}
