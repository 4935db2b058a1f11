package failover

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
)

func TestTheHeadingCountsEveryVolumeThatIsLeftBehind(t *testing.T) {
	t.Parallel()
	for want, results := range map[string]client.FailoverResults{
		"1 volume without replication stayed":                             {Unreplicated: 1},
		"2 volumes could not be promoted":                                 {Failed: 2},
		"2 volumes and disks could not be promoted":                       {Failed: 2, Disks: 1},
		"2 volumes did not fail over: 1 could not be promoted; 1 without": {Failed: 1, Unreplicated: 1},
	} {
		if got := describeLeftBehind(results); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
