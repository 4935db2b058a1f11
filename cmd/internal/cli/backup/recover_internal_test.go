package backup

import (
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/raftnode"
)

// If all nodes die at once, the last answers are known only to the minute.
func TestLastAnswersAreNotShownTooExactly(t *testing.T) {
	t.Parallel()
	at := time.Date(2026, 11, 22, 8, 43, 0, 0, time.UTC)
	for want, o := range map[string]raftnode.Survivor{
		"":                     {},
		"2026-11-22 08:43:12Z": {Heard: at.Add(12 * time.Second), HeardBefore: at.Add(12 * time.Second)},
		"between 2026-11-22 08:43:00Z and 08:44:00Z": {Heard: at, HeardBefore: at.Add(time.Minute)},
	} {
		if got := heardAt(o); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// A voter that returned with an empty directory has no vote, so it must not prevent a
// recovery. The others with their data do.
func TestAnEmptiedVoterDoesNotPreventARecovery(t *testing.T) {
	t.Parallel()
	c := &raftnode.Copy{Voters: []string{"a", "b", "c"}, End: raftnode.LogEnd{Term: 2, Index: 9}}
	others := func(index uint64) []raftnode.Survivor {
		return []raftnode.Survivor{{Node: "b", Voter: true, Failure: "no answer"}, {Node: "c", Voter: true, End: raftnode.LogEnd{Index: index}}}
	}
	if err := recoverable("a", c, others(0)); err != nil {
		t.Errorf("beside an emptied voter: %v", err)
	}
	if err := recoverable("a", c, others(5)); err == nil {
		t.Error("a recovery was allowed beside a majority")
	}
}
