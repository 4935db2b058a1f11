package explain

import (
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func migrations(m preflight.Migrations) Words {
	var parts []string
	if m.Failing > 0 {
		parts = append(parts, Count(m.Failing, "migration")+" would fail and change nothing")
	}
	for _, id := range m.Doubted {
		parts = append(parts, "volume "+id+" has not reached its replica, so only its kept source would be whole")
	}
	return Words{Value: strconv.Itoa(m.Failing + len(m.Doubted)), Threshold: "0 under way", Message: strings.Join(append(parts, "see: lockstep volume job list"), "; ")}
}
