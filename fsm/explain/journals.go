package explain

import (
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Journals says how large the journals of a site are, and how soon they fill their pool.
func Journals(j preflight.Journals) string {
	text := fmt.Sprintf("the journals take %s, and their pool has %s free", ByteSize(j.Bytes), ByteSize(j.FreeBytes))
	if j.UntilFull > 0 {
		text += "; at this rate it is full in " + roughSpan(j.UntilFull)
	}
	return text
}

// ByteSize formats an amount of data with one decimal, in the largest fitting unit from MiB to TiB.
func ByteSize(bytes uint64) string {
	size := float64(bytes) / (1 << 20)
	for _, unit := range []string{"MiB", "GiB"} {
		if size < 1024 {
			return fmt.Sprintf("%.1f %s", size, unit)
		}
		size /= 1024
	}
	return fmt.Sprintf("%.1f TiB", size)
}

// roughSpan rounds an estimate down, so that it does not overstate the time that is left.
func roughSpan(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d < time.Minute:
		return "less than a minute"
	case d < 2*time.Hour:
		return "about " + Count(int(d/time.Minute), "minute")
	case d < 2*day:
		return "about " + Count(int(d/time.Hour), "hour")
	}
	return "about " + Count(int(d/day), "day")
}
