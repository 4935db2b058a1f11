package explain

import (
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// RetentionPeriod returns a period in days if it is a whole number of them.
func RetentionPeriod(period time.Duration) string {
	const day = 24 * time.Hour
	if period%day == 0 {
		return Count(int(period/day), "day")
	}
	return period.String()
}

func zoneChangeWords(z preflight.ZoneChange) Words {
	recovery := "Such volumes stay recoverable for " + RetentionPeriod(z.Retention.PeriodAfterZoneChange())
	if z.Retention.Scope == fsm.RetainNone {
		recovery = "Retention is off, so the data of such volumes is lost"
	}
	message := fmt.Sprintf("the availability zone changes from %s to %s: tell tenants to pause tools such as Terraform, "+
		"which delete and recreate volumes and servers that name %s. %s. "+
		"One zone across both sites avoids this: see docs/sites.md", z.From, z.To, z.From, recovery)
	return Words{Value: z.To, Threshold: z.From, Message: message}
}
