package explain

import "time"

// lagStep is the precision of a lag.
const lagStep = 100 * time.Millisecond

// Lag returns a replication lag as a field of the API has it, or "" if it is negative and so unknown.
func Lag(lag time.Duration) string {
	if lag < 0 {
		return ""
	}
	return lag.Round(lagStep).String()
}

// ShownLag is like [Lag] for a sentence. It never returns "0s", which would promise that nothing is lost.
func ShownLag(lag time.Duration) string {
	if lag < 0 {
		return ""
	}
	return Lag(max(lag, lagStep))
}

// LagBound is like [ShownLag] for a known lag, but rounds up, so that it never understates a loss.
func LagBound(lag time.Duration) string {
	return ShownLag((max(lag, 0) + lagStep - 1).Truncate(lagStep))
}
